"""A node whose tenants write hostile images into raw block volumes."""

import re
import uuid
from pathlib import Path
from typing import Any

from tools.testbed.grpc_call import call
from tools.testbed.node import Node
from tools.testbed.vm import Machine

from .transfer_node import TransferNode

_SCRIPT = Path(__file__).with_name("hostile_images.sh").read_text(encoding="utf-8")
NAMES = tuple(re.findall(r"^image_(\w+)\(\)", _SCRIPT, re.MULTILINE))
IMAGES = "/srv/images"
_DEVICES = "/var/lib/kubelet/plugins/kubernetes.io/csi/volumeDevices"
_CSI_SOCKET = "/var/lib/kubelet/plugins/topolvm.io/csi.sock"
_BLOCK = {"block": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}
BOOT_DISK = ("mkfs.ext4 -q -L BOOT -U b007b007-0000-4000-8000-000000000001 "
             "/dev/disk/by-id/virtio-data5 8M")
"""Makes the host's file system whose label and UUID the images have."""
_GROUP = f"""
set -e
vgcreate -q vg_a /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 2G -n pool vg_a
{BOOT_DISK}
mkdir -p /run/case
"""
_CONFIG = """\
device-classes:
  - {name: thick, volume-group: vg_a, default: true, spare-gb: 0}
  - name: thin
    volume-group: vg_a
    type: thin
    spare-gb: 0
    thin-pool: {name: pool, overprovision-ratio: 10.0}
  - {name: absent, volume-group: vg_absent, spare-gb: 0}
csi: {node-name: node}
transfers: {cpu-percent: 200, max-running: 4}
"""
# Without the volumes themselves, kubelet's mounts, and what differs between boots: udev has not seen
# the exchange of the disks vdh and vdi before.
_HOST = r"""
udevadm settle
find /dev/disk /dev/md -type l ! -path '*/by-diskseq/*' ! -name 'dm-*' ! -lname '*/vd[hi]' \
  -printf '%p %l\n' 2>/dev/null
cat /sys/block/dm-*/dm/name | grep -Ev -- '-[0-9a-f]{12}$|-pool'
ls /sys/class/block | grep -Ev '^(dm-|loop)[0-9]+$'
findmnt -rno SOURCE,TARGET -t ext4,xfs,btrfs | grep -v ' /var/lib/kubelet'
cat /proc/swaps
"""


def make_images(node: Node, group: str, *names: str) -> None:
    """Makes files of these names in IMAGES. `group` is the node's volume group."""
    node.write("/run/hostile_images.sh", _SCRIPT)
    command = f"bash /run/hostile_images.sh {IMAGES} {group} {' '.join(names)}"
    if "lvm_absent_name" in names:
        # The image is made on a loop device of the host, where lvmd would adopt the group.
        command = f"systemctl stop lvmd.service && {command} && systemctl start lvmd.service"
    node.shell(command)


def host_state(node: Node) -> set[str]:
    """The links, devices and mounts of the host, when udev is idle."""
    return set(node.shell(_HOST).splitlines())


class TenantNode(TransferNode):
    """It has the group vg_a, and lacks the configured group vg_absent. It does kubelet's work."""

    def __init__(self, machine: Machine) -> None:
        super().__init__(machine, _GROUP, _CONFIG)
        self.await_health("vg_a: SERVING")

    def await_health(self, pattern: str) -> None:
        self.shell(f"while ((SECONDS < 120)); do lvmd health | grep -q '{pattern}' && exit; "
                   "sleep 0.2; done; lvmd health; exit 1")

    def restart(self) -> None:
        """Starts new processes, which query LVM."""
        self.shell("systemctl restart lvmd.service")
        self.await_health("vg_a: SERVING")

    def claim(self, image: str, device_class: str = "thick", name: str = "") -> str:
        """Makes a volume with the image. Returns its name, by default a UUID."""
        name = name or str(uuid.uuid4())
        self.make(name, int(self.shell(f"stat -c %s {IMAGES}/{image}")) >> 20, device_class)
        sparse = ",sparse" if device_class == "thin" else ""
        self.shell(f"dd if={IMAGES}/{image} of=/dev/vg_a/{name} bs=256k oflag=direct "
                   f"conv=fsync{sparse}")
        return name

    def publish(self, name: str) -> str:
        """Returns the loop device."""
        staging = f"{_DEVICES}/staging/{name}"
        self.shell(f"mkdir -p {staging} {_DEVICES}/publish/{name}")
        self._csi("NodeStageVolume", name, staging_target_path=staging, volume_capability=_BLOCK)
        self._csi("NodePublishVolume", name, staging_target_path=staging, volume_capability=_BLOCK,
                  target_path=_target(name))
        return self.shell(f"losetup -f --show {_target(name)}")

    def expand(self, name: str, device_class: str, size: int) -> None:
        self.must("ResizeLV", name=name, device_class=device_class, size_bytes=size)
        self._csi("NodeExpandVolume", name, volume_path=_target(name), volume_capability=_BLOCK)

    def unpublish(self, name: str, loop: str) -> None:
        self.shell(f"losetup -d {loop} && udevadm settle")
        self._csi("NodeUnpublishVolume", name, target_path=_target(name))
        self._csi("NodeUnstageVolume", name, staging_target_path=f"{_DEVICES}/staging/{name}")

    def _csi(self, method: str, name: str, **request: Any) -> None:
        answer = call(self.machine, f"csi.v1.Node/{method}", {"volume_id": name, **request},
                      socket=_CSI_SOCKET)
        if not answer.ok:
            raise AssertionError(f"{method} {name}: {answer}")


def _target(name: str) -> str:
    return f"{_DEVICES}/publish/{name}/pod"
