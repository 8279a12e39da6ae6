"""udevd does not run: lvmd does not need it, and LVM waits for it, for half a minute. The ids in
brackets are rules of docs/internals/protocol.md."""

import unittest

from tools.testbed.node import Node, machine

MIB = 1 << 20
# LVM assumes that udevd runs if this path exists. Stopping the socket unit removes it.
_CONTROL = "/run/udev/control"


class NoUdevd(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node(cls.enterClassContext(machine()))

    def stop_udevd(self) -> None:
        units = "systemd-udevd-kernel.socket systemd-udevd-control.socket systemd-udevd.service"
        self.node.shell(f"udevadm settle; systemctl stop {units}")
        self.addCleanup(self.node.shell, f"rm -f {_CONTROL}; systemctl start {units}; "
                                         "udevadm trigger; udevadm settle")

    def restart_lvmd(self) -> None:
        """libdevmapper checks only once in each process whether udevd runs."""
        self.node.shell("systemctl restart lvmd; "
                        "for _ in $(seq 100); do lvmd health && exit 0; sleep 0.2; done; exit 1")

    def create_and_remove(self, device_class: str) -> None:
        self.node.must("CreateLV", name="new", device_class=device_class, size_bytes=8 * MIB)
        self.node.shell("test -b /dev/vg_n/new && test -b /dev/mapper/vg_n-new")
        self.node.must("RemoveLV", name="new", device_class=device_class)
        self.node.shell("! test -L /dev/vg_n/new && ! test -L /dev/mapper/vg_n-new")

    def test_calls_succeed_if_lvm_knows_that_udevd_has_stopped(self) -> None:
        """[P-CREATE-11, P-REMOVE-23, P-RUN-23]"""
        self.stop_udevd()
        self.restart_lvmd()
        for device_class in ("thick", "thin"):
            self.create_and_remove(device_class)

    def test_calls_end_and_nothing_is_half_done_if_lvm_waits(self) -> None:
        """[P-CREATE-11, P-REMOVE-23, P-RUN-4, P-RUN-23]"""
        self.stop_udevd()
        self.node.shell(f"touch {_CONTROL}")
        self.restart_lvmd()
        self.create_and_remove("thick")
        # LVM also activates the pool and waits for udev, which takes longer than the caller's
        # deadline.
        late = self.node.call("CreateLV", name="new", device_class="thin", size_bytes=8 * MIB)
        self.assertIn(late.code, ("UNAVAILABLE", "DEADLINE_EXCEEDED"), late)
        self.node.shell("for _ in $(seq 600); do test \"$(find /var/lib/lvmd/intents -type f "
                        "! -name '#*')\" || exit 0; sleep 0.2; done; exit 1")
        self.node.must("CreateLV", name="new", device_class="thin", size_bytes=8 * MIB)
        self.node.shell("cmp -n 4096 /dev/vg_n/new /dev/zero && test -b /dev/mapper/vg_n-new")
        self.node.shell("journalctl -u lvmd | grep -q 'udev has not handled an event within 30 s'")
        self.doCleanups()
        self.node.must("RemoveLV", name="new", device_class="thin")
        for device_class in ("thick", "thin"):
            self.create_and_remove(device_class)


if __name__ == "__main__":
    unittest.main()
