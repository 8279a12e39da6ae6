"""Neither LVM nor udev acts on the bytes in a volume. The ids in brackets are rules of
docs/internals/protocol.md."""

import unittest

import pytest

from tests.node.support.tenant_node import IMAGES, TenantNode, host_state, make_images
from tools.testbed.node import machine

_DISK = "/dev/disk/by-id/virtio-data"


def _only(device: str) -> str:
    """An option that hides all other devices from a command. LVM 2.03.11 has no --devices."""
    return f"""--config 'devices{{use_devicesfile=0 global_filter=["a|^{device}$|","r|.|"]}}'"""


class TenantBytes(unittest.TestCase):
    """The volumes of a case stay, because they must not disturb the next one."""

    node: TenantNode

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = TenantNode(cls.enterClassContext(machine()))
        make_images(cls.node, "vg_a", "lvm_same_name", "lvm_absent_name", "lvm_copy", "ext4_boot")

    def assert_unaffected(self) -> None:
        self.node.restart()
        self.node.make("other", 4, "thick")
        self.node.must("RemoveLV", name="other", device_class="thick")
        self.node.await_health("vg_absent: NOT_SERVING.*not found")
        refused = self.node.call("CreateLV", name="other", device_class="absent", size_bytes=4 << 20)
        self.assertEqual(refused.code, "UNAVAILABLE", refused)

    def configure_lvm(self, settings: str) -> None:
        self.addCleanup(self.node.shell, "rm -rf /etc/lvm/lvmlocal.conf /etc/lvm/devices")
        self.node.write("/etc/lvm/lvmlocal.conf", f"devices {{ {settings} }}\n")

    def make_second_group(self, device: str) -> None:
        self.addCleanup(self.node.shell, f"wipefs -qa {device}; systemctl stop lvmd.service; "
                        "lvmd accept-volume-group vg_absent; systemctl start lvmd.service")
        self.node.shell(f"vgcreate -q {_only(device)} vg_absent {device}")

    def setUp(self) -> None:
        self.node.await_health("vg_a: SERVING")

    def test_a_label_in_a_volume_is_hidden_from_udev(self) -> None:
        """[P-STATE-12]"""
        before = host_state(self.node)
        name = self.node.claim("ext4_boot")
        devices = f"/dev/vg_a/{name} {self.node.publish(name)}"
        self.assertEqual(host_state(self.node), before)
        # As during a boot.
        self.node.shell(f"udevadm trigger --action=add {devices}")
        self.assertEqual(host_state(self.node), before)
        self.assertNotIn("ID_FS_", self.node.shell(f"udevadm info {devices}"))
        self.assertIn("SYSTEMD_READY=1", self.node.shell(f"udevadm info /dev/vg_a/{name}"))
        self.node.shell("DESTDIR=/run/case /usr/share/initramfs-tools/hooks/lvmd && "
                        "test -s /run/case/lib/udev/rules.d/59-lvmd.rules")

    @pytest.mark.long
    def test_a_replaced_group(self) -> None:
        """[P-STATE-11]"""
        self.make_second_group(f"{_DISK}1")
        self.node.await_health("vg_absent: SERVING")
        self.node.shell(f"wipefs -qa {_DISK}1 && vgcreate -q {_only(_DISK + '1')} vg_absent {_DISK}1")
        self.node.await_health("lvmd accept-volume-group vg_absent")
        refused = self.node.call("CreateLV", name="new", device_class="absent", size_bytes=4 << 20)
        self.assertEqual(refused.code, "UNAVAILABLE", refused)
        self.node.shell("lvmd accept-volume-group vg_absent")
        self.node.await_health("vg_absent: SERVING")
        self.node.make("new", 4, "absent")
        self.node.must("RemoveLV", name="new", device_class="absent")

    def test_groups_inside_volumes_are_ignored(self) -> None:
        """[P-STATE-10]"""
        for image in ("lvm_same_name", "lvm_absent_name"):
            self.node.publish(self.node.claim(image))
        self.node.shell(f"losetup -f /dev/vg_a/{self.node.claim('lvm_copy', name='tagged')}")
        self.assert_unaffected()

    @pytest.mark.long
    def test_a_second_group_of_the_name_on_a_disk(self) -> None:
        """[P-STATE-11]"""
        self.addCleanup(self.node.shell, f"wipefs -qa {_DISK}2")
        self.node.shell(f"dd if={IMAGES}/lvm_same_name of={_DISK}2 bs=1M conv=fsync")
        self.assert_unaffected()

    @pytest.mark.long
    def test_a_group_on_a_volume_of_the_host(self) -> None:
        """[P-STATE-10]"""
        self.make_second_group(self.node.shell(
            f"lvcreate -qq -y {_only(_DISK + '0')} -L 16M -n own --addtag lvmd.v1:fs=ext4 vg_a && "
            "losetup -f --show /dev/vg_a/own").split()[-1])
        self.node.await_health("vg_absent: SERVING")

    @pytest.mark.long
    def test_filters_of_the_host(self) -> None:
        """[P-STATE-7, P-STATE-10]"""
        self.node.publish(self.node.claim("lvm_copy"))
        self.make_second_group(f"{_DISK}1")
        self.configure_lvm('global_filter=["a|virtio-data|","a|loop|","r|.*|"] filter=["r|data1|"]')
        self.assert_unaffected()

    @pytest.mark.long
    def test_devices_file(self) -> None:
        """[P-STATE-10]: the former name of the PV now belongs to a copy in a volume."""
        loop = self.node.publish(self.node.claim("lvm_copy"))
        pv = self.node.shell(f"blkid -p -o value -s UUID {_DISK}0").replace("-", "")
        text = f"VERSION=1.1.1\nIDTYPE=devname IDNAME={loop} DEVNAME={loop} PVID={pv}"
        self.configure_lvm("use_devicesfile=1")
        self.node.write("/etc/lvm/devices/system.devices", text + "\n")
        self.assert_unaffected()
        self.assertEqual(self.node.shell("cat /etc/lvm/devices/system.devices"), text)

    @pytest.mark.long
    def test_stacks_of_devices(self) -> None:
        """[P-STATE-10]: each has a copy of the host's PV."""
        for kind in ("ext4", "btrfs"):
            self.node.make(kind, 256)
            self.node.shell(f"cd {self.node.mount(kind, fs_type=kind, format=True)} && "
                            f"for file in kept deleted; do cp {IMAGES}/lvm_copy $file && "
                            "losetup -f $file || exit; done; rm deleted")
        self.node.claim("lvm_copy", name="stacked")
        self.node.shell("""set -e
            touch /run/case/node
            loop=$(unshare -m sh -c 'mount --bind /dev/vg_a/stacked /run/case/node &&
                                     losetup -f --show -P /run/case/node')
            udevadm settle
            addpart $loop 1 0 8192
            dmsetup create top --table "0 8192 linear ${loop}p1 0"
            losetup -f /dev/mapper/top""")
        self.configure_lvm("scan_lvs=1")
        self.assert_unaffected()
