"""The life of volumes on another distribution than that of the other cases. The ids in brackets are
rules of docs/internals/protocol.md."""

from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import CsiNode, ok
from tests.node.support.transfer_node import MIB, local
from tools.testbed.node import machine


@pytest.fixture(scope="module")
def node() -> Iterator[CsiNode]:
    with machine() as vm:
        yield CsiNode(vm)


def test_the_version_of_lvm_is_reported(node: CsiNode) -> None:
    """[P-EXT-2]"""
    version = node.shell("lvm version | sed -n 's/.*LVM version: *//p'").split("(")[0]
    log = node.shell("lvmd --version && journalctl -u lvmd -o cat")
    assert f"LVM's version is {version}\n" in log
    assert "through liblvm2cmd" in log


def test_a_thick_volume_leaves_the_devices_file_and_is_ready_for_systemd(node: CsiNode) -> None:
    """[P-CREATE-9, P-STATE-10]"""
    devices = "ls /etc/lvm/devices/*.devices*; grep IDNAME /etc/lvm/devices/system.devices"
    before = node.shell(devices)
    node.make("thick", 8, "other")
    node.shell("until systemctl -q is-active dev-vg_b-thick.device; do ((SECONDS < 60)) || exit 1; "
               "sleep 0.2; done")
    node.must("ResizeLV", name="thick", device_class="other", size_bytes=16 * MIB)
    assert node.shell("blockdev --getsize64 /dev/vg_b/thick") == str(16 * MIB)
    node.must("RemoveLV", name="thick", device_class="other")
    assert node.shell(devices) == before


def test_a_thin_volume_is_published_expanded_and_backed_up(node: CsiNode) -> None:
    """[P-CSI-24, P-CSI-37, P-XFER-7]"""
    node.make("thin", 32)
    ok(node.stage("thin"))
    ok(node.publish("thin"))
    node.shell(f"echo hello >{node.target('thin')}/file")
    node.must("ResizeLV", name="thin", device_class="thin", size_bytes=64 * MIB)
    ok(node.csi("NodeExpandVolume", volume_id="thin", volume_path=node.target("thin")))
    assert int(node.shell(f"findmnt -bno SIZE {node.target('thin')}")) > 48 * MIB
    node.snapshot("thin", "copy")
    backup = node.succeed(node.start("StartBackup", local("r"), name="copy", device_class="thin"))
    assert backup["mode"] == "MODE_FILES"
    ok(node.unpublish("thin"))
    ok(node.unstage("thin"))
    for name in ("copy", "thin"):
        node.must("RemoveLV", name=name, device_class="thin")
    assert "thin" not in node.shell("dmsetup ls")
