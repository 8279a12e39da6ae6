"""The data of a removed volume does not reach the next one. The ids in brackets are rules of
docs/internals/protocol.md."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.node.support.recovery_case import MIB, WORKER, RecoveryCase
from tools.testbed.node import Node, machine

_PREFIX = "e7a5ed00-"
_DISK = "/dev/disk/by-id/virtio-data"
_PV_SECTORS = 50 * 2048
# Two PVs of 12 extents. They are device-mapper devices, so that a case can make one hang or fail.
_PVS = f"""
for n in 0 1; do dmsetup create pv$n --table "0 {_PV_SECTORS} linear {_DISK}$n 2048"; done
mkdir -p /etc/topolvm /run/case
"""
_GROUP = f"""
set -e
{_PVS}
vgcreate -q --metadatasize 128k --dataalignment 128k vg_n /dev/mapper/pv0 /dev/mapper/pv1
lvcreate -q -y --type thin-pool -L 8M -n pool vg_n /dev/mapper/pv0
"""
_CONFIG = """\
metrics-address: unix:/run/topolvm/metrics.sock
device-classes:
  - {name: thick, volume-group: vg_n, default: true, spare-gb: 0, erase: zero, erase-rate-mib: 8}
  - {name: thin, volume-group: vg_n, type: thin, spare-gb: 0, erase: discard,
     thin-pool: {name: pool, overprovision-ratio: 2.0}}
