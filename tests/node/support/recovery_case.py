"""A node on which cases interrupt LVM, or let the kernel and the metadata diverge."""

import unittest
from typing import Any

from tools.testbed.node import Node, machine

MIB = 1 << 20
WORKER = "$(pgrep -fo '^/usr/libexec/lvmd/lvmd-worker vg_n')"
_GROUP = """
set -e
modprobe -a dm-raid raid1 dm-mirror dm-writecache
vgcreate -q vg_n /dev/disk/by-id/virtio-data{0,1,2}
lvcreate -q -y --type thin-pool -L 128M -n pool vg_n
mkdir -p /etc/topolvm /run/case
"""
_CONFIG = """\
device-classes:
  - {name: thick, volume-group: vg_n, default: true, spare-gb: 0}
  - name: thin
    volume-group: vg_n
    type: thin
    spare-gb: 0
    thin-pool: {name: pool, overprovision-ratio: 2.0}
lvcreate-option-classes:
  - {name: raid, options: [--type=raid1, -m1]}
  - {name: writecache, options: [--type=writecache, --cachevol=fast]}
  - {name: mirror, options: [--type=mirror, -m1]}
"""


class RecoveryCase(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node(cls.enterClassContext(machine()), _GROUP, _CONFIG)

    def until(self, condition: str) -> None:
        """Waits until the shell command succeeds."""
        self.node.shell(f"until {condition}; do test $SECONDS -lt 120 || "
                        "{ lvmd health; dmsetup info -c; exit 1; }; sleep 0.2; done")

    def await_recovery(self) -> None:
        """Waits, without a change that would cause a retry, until nothing is left to recover."""
        self.until("test -z \"$(find /var/lib/lvmd/intents -type f ! -name '#*')\" && "
                   "health=$(lvmd health) && [[ $health != *incomplete* ]]")

    def create(self, name: str, device_class: str, **more: Any) -> None:
        self.node.must("CreateLV", name=name, device_class=device_class, size_bytes=8 * MIB, **more)

    def remove(self, name: str, device_class: str) -> None:
        self.node.must("RemoveLV", name=name, device_class=device_class)

    def devices_of(self, name: str) -> str:
        return self.node.run(f"dmsetup ls | grep ^vg_n-{name}")[1]
