"""A snapshot is complete or it is an error, and it harms no other volume. The ids in brackets are
rules of docs/internals/protocol.md."""

import pytest

from tests.node.support.csi_node import ok
from tests.node.support.lvmctl_host import FAILED, MIB, MOUNTS
from tests.node.support.pool_node import (  # noqa: F401 (fixtures)
    CLASSES, NO_SPACE_TIMEOUT, PoolHost, host, shared)
from tools.testbed.grpc_call import call

pytestmark = pytest.mark.long
_EXTERNAL = CLASSES + "lvm-command-prefix: [/usr/sbin/lvm]\n"


@pytest.mark.parametrize("config", [CLASSES, _EXTERNAL], ids=["library", "program"])
def test_the_pool_grows_for_scattered_writes(host: PoolHost, config: str) -> None:
    """16 MiB of cached data take 256 MiB of the pool. [P-SNAP-13, P-GROW-4]"""
    host.reconfigure(config)
    host.ctl("create neighbour 32Mi --class growing")
    host.scatter(host.volume("a", "256Mi", "growing"), 4096)
    host.begin_snapshot("a", "s", "growing")
    host.until("dmesg | grep out-of-data-space || test -e /run/case/s")
    host.ctl("create other 8Mi --class growing")
    host.shell("dd if=/dev/zero of=/dev/vg/neighbour bs=1M count=8 oflag=direct")
    ok(host.end("s"))
    assert (host.missing("/dev/vg/s", 4096), host.missing("/dev/vg/a", 4096)) == (0, 0)


def test_lvm_does_not_flush_what_is_written_after_the_flush(host: PoolHost) -> None:
    """These writes would fill the pool while LVM's lock keeps it from growing. [P-SNAP-13]"""
    path = host.volume("a", "256Mi", "growing")
    host.scatter(path, 16)
    host.write("/run/lvmd.failpoint", "worker.begun\n")
    host.begin_snapshot("a", "s", "growing")
    host.until("pgrep -x worker.begun")
    host.scatter(path, 2048)
    host.shell("rm /run/lvmd.failpoint")
    ok(host.end("s"))
    assert (host.missing("/dev/vg/s", 16), host.missing(path, 2048)) == (0, 0)


@pytest.mark.parametrize("pool, code", [("fixed", "RESOURCE_EXHAUSTED"), ("growing", "FAILED_PRECONDITION")])
def test_a_flush_by_lvm_that_fills_the_pool_fails_the_snapshot(host: PoolHost, pool: str, code: str) -> None:
    """[P-SNAP-15]"""
    host.reconfigure(_EXTERNAL)
    path = host.volume("a", "256Mi", pool)
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}; echo worker.begun >/run/lvmd.failpoint")
    host.begin_snapshot("a", "s", pool)
    host.until("pgrep -x worker.begun")
    host.scatter(path, 2500)
    host.shell("rm /run/lvmd.failpoint")
    assert host.end("s").code == code
    assert host.volumes() == {"a"}


@pytest.mark.parametrize("fs_type, config", [
    *(pytest.param(name, CLASSES, id=name or "block") for name in ("", "ext4", "xfs", "btrfs")),
    pytest.param("ext4", _EXTERNAL, id="program")])
def test_a_writer_that_does_not_pause(host: PoolHost, fs_type: str, config: str) -> None:
    """After each snapshot, the writer needs new chunks for all its data. [P-SNAP-13]"""
    host.reconfigure(config)
    host.start_writer(host.volume("a", "512Mi", "growing", fs_type), 1200)
    for name in "st":
        ok(host.snapshot("a", name, "growing"))
    host.stop_writer()
    if fs_type == "ext4":
        host.shell("! dumpe2fs -h /dev/vg/t | grep needs_recovery && e2fsck -fn /dev/vg/t")
    assert host.missing(host.open("s", fs_type), 1200) == 0


def test_cached_data_that_does_not_fit_fails_the_snapshot(host: PoolHost) -> None:
    """The writes wait for the administrator here, so nothing is lost. [P-SNAP-14]"""
    host.shell(f"echo 0 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "1Gi", "fixed", "ext4")
    host.shell(f"head -c 4M /dev/urandom >/run/case/data; for n in {{1..30}}; do cp /run/case/data {path}$n; done")
    host.begin_snapshot("a", "s", "fixed")
    host.until("dmesg | grep out-of-data-space")
    host.ctl("create other 4Mi")
    assert host.end("s").code == "RESOURCE_EXHAUSTED"
    assert host.volumes() == {"a", "other"}
    host.shell("lvextend -q -L 512M vg/fixed")
    ok(host.snapshot("a", "s", "fixed"))
    host.shell(f"for file in {host.open('s', 'ext4')}{{1..30}}; do cmp $file /run/case/data || exit; done")


@pytest.mark.parametrize("fs_type", ["", "ext4", "btrfs"], ids=["block", "ext4", "btrfs"])
def test_lost_writes_fail_each_snapshot_until_the_volume_is_closed(host: PoolHost,
                                                                   fs_type: str) -> None:
    """The kernel reports the error only once, and clients repeat their calls. [P-SNAP-14]"""
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "1Gi", "fixed", fs_type)
    host.shell(f"dd if=/dev/zero of={path} bs=1M count=140")
    assert host.snapshot("a", "s", "fixed").code == "RESOURCE_EXHAUSTED"
    host.until("dmesg | grep 'error IO' && ! pgrep -x lvmd-flusher")
    host.shell("lvextend -q -L 512M vg/fixed")
    host.restart()
    refusal = host.snapshot("a", "s", "fixed")
    assert refusal.code == "FAILED_PRECONDITION" and "restart the pod" in refusal.message
    usage = call(host.machine, "lvmd.v1.MountService/GetUsage", {"name": "a", "device_class": "fixed"})
    assert "lost_writes" in [error["kind"] for error in usage.response["errors"]]
    if fs_type:
        host.refuses("unmount a", FAILED, "lost writes")
        host.ctl("mount a")
    else:
        host.shell("losetup -D; udevadm settle")
    ok(host.snapshot("a", "s", "fixed"))


