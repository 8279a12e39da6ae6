"""Pools that fill during a shutdown or an unmount, and pools whose metadata fills."""

from __future__ import annotations

import pytest

from .csi_node import ok
from .lvmctl_host import FAILED
from .pool_node import CLASSES, NO_SPACE_TIMEOUT, PoolHost
from .pool_node import host, shared  # noqa: F401 (fixtures)

# Each thin device takes a block of metadata. LVM does not know these numbers.
_FILL_METADATA = """python3 - <<'END'
import fcntl, struct
with open("/dev/mapper/control", "wb") as control:
    for number in range(9000, 9700):
        header = struct.pack("5I28x264s", 4, 0, 0, 1024, 312, b"vg-%s-tpool")
        message = struct.pack("Q704s", 0, f"create_thin {number}".encode())
        fcntl.ioctl(control, 0xC138FD0E, header + message)  # DM_TARGET_MSG
END"""


@pytest.mark.parametrize("fs_type, options", [("ext4", ""), ("xfs", "--encrypted"), ("btrfs", "")])
def test_an_unmount_reports_lost_writes(host: PoolHost, fs_type: str, options: str) -> None:
    """[P-MOUNT-28]"""
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "1Gi", "fixed", fs_type, options)
    host.shell(f"dd if=/dev/zero of={path} bs=1M count=140")
    host.refuses("unmount a", FAILED, "is unmounted, but it has lost writes")
    host.shell("lvextend -q -L 512M vg/fixed")
    host.until("lvmctl list | grep writes-lost")
    assert "have lost writes: a;" in host.ctl("status").out
    host.ctl("remove a --yes")
    assert "lost writes" not in host.ctl("status").out


@pytest.mark.parametrize("flag, stages", [("needs_recovery", True), ("-needs_recovery", True),
                                          ("-needs_recovery", False)])
def test_the_journal_of_an_ext4_outlasts_a_full_pool(host: PoolHost, flag: str, stages: bool) -> None:
    """The new directories are only in the journal, and need new chunks. An unmount in a full pool
    leaves either flag, depending on the kernel. [P-MOUNT-29]"""
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}; systemctl stop lvmd; systemctl start lvmd-csi.socket")
    host.reconfigure(CLASSES + "csi: {}\n")
    path = host.volume("a", "1Gi", "fixed", "ext4")
    host.ctl("create filler 1Gi --class fixed")
    host.shell(f"mkdir {path}{{1..200}}; echo kept >{path}200/data; sync {path}200/data; "
               "dd if=/dev/zero of=/dev/vg/filler bs=1M count=200 oflag=direct; umount /dev/vg/a; "
               f"printf 'ssv state 3\\nfeature {flag}\\n' | debugfs -w -n -f - /dev/vg/a")
    if stages:
        assert host.stage("a", None).code == "FAILED_PRECONDITION"
    host.ctl("remove filler --yes")
    host.until("! lvs vg | grep e7a5ed00 && lvmctl status")
    if stages:
        ok(host.stage("a", None))
    else:
        host.ctl("mount a")
    assert host.shell("cat $(findmnt -nfo TARGET /dev/vg/a)/file200/data") == "kept"


def test_lvmctl_waits_for_a_busy_server(host: PoolHost) -> None:
    host.shell("server=$(pgrep -x lvmd-server); kill -STOP $server; (sleep 4; kill -CONT $server) & "
               "lvmctl list")


def test_metadata_grows_or_is_reported_before_lvm_refuses_volumes(host: PoolHost) -> None:
    """[P-GROW-1, P-HEALTH-9]"""
    host.reconfigure(CLASSES.replace("autoextend: {}", "autoextend: {threshold-percent: 90}"))
    for pool in ("growing", "fixed"):
        host.ctl(f"create in-{pool} 8Mi --class {pool}")
        host.shell(_FILL_METADATA % pool)
    host.until("lvs -o lv_metadata_size vg/growing | grep 8.00m")
    host.ctl("snapshot in-growing s")
    host.ctl("snapshot in-fixed t", FAILED)
    host.until("lvmctl status | grep 'lvextend --poolmetadatasize +64M vg/fixed'")
    host.shell("lvextend -q --poolmetadatasize +64M vg/fixed")
    host.ctl("snapshot in-fixed t")


def test_a_pool_grows_for_what_a_shutdown_writes(host: PoolHost) -> None:
    """One volume is throttled, and a service writes the other one while it stops. This case comes
    last, because the reboot resets the settings of the host. [P-GROW-5]"""
    host.reconfigure(CLASSES.replace("limited.slice", "system.slice"))
    host.shell(f"systemctl enable -q lvmd.service; echo 30 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "512Mi", "growing", "ext4")
    device = host.volume("b", "256Mi", "growing")
    host.shell(f"fallocate -l 100M {path}; sync")
    host.scatter(path, 1500)
    host.ctl("limit a --write-bytes-per-second 4Ki")
    host.shell("systemd-run -q -p 'ExecStop=/bin/sleep 20' "
               f"-p 'ExecStop=/usr/bin/python3 /root/scatter.py write {device} 2500' sleep infinity")
    host.machine.reboot()
    host.await_health()
    host.ctl("limit a --write-bytes-per-second unlimited")
    assert (host.missing(host.open("a", "ext4"), 1500), host.missing(device, 2500)) == (0, 0)
