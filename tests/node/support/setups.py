"""The node on which the cases of `long_setups*.py` try other people's set-ups."""

from collections.abc import Iterator

import pytest

from tools.testbed.node import machine

from .csi_node import KUBELET, CsiNode
from .transfer_node import MIB

_GROUP = """
set -e
vgcreate -q vg_a /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 1G -n pool vg_a
for n in 1 2 3 4 5; do
  pvcreate -q -y --setphysicalvolumesize 300M /dev/disk/by-id/virtio-data$n
done
vgcreate -q vg_r /dev/disk/by-id/virtio-data[1-5]
mkdir -p /run/case /etc/lvm/profile
echo 'activation { thin_pool_autoextend_percent = 30 }' >/etc/lvm/profile/case.profile
echo 'report { headings = 0 }' >/etc/lvm/profile/command.profile
"""
CLASSES = """\
device-classes:
  - {name: thick, volume-group: vg_a, default: true, spare-gb: 0}
  - {name: thin, volume-group: vg_a, type: thin, thin-pool: {name: pool, overprovision-ratio: 10}}
  - {name: five, volume-group: vg_r, spare-gb: 0}
"""
CONFIG = CLASSES + "csi: {}\n"
SOCKET = "/run/topolvm/lvmd.sock"
LOCAL = "/etc/lvm/lvmlocal.conf"
DROP_IN = "/run/systemd/system/lvmd.service.d"
STOP = "systemctl stop lvmd.service lvmd.socket lvmd-ro.socket"
START = "systemctl daemon-reload && systemctl start lvmd.service"


@pytest.fixture(scope="module")
def shared() -> Iterator[CsiNode]:
    with machine() as vm:
        yield CsiNode(vm, _GROUP, CLASSES)


@pytest.fixture
def node(shared: CsiNode) -> Iterator[CsiNode]:
    """Afterwards no volume is left."""
    yield shared
    shared.shell("for device in /dev/mapper/vg_*; do umount -qA $device; done; "
                 "lvremove -qq -f -y -S 'lv_name!=pool' vg_a vg_r")


@pytest.fixture
def host(node: CsiNode) -> Iterator[CsiNode]:
    """Afterwards the configurations of LVM, systemd and lvmd are as before."""
    yield node
    node.kubelet = KUBELET
    node.write("/etc/topolvm/lvmd.yaml", CONFIG)
    node.shell(f"{STOP}; : >{LOCAL}; rm -rf /run/systemd/system/lvmd*.d /etc/systemd/system/lvmd*.d; "
               f"{START}")
    node.await_serving()


def life_cycle(node: CsiNode, device_class: str, **options: str) -> None:
    volume = {"name": "a", "device_class": device_class}
    made = node.must("CreateLV", **volume, size_bytes=24 * MIB, **options)["volume"]
    assert int(node.shell(f"blockdev --getsize64 {made['path']}")) >= 24 * MIB
    node.must("ResizeLV", **volume, size_bytes=48 * MIB)
    assert int(node.shell(f"blockdev --getsize64 {made['path']}")) >= 48 * MIB
    node.must("RemoveLV", **volume)
    assert node.run(f"test -e {made['path']}")[0] != 0
