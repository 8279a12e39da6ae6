"""A removal can be undone. long_undelete.py has the variations."""

from tests.node.support.disk_host import disk_host
from tests.node.support.lvmctl_host import DENIED, FAILED, member_of


def test_a_removed_volume_returns_or_is_released() -> None:
    """[P-KEEP-1, P-KEEP-2, P-KEEP-6, P-KEEP-7]"""
    with disk_host() as host:
        checksum = host.fill("data", device_class="thick")
        host.ctl("unmount data")
        assert "lvmctl undelete" in host.ctl("remove data --yes").out
        [removed] = host.json("list --removed")
        assert (removed["name"], removed["removedBy"], host.volumes()) == ("data", "lvmctl (uid 0)", set())
        host.ctl("create data 8Mi")
        host.refuses("undelete data", FAILED, "--name")
        host.refuses("undelete data --name old", DENIED, "root", before=member_of("lvmd"))
        host.ctl("undelete data --name old")
        assert host.checksum("old") == checksum
        host.ctl("remove data --yes")
        host.ctl("release data --yes")
        host.until("! lvs vg | grep e7a5ed00")
