"""A revert gives a volume the content of its snapshot, or leaves it as it is."""

import re
import uuid
from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import ok
from tests.node.support.disk_host import DiskHost, disk_host
from tests.node.support.lvmctl_host import CONFIG, FAILED, MIB, MOUNTS
from tests.support import documents
from tools.testbed.grpc_call import Answer, call

_CLASSES = f"""\
device-classes:
  - {{name: thick, volume-group: vg, default: true, spare-gb: 0}}
  - {{name: thin, volume-group: vg, type: thin, thin-pool: {{name: pool0, overprovision-ratio: 99}}}}
  - {{name: small, volume-group: vg, type: thin, erase: discard,
      thin-pool: {{name: small, overprovision-ratio: 4}}}}
mount-roots: [{MOUNTS}]
io-limit-cgroups: [/sys/fs/cgroup/limited.slice]
csi: {{}}
"""


@pytest.fixture(scope="module")
def host() -> Iterator[DiskHost]:
    with disk_host(1, "--pool-size 512Mi") as node:
        node.shell("lvcreate -qy --type thin-pool -L 16M -n small vg && "
                   "lvchange -q --errorwhenfull y vg/small && systemctl start limited.slice")
        node.write(CONFIG, _CLASSES)
        node.restart()
        yield node


def now(host: DiskHost, offset: str = "now") -> str:
    return host.shell(f"date -u -d '{offset}' +%FT%T.%NZ")


def revert(host: DiskHost, name: str, snapshot: str, time: str) -> Answer:
    return call(host.machine, "lvmd.v1.VolumeService/RevertVolume",
                {"name": name, "device_class": "thin", "snapshot": snapshot, "request_time": time})


def mark(host: DiskHost, name: str, text: str = "") -> str:
    """Writes a word to a raw volume, or reads it."""
    if text:
        host.shell(f"echo {text} | dd of=/dev/vg/{name} conv=fsync")
    return host.shell(f"dd if=/dev/vg/{name} bs=4k count=1 iflag=direct status=none | head -1")


def test_the_guide(host: DiskHost) -> None:
    """[P-REVERT-1]"""
    checksum = host.fill("data")
    host.shell("set -e\n" + documents.block("lvmctl-revert").replace(
        "lvmctl unmount", f"rm {MOUNTS}/data/file; lvmctl unmount"))
    assert host.checksum("data") == checksum


@pytest.mark.parametrize(("fs_type", "encrypted"),
                         [("ext4", True), ("xfs", False), ("btrfs", False), ("block", False)])
def test_size_limits_and_snapshots_stay(host: DiskHost, fs_type: str, encrypted: bool) -> None:
    """[P-REVERT-1] The second revert is to a newer snapshot, whose origin LVM has forgotten."""
    claim = host.pod("300Mi --class thin", fs_type, encrypted)
    snapshots = {claim.name: str(uuid.uuid4()), "second": str(uuid.uuid4())}
    host.ctl(f"snapshot {claim.name} {snapshots[claim.name]}")
    host.shell(f"echo second | dd of={claim.data} conv=fsync")
    host.ctl(f"snapshot {claim.name} {snapshots['second']}")
    host.ctl(f"resize {claim.name} 400Mi --force")
    host.ctl(f"limit {claim.name} --write-iops 900 --force")
    before = host.json(f"describe {claim.name}")
    for text, snapshot in snapshots.items():
        assert revert(host, claim.name, snapshot, now(host)).code == "FAILED_PRECONDITION"
        ok(claim.unpublish())
        ok(claim.unstage())
        said = host.ctl(f"revert {claim.name} {snapshot} --yes --force").out
        assert ("passphrase" in said) == encrypted
        ok(claim.stage())
        ok(claim.publish())
        assert host.shell(f"head -1 {claim.data}") == text
        assert "wiops=900" in claim.limits()
    after = host.json(f"describe {claim.name}")
    for field in ("sizeBytes", "origin", "content", "encrypted", "ioLimits", "deviceClass"):
        assert after[field] == before[field], field
    if not claim.block:
        assert int(host.shell(f"findmnt -bno SIZE {claim.target}")) > 310 * MIB
    assert set(snapshots.values()) <= host.volumes()


def test_the_passphrase_is_that_of_the_snapshot(host: DiskHost) -> None:
    """[P-REVERT-1]"""
    host.encrypted("secret")
    host.write("/root/other", "another passphrase")
    host.ctl("snapshot secret secret-1")
    host.ctl("change-passphrase secret --key-file /root/key --new-key-file /root/other")
    host.ctl("unmount secret")
    assert "when the snapshot was taken" in host.ctl("revert secret secret-1 --yes").out
    host.ctl("mount secret --key-file /root/key")


def test_only_its_own_snapshots(host: DiskHost) -> None:
    """[P-REVERT-1]"""
    host.shell("set -e; lvmctl create own 4Mi -c thin; lvmctl snapshot own of-namesake; "
               "lvmctl remove own -y; lvmctl create own 4Mi -c thin; lvmctl clone own clone; "
               "lvmctl snapshot clone of-clone; lvmctl create thick 4Mi")
    mark(host, "own", "mine")
    for other in ("of-namesake", "clone", "of-clone", "own"):
        host.refuses(f"revert own {other} --yes", FAILED, "not a read-only snapshot of volume own")
    host.refuses("revert thick of-clone --yes", FAILED, "is thick")
    assert mark(host, "own") == "mine"


