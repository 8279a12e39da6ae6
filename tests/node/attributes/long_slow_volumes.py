"""Mount operations and transfers of throttled or slow volumes. At the limits of these cases, the IO
would take longer than any call may. The ids in brackets are rules of docs/internals/protocol.md."""

import pytest

from tests.node.support.attributes_node import CLASSES, AttributesHost, host, shared  # noqa: F401 (fixtures)
from tests.node.support.claim import Claim
from tests.node.support.csi_node import ok
from tests.node.support.lvmctl_host import MIB, MOUNTS, repository

_LIMIT = "--write-bytes-per-second 4Ki"
_AS_POD = "systemd-run -q --wait --pipe --slice=limited.slice"


def cache(host: AttributesHost, *paths: str) -> str:
    """Writes 2 MiB to the page cache of each file, as a pod. Returns their checksum."""
    return host.shell(f"head -c 2M /dev/urandom >/root/data && {_AS_POD} tee {' '.join(paths)} "
                      "</root/data | md5sum")


def unstage_in_background(host: AttributesHost, claims: list[Claim]) -> None:
    """Each call that succeeds adds a line to /root/unstaged."""
    host.shell(": >/root/unstaged; " + " ".join(
        f"({claim.unstage_command()} && echo >>/root/unstaged) &>>/root/calls &" for claim in claims))


def sixteen_staged(host: AttributesHost, options: str) -> list[Claim]:
    claims = [Claim(host, False, "ext4").create(f"16Mi {options}") for _ in range(16)]
    for claim in claims:
        ok(claim.stage())
    return claims


def test_sixteen_throttled_volumes_are_unstaged(host: AttributesHost) -> None:
    """[P-IO-5]"""
    claims = sixteen_staged(host, _LIMIT)
    written = cache(host, *(f"{claim.staging}/file" for claim in claims))
    unstage_in_background(host, claims)
    host.until("(($(wc -l </root/unstaged) == 16))")
    assert host.shell("grep -c wbps=4096 /sys/fs/cgroup/limited.slice/io.max") == "16"
    ok(claims[0].stage())
    assert host.shell(f"md5sum <{claims[0].staging}/file") == written


def test_sixteen_hung_volumes_show_in_health_and_leave_room(host: AttributesHost) -> None:
    """[P-MOUNT-14, P-MOUNT-27]"""
    claims, other = sixteen_staged(host, ""), Claim(host, False, "ext4").create()
    devices = " ".join(claim.device for claim in claims)
    host.shell(f"dmsetup suspend --nolockfs {devices}")
    try:
        unstage_in_background(host, claims)
        host.until("cat /root/calls; lvmd health | grep 'a mount operation for volume .* 15 more'")
        assert "a mount operation" in host.ctl("status").out
        host.until(f"journalctl -u lvmd | grep 'mount operation for volume {claims[0].name}'")
        ok(other.stage())
    finally:
        host.shell(f"dmsetup resume {devices}")
    host.until("(($(wc -l </root/unstaged) == 16))")
    assert "a mount operation" not in host.shell("lvmd health")


@pytest.mark.parametrize(("encrypted", "fs_type"),
                         [(False, "ext4"), (True, "ext4"), (False, "xfs"), (True, "btrfs")])
def test_a_limit_delays_no_call_and_is_back_after_each(host: AttributesHost, encrypted: bool,
                                                      fs_type: str) -> None:
    """The worker is stopped, like one that is busy. [P-IO-5]"""
    claim = Claim(host, encrypted, fs_type).create(f"320Mi --class thin {_LIMIT}")
    ok(claim.stage())
    ok(claim.publish())
    ok(claim.resize(480 * MIB))
    host.shell("pkill -STOP -x lvmd-worker")
    try:
        cache(host, claim.data)
        host.shell(f"sync {claim.data} &>/dev/null &")
        ok(claim.expand(480 * MIB))
        assert "wbps=4096" in claim.limits()
        host.until("! pgrep -x sync")
        written = cache(host, f"{claim.data}2")
        ok(claim.unpublish())
        ok(claim.unstage())
        ok(claim.stage())
        assert "wbps=4096" in claim.limits()
    finally:
        # On a slow host, the supervisor has killed the silent worker by now.
        host.run("pkill -CONT -x lvmd-worker")
    assert host.shell(f"md5sum <{claim.staging}/file2") == written


@pytest.mark.parametrize("encrypted", [False, True])
def test_the_last_close_of_a_raw_volume_is_not_limited(host: AttributesHost, encrypted: bool) -> None:
    """The mounter has the device open when its last user closes it. [P-IO-5]"""
    claim = Claim(host, encrypted, "block").create(f"32Mi --class thin {_LIMIT}")
    ok(claim.stage())
    ok(claim.publish())
    holder = host.shell(f"exec 7</dev/mapper/{claim.device}; sleep 1000 &>/dev/null & echo $!")
    written = cache(host, claim.data)
    host.shell("echo mounter.gone >/run/lvmd.failpoint; (until pgrep -x mounter.gone; do sleep 0.2; done; "
               f"kill {holder}; tail --pid={holder} -f /dev/null; rm /run/lvmd.failpoint) &>/dev/null &")
    ok(claim.unpublish())
    assert host.shell(f"head -c 2M /dev/mapper/{claim.device} | md5sum") == written
    ok(claim.unstage())


def test_the_worker_leaves_limits_lifted_until_the_mounter_dies(host: AttributesHost) -> None:
    """[P-IO-5]"""
    claim = Claim(host, False, "ext4").create(f"16Mi {_LIMIT}")
    ok(claim.stage())
    host.shell("echo mounter.gone >/run/lvmd.failpoint")
    unstage_in_background(host, [claim])
    host.until("pgrep -x mounter.gone")
    host.ctl("create other 8Mi --write-iops 10")
    assert claim.limits() == ""
    host.shell("pkill -KILL -x mounter.gone")
    host.until("grep wbps=4096 /sys/fs/cgroup/limited.slice/io.max")


def test_limits_on_the_cgroup_of_lvmd_delay_neither_mounts_nor_transfers(host: AttributesHost) -> None:
    """This is the default on a host without Kubernetes. [P-IO-5]"""
    limits = f"{_LIMIT} --read-bytes-per-second 4Ki"
    with host.configured(CLASSES.replace("limited.slice", "system.slice")):
        host.ctl(f"create a 32Mi --class thin {limits}")
        host.ctl("mount a --format ext4", before="timeout 120")
        host.shell(f"systemd-run -q --wait dd if=/dev/urandom of={MOUNTS}/a/file bs=1M count=4")
        host.ctl("unmount a", before="timeout 120")
        host.ctl("snapshot a s")
        host.ctl(f"limit s {limits}")
        host.ctl(f"backup s {repository('limited')}", before="timeout 240")
        host.ctl("remove a --yes", before="timeout 120")
