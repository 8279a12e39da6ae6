"""A mirror outlives its disks. long_mirrors.py, long_disks.py and long_conditions.py have the variations."""

from tests.node.support.disk_host import DISKS, disk_host
from tests.node.support.lvmctl_host import MOUNTS


def test_both_disks_are_replaced_and_a_file_system_is_repaired() -> None:
    """[P-COND-1, P-COND-7, P-DISK-1, P-DISK-7, P-DISK-8, P-DISK-12]"""
    with disk_host(2, "--mirror --pool-size 32Mi") as host:
        checksum = host.fill("data")
        host.pull(DISKS[0])
        host.shell(f"touch {MOUNTS}/data/other && sync {MOUNTS}/data/other")
        command = host.advice("lvmctl disk replace")
        assert host.json("describe data")["condition"]["reason"] == "ArrayDegraded"
        host.ctl("create more 8Mi")
        assert "LOST" not in host.change(command.replace("NEW_DISK", DISKS[2]))
        host.change(f"disk replace {DISKS[1]} {DISKS[3]}")
        host.change("scrub")
        assert host.serials() == ["data2", "data3"]
        host.assert_mirrored()
        host.ctl("unmount data")
        host.shell("dd if=/dev/zero of=/dev/vg/data seek=2 count=2 conv=fsync && udevadm settle")
        host.change("repair data")
        assert host.checksum("data") == checksum