"""


@pytest.mark.long
class Erase(RecoveryCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.machine = cls.enterClassContext(machine())
        cls.node = Node(cls.machine, _GROUP, _CONFIG)

    def fill(self, name: str, mib: int = 8) -> None:
        self.node.shell(f"dd if=<(yes secret-of-{name}.$(printf %0999d 0)) of=/dev/vg_n/{name} "
                        f"bs=1M count={mib} iflag=fullblock oflag=direct conv=fsync; udevadm settle")

    def make(self, name: str, mib: int = 8) -> None:
        self.node.must("CreateLV", name=name, size_bytes=mib * MIB)
        self.fill(name, mib)

    def is_on_disk(self, name: str) -> bool:
        return int(self.node.run("for pv in /dev/mapper/pv[01]; do dd if=$pv bs=1M iflag=direct "
                                 f"status=none; done | grep -cF secret-of-{name}.")[1]) > 0

    def await_erasures(self) -> None:
        self.until("test ! -e /var/lib/lvmd/erasures/vg_n/zero && names=$(lvs -o name vg_n) && "
                   f"[[ $names != *{_PREFIX}* ]] && health=$(lvmd health) && [[ $health != *eras* ]]")

    def assert_erased(self, name: str) -> None:
        self.await_erasures()
        self.assertFalse(self.is_on_disk(name))

    def free(self) -> int:
        return int(self.node.must("GetFreeBytes")["free_bytes"])

    @contextmanager
    def held_at(self, place: str) -> Iterator[None]:
        self.node.write("/run/lvmd.failpoint", place + "\n")
        try:
            yield
        finally:
            self.node.shell("rm -f /run/lvmd.failpoint")

    def configure(self, text: str) -> None:
        self.node.write("/etc/topolvm/lvmd.yaml", text)
        self.node.shell("systemctl reload lvmd")

    def test_a_removed_volume_is_zeroed_in_the_background(self) -> None:
        """[P-ERASE-1, P-ERASE-2, P-ERASE-3, P-ERASE-4]"""
        free = self.free()
        self.make("a", 16)
        self.node.shell("blockdev --setro /dev/vg_n/a")
        with self.held_at("eraser.flushed"):
            self.remove("a", "thick")
            self.assertEqual(self.free(), free - 16 * MIB)
            self.assertEqual(self.node.must("GetLVList")["volumes"], [])
            self.assertIn("being erased", self.node.call("CreateLV", name="b", size_bytes=free).message)
            self.until("lvmd health | grep ': 8 MiB left'")
            self.assertRegex(
                self.node.shell("curl -s --unix-socket /run/topolvm/metrics.sock http://lvmd/metrics"),
                r'lvmd_erasure_remaining_bytes\{volume_group="vg_n"\} 8')
            hidden = self.node.shell(f"lvs -o name vg_n 2>/dev/null | grep {_PREFIX}")
            self.assertEqual(self.node.call("RemoveLV", name=hidden).code, "INVALID_ARGUMENT")
            self.create("a", "thick")
            self.node.shell(f"kill -KILL {WORKER}")
            self.until(f"journalctl -u lvmd -o cat | grep '{hidden} (zero): at most {8 * MIB} '")
        self.remove("a", "thick")
        self.assert_erased("a")
        self.assertEqual(self.free(), free)

    def test_a_thin_volume_does_not_wait_for_a_thick_one(self) -> None:
        """[P-ERASE-3]"""
        self.make("large", 16)
        self.create("small", "thin")
        self.fill("small", 1)
        with self.held_at("eraser.flushed"):
            self.remove("large", "thick")
            self.until("pgrep -x eraser.flushed")
            self.remove("small", "thin")
            self.until("lvs -o data_percent vg_n/pool | grep ' 0.00'")
        self.assert_erased("large")

    def test_the_free_space_is_zeroed(self) -> None:
        """[P-ERASE-6]"""
        self.make("stays")
        free = self.free() // MIB
        self.node.shell("lvcreate -q -y -l 100%FREE -n old vg_n")
        self.fill("old", free)
        self.node.shell("lvremove -q -f vg_n/old")
        self.assertTrue(self.is_on_disk("old"))
        self.assertIn("MiB left", self.node.shell("lvmd erase-free-space vg_n"))
        self.assertFalse(self.is_on_disk("old"))
        self.assertTrue(self.is_on_disk("stays"))
        self.remove("stays", "thick")
        self.await_erasures()

    def test_the_free_space_beside_changes_and_a_power_cut(self) -> None:
        """[P-ERASE-3, P-ERASE-6]"""
        free = self.free() // MIB
        self.node.shell("lvcreate -q -y -l 100%FREE -n older vg_n")
        self.fill("older", free)
        self.node.shell("lvremove -q -f vg_n/older")
        self.assertIn("only root", self.node.run("setpriv --reuid 65532 lvmd erase-free-space vg_n")[1])
        with self.held_at("eraser.flushed"):
            self.node.shell("systemd-run -q lvmd erase-free-space vg_n")
            self.until("pgrep -x eraser.flushed")
            self.make("between")
            self.remove("between", "thick")
            self.node.shell("sync -f /")
            self.machine.cut_power()
        self.node.shell(f"udevadm settle\n{_PVS}\nsystemctl start lvmd.socket lvmd.service")
        self.until("test -e /var/lib/lvmd/erasures/vg_n/free-space.done")
        self.assert_erased("between")
        self.assertFalse(self.is_on_disk("older"))

    def test_volumes_of_other_programs_and_layouts(self) -> None:
        """[P-ERASE-1, P-ERASE-5]"""
        self.node.shell("modprobe -a dm-raid raid1 dm-mirror dm-writecache dm-snapshot")
        for name, options, afterwards in (
                ("off", "", "lvchange -pr -ky vg_n/off && lvchange -an vg_n/off"),
                ("striped", "-i2", "true"),
                ("raid", "--type raid1 -m1", "true"),
                ("mirror", "--type mirror -m1 --mirrorlog core", "true"),
                ("cached", "--type writecache --cachevol fast", "true")):
            with self.subTest(name):
                if name == "cached":
                    self.node.shell("lvcreate -q -y -an -Zn -L 32M -n fast vg_n")
                self.node.shell(f"lvcreate -q -y -L 8M -n {name} {options} vg_n")
                self.fill(name)
                self.node.shell(afterwards)
                self.remove(name, "thick")
                self.assert_erased(name)

    def test_a_thin_volume_is_discarded_and_its_snapshot_stays(self) -> None:
        """[P-ERASE-1, P-HEALTH-9]"""
        self.create("t", "thin")
        self.fill("t", 1)
        self.node.must("CreateLVSnapshot", name="s", device_class="thin", source_volume="t",
                       access_type="ro")
        self.remove("t", "thin")
        self.await_erasures()
        self.node.shell("grep -q secret-of-t /dev/vg_n/s")
        with self.held_at("eraser.flushed"):
            self.remove("s", "thin")
            self.until("pgrep -x eraser.flushed")
            self.until("lvs -o data_percent vg_n/pool | grep ' 0.00'")
        self.await_erasures()
        self.node.shell("lvchange -Zn vg_n/pool")
        self.until("lvmd health | grep 'does not zero'")
        self.node.shell("lvchange -Zy vg_n/pool")

    def test_recovery_uses_the_setting_at_the_time_of_the_removal(self) -> None:
        """[P-ERASE-1, P-ERASE-5, P-INTENT-1]"""
        self.node.shell("modprobe -a dm-raid raid1")
        self.addCleanup(self.configure, _CONFIG)
        for name, options in (("cut", ""), ("legs", "--type raid1 -m1")):
            self.configure(_CONFIG)
            self.node.shell(f"lvcreate -q -y -L 8M -n {name} {options} vg_n")
            self.fill(name)
            with self.held_at("worker.ran"):
                self.node.begin("removal", "RemoveLV", name=name)
                self.until("pgrep -x worker.ran")
                self.configure(_CONFIG.replace("erase: zero", "erase: none"))
                self.node.run("pkill -KILL -x worker.ran")
            self.node.end("removal")
            self.await_recovery()
            self.assert_erased(name)

    def test_a_removal_while_a_pv_is_missing(self) -> None:
        """[P-ERASE-5, P-STATE-5]"""
        self.node.shell("lvcreate -q -y -L 8M -n lost vg_n /dev/mapper/pv1")
        self.fill("lost")
        self.node.shell("dmsetup wipe_table pv1")
        self.until("lvmd health | grep 'is incomplete'")
        self.remove("lost", "thick")
        self.node.shell(f"dmsetup load pv1 --table '0 {_PV_SECTORS} linear {_DISK}1 2048' && "
                        "dmsetup resume pv1")
        self.node.run("vgextend --restoremissing vg_n /dev/mapper/pv1; vgck --updatemetadata vg_n")
        self.assert_erased("lost")

    def test_a_removal_while_the_metadata_area_is_full(self) -> None:
        """[P-ERASE-5, P-CREATE-10]"""
        self.make("full")
        self.node.shell("lvcreate -q -y -an -Zn -l 1 -n tags vg_n; n=0; "
                        "for step in '1000 8' '1000 1' '100 1'; do set -- $step; "
                        "while n=$((n + 10)); lvchange -q $(printf -- \"--addtag %0$1d \" "
                        "$(seq $n $((n + $2 - 1)))) vg_n/tags; do :; done; done")
        self.remove("full", "thick")
        self.remove("tags", "thick")
        self.assert_erased("full")

    def test_an_eraser_that_hangs_blocks_neither_changes_nor_a_stop(self) -> None:
        """[P-ERASE-3]"""
        self.make("slow", 16)
        with self.held_at("eraser.flushed"):
            self.remove("slow", "thick")
            self.until("pgrep -x eraser.flushed")
            device = self.node.shell("dmsetup ls | grep -o '^vg_n-e7a5ed00[-0-9a-f]*'")
            self.node.shell(f"udevadm settle; dmsetup suspend --nolockfs {device}")
        self.until("pgrep -r D -x lvmd-eraser")
        self.create("other", "thick")
        self.node.shell("systemctl restart lvmd.service")
        self.until("lvmd health | grep 'is in use'")
        self.remove("other", "thick")
        self.node.shell(f"dmsetup resume {device}")
        self.assert_erased("slow")