@pytest.mark.parametrize("fs_type", ["", "ext4"], ids=["block", "ext4"])
def test_a_killed_flusher_hides_no_lost_writes(host: PoolHost, fs_type: str) -> None:
    """The signal takes effect at the end of the flush, when the pool is healthy. [P-SNAP-14]"""
    path = host.volume("a", "1Gi", "fixed", fs_type)
    if fs_type:
        # This allocates the bitmaps and the extent tree. A lost write to those would abort ext4.
        host.scatter(path, 16)
        host.shell(f"sync; fallocate -l 200M {path}; sync")
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}; dd if=/dev/zero of={path} bs=1M count=140 conv=notrunc; sync; "
               f"echo 0 >{NO_SPACE_TIMEOUT}; lvextend -q -L +16M vg/fixed")
    host.await_health()
    host.shell(f"dd if=/dev/zero of={path} bs=1M seek=140 count=32 conv=notrunc")
    assert host.snapshot("a", "s", "fixed").code == "RESOURCE_EXHAUSTED"
    host.shell("pkill -KILL -x lvmd-flusher && lvextend -q -L 512M vg/fixed")
    host.until("lvmd health")
    assert host.snapshot("a", "s", "fixed").code == "FAILED_PRECONDITION"


def test_other_changes_pass_the_flush_to_a_slow_disk(host: PoolHost) -> None:
    """[P-RUN-1, P-SNAP-13]"""
    host.shell("lvextend -q -L 1G vg/fixed")
    path = host.volume("a", "1Gi", "fixed", "ext4", "--write-bytes-per-second 1Mi")
    host.shell(f"systemd-run -q --wait --slice=limited.slice dd if=/dev/zero of={path} bs=1M count=200")
    host.throttle("data0", 8 * MIB)
    host.begin_snapshot("a", "s", "fixed")
    created = 0
    while host.run("test -e /run/case/s")[0] != 0:
        host.must("CreateLV", name=f"other{created}", size_bytes=4 * MIB)
        created += 1
    ok(host.end("s"))
    assert created > 1


def test_no_kill_leaves_a_file_system_frozen(host: PoolHost) -> None:
    """[P-SNAP-13]"""
    path = host.volume("a", "64Mi", "fixed", "ext4")
    for number, victims in enumerate(("flusher.frozen", "lvmd-worker", "flusher.frozen|lvmd.*")):
        host.write("/run/lvmd.failpoint", "flusher.frozen\n")
        host.begin_snapshot("a", f"s{number}", "fixed")
        host.until("pgrep -x flusher.frozen")
        assert host.run(f"fsfreeze --freeze {MOUNTS}/a")[0] != 0
        host.shell(f"pkill -KILL -x '{victims}'; rm /run/lvmd.failpoint")
        assert host.end(f"s{number}").code == "UNAVAILABLE"
        host.shell(f"date >{path}")
        host.until(f"lvmctl snapshot a s{number}")
    host.kill_at("worker.ran", "lvmctl snapshot a unchecked")
    host.until("journalctl -u lvmd | grep 'recovered .* vg/unchecked'")
    assert "unchecked" not in host.volumes()
    host.ctl("unmount a")


def test_the_freeze_of_a_backup_hook_stays(host: PoolHost) -> None:
    """[P-SNAP-13]"""
    for fs_type in ("ext4", "xfs", "btrfs"):
        host.scatter(host.volume(fs_type, "320Mi", "growing", fs_type), 16)
        host.shell(f"fsfreeze --freeze {MOUNTS}/{fs_type}")
        ok(host.snapshot(fs_type, f"{fs_type}-copy", "growing"))
        host.shell(f"fsfreeze --unfreeze {MOUNTS}/{fs_type}")
        assert host.missing(host.open(f"{fs_type}-copy", fs_type), 16) == 0


def test_a_file_system_that_only_a_container_has_mounted(host: PoolHost) -> None:
    """[P-SNAP-11, P-SNAP-15]"""
    for name, fs_type, options in (("a", "ext4", ""), ("b", "btrfs", ""), ("c", "ext4", "--encrypted")):
        host.scatter(host.volume(name, "128Mi", "growing", fs_type, options), 16)
        host.shell(f"unshare --mount sh -c 'sleep infinity &' &>/dev/null; umount {MOUNTS}/{name}")
        ok(host.snapshot(name, f"{name}-copy", "growing"))
        assert host.missing(host.open(f"{name}-copy", fs_type, options), 16) == 0
    host.until("! grep -x 1 /sys/block/dm-*/dm/suspended")