def test_lvmctl_distinguishes_requests_of_the_same_second(host: DiskHost) -> None:
    """[P-REVERT-2] Otherwise lvmd takes the second revert for a repetition, and changes nothing."""
    host.shell("set -e; lvmctl create twice 4Mi -c thin; lvmctl snapshot twice twice-1")
    host.ctl("revert twice twice-1 --yes")
    assert re.search(r"lvmd\.v1:revert=[^,]*\.\d+Z", host.shell("lvs -o lv_tags vg/twice"))


def test_a_request_is_attempted_once_and_only_in_time(host: DiskHost) -> None:
    """[P-REVERT-2] The volume and its snapshot have no tags, like those of TopoLVM."""
    host.shell("lvcreate -qy -V 4M -n once -T vg/pool0")
    mark(host, "once", "old")
    host.shell("lvcreate -qy -s -kn -pr -n once-1 vg/once")
    mark(host, "once", "new")
    host.until("lvmctl describe once-1")
    host.shell("systemd-run --unit holder sh -c 'exec 3</dev/vg/once; touch /run/held; exec sleep 999'")
    host.until("rm /run/held")
    refused = now(host)
    assert "in use" in revert(host, "once", "once-1", refused).message
    host.shell("systemctl stop holder")
    for time in (refused, now(host, "-10 min"), now(host, "+10 min")):
        assert "make a new request" in revert(host, "once", "once-1", time).message
    assert revert(host, "once", "once-1", "today").code == "INVALID_ARGUMENT"
    assert mark(host, "once") == "new"
    first, second = now(host), now(host)
    for time in (first, second):
        ok(revert(host, "once", "once-1", time))
        assert mark(host, "once") == "old"
        mark(host, "once", "newer")
    ok(revert(host, "once", "once-1", second))
    assert revert(host, "once", "once-1", first).code == "FAILED_PRECONDITION"
    assert mark(host, "once") == "newer"


@pytest.mark.parametrize("device_class", ["thin", "small"])
def test_clients_never_miss_the_volume(host: DiskHost, device_class: str) -> None:
    """[P-REVERT-3] Also if the old content is erased."""
    host.ctl(f"create watched 4Mi --class {device_class}")
    host.ctl("snapshot watched earlier")
    host.run_slowly("""(lvmctl revert watched earlier --yes; echo $? >/root/code) & revert=$!
        while kill -0 $revert; do lvmctl describe watched 2>&1 >/dev/null; done >/root/missed""")
    host.ctl("remove earlier --yes")
    host.ctl("remove watched --yes")
    assert host.shell("cat /root/code /root/missed") == "0"


def test_a_revert_frees_a_full_pool(host: DiskHost) -> None:
    """[P-REVERT-1, P-ERASE-1] The pool is also at its overprovision ratio."""
    host.ctl("create runaway 32Mi --class small")
    mark(host, "runaway", "old")
    host.ctl("snapshot runaway runaway-1")
    assert host.run("yes | dd of=/dev/vg/runaway bs=1M count=32 iflag=fullblock oflag=direct")[0] != 0
    host.await_status("out of data space")
    host.ctl("revert runaway runaway-1 --yes")
    assert mark(host, "runaway") == "old"
    host.until("lvs --noheadings -o data_percent vg/small | grep ' [0-9]\\.'")
    host.await_all_well()


def test_a_pool_above_the_threshold_of_lvm(host: DiskHost) -> None:
    """[P-REVERT-1] The group has no space, so dmeventd cannot extend the pool."""
    table = "dmsetup table vg-small-tpool"
    host.shell("lvcreate -qy -an -Zn -n filler -l 100%FREE vg; cp /etc/lvm/lvmlocal.conf /root; "
               "echo 'activation { thin_pool_autoextend_threshold = 60 }' >>/etc/lvm/lvmlocal.conf")
    try:
        host.restart()
        host.shell("lvchange --refresh vg/small; "
                   "yes | dd of=/dev/vg/runaway bs=1M count=12 iflag=fullblock oflag=direct")
        before = host.shell(table)
        assert host.run("lvcreate -qy -s -n refused vg/runaway")[0] != 0
        host.ctl("revert runaway runaway-1 --yes")
        assert (mark(host, "runaway"), host.shell(table)) == ("old", before)
    finally:
        host.shell("cp /root/lvmlocal.conf /etc/lvm; lvremove -qfy vg/filler")
        host.restart()


def test_a_kill_at_any_step_leaves_the_old_content_or_the_new(host: DiskHost) -> None:
    """[P-REVERT-3]"""
    host.ctl("create killed 8Mi --class thin")
    mark(host, "killed", "snapshot")
    host.ctl("snapshot killed killed-1")
    host.ctl("resize killed 12Mi")
    devices, found = host.devices(), set()
    command = "lvmctl revert killed killed-1 --yes; echo $? >/root/code"
    host.shell(command)
    for number in host.changes_of(command):
        mark(host, "killed", "volume")
        host.kill_before(number, command)
        host.until("test -e /dev/vg/killed")
        outcome = host.shell("cat /root/code") == "0", mark(host, "killed")
        print(number, outcome)
        found.add(outcome)
        assert host.shell("blockdev --getsize64 /dev/vg/killed") == str(12 * MIB)
        assert host.devices() == devices and "e7a5ed00" not in host.shell("lvs vg")
        # LVM sends the message of an interrupted lvremove with the pool's next change.
        host.shell("set -e; lvmctl snapshot killed next; lvmctl remove next --yes")
        host.await_all_well()
    assert found == {(True, "snapshot"), (False, "volume")}
    assert mark(host, "killed-1") == "snapshot"
