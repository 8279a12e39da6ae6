"""OK means that the kernel agrees, and recovery undoes what LVM has left halfway. The ids in
brackets are rules of docs/internals/protocol.md."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.node.support.recovery_case import MIB, WORKER, RecoveryCase

# LVM changes the metadata, leaves device-mapper alone, and succeeds.
_WITHOUT_KERNEL = "global { activation = 0 }"
# It keeps the pool's metadata open, as thin_check does, until the case removes the file.
_SLOW_CHECK = """\
#!/bin/bash
if [[ -b ${!#} ]] && mv /run/case/armed /run/case/checking 2>/dev/null; then
  exec 3<"${!#}"
  while [[ -e /run/case/checking ]]; do sleep 0.1; done
  exit
fi
exec /usr/sbin/thin_check "$@"
"""
# The dynamic linker no longer finds the program's function, so libraries call the C library's.
_HIDE_SYMBOL = """\
import sys
program, symbol = sys.argv[1], sys.argv[2].encode()
content = open(program + ".kept", "rb").read()
open(program, "wb").write(content.replace(symbol + b"\\0", symbol.upper() + b"\\0", 1))
"""


@pytest.mark.long
class Recovery(RecoveryCase):
    @contextmanager
    def lvm_settings(self, text: str) -> Iterator[None]:
        self.node.write("/etc/lvm/lvmlocal.conf", text)
        try:
            yield
        finally:
            self.node.write("/etc/lvm/lvmlocal.conf", "")

    @contextmanager
    def slow_thin_check(self) -> Iterator[None]:
        self.node.write("/usr/local/bin/slow-check", _SLOW_CHECK)
        self.node.shell("chmod +x /usr/local/bin/slow-check; touch /run/case/armed")
        self.addCleanup(self.node.shell, "rm -f /run/case/armed /run/case/checking")
        with self.lvm_settings('global { thin_check_executable = "/usr/local/bin/slow-check" }'):
            yield

    def size_in_kernel(self, name: str) -> int:
        return int(self.node.shell(f"blockdev --getsize64 /dev/vg_n/{name}"))

    def test_an_expansion_that_the_kernel_did_not_follow(self) -> None:
        """[P-INTENT-7, P-INTENT-2]"""
        request = {"name": "short", "device_class": "thick", "size_bytes": 16 * MIB}
        self.create("short", "thick")
        self.create("other", "thick")
        self.node.shell("lvchange -an vg_n/other")
        with self.lvm_settings(_WITHOUT_KERNEL):
            answer = self.node.call("ResizeLV", **request)
            self.assertEqual(answer.code, "INTERNAL", answer)
            self.assertIn(f"{8 * MIB} bytes in the kernel", answer.message)
            self.assertRegex(self.node.shell("lvmd health"), "vg_n: SERVING.*vg_n/short")
            self.node.shell("systemctl restart lvmd.service")
            self.until("lvmd health | grep -q vg_n/short")
            self.assertEqual(self.node.call("ResizeLV", **request).code, "UNAVAILABLE")
            # Other volumes work, and what was inactive may stay inactive.
            self.node.must("ResizeLV", **request | {"name": "other"})
        self.await_recovery()
        self.assertEqual(self.size_in_kernel("short"), 16 * MIB)

    def test_a_size_that_only_the_metadata_has_is_loaded_before_the_answer(self) -> None:
        """[P-RESIZE-2]"""
        self.create("stale", "thick")
        self.node.shell("lvextend --driverloaded n -L 16M vg_n/stale")
        self.node.must("ResizeLV", name="stale", device_class="thick", size_bytes=16 * MIB)
        self.assertEqual(self.size_in_kernel("stale"), 16 * MIB)

    def test_a_device_that_is_too_large_is_never_shrunk_but_can_be_removed(self) -> None:
        """[P-INTENT-7, P-INTENT-2]"""
        self.create("large", "thick")
        self.node.shell("lvreduce --driverloaded n -f -L 4M vg_n/large")
        answer = self.node.call("ResizeLV", name="large", device_class="thick", size_bytes=4 * MIB)
        self.assertEqual(answer.code, "UNAVAILABLE", answer)
        self.assertEqual(self.size_in_kernel("large"), 8 * MIB)
        self.remove("large", "thick")
        self.assertNotIn("vg_n/large", self.node.shell("lvmd health"))

    def test_an_activation_that_fails_after_a_boot_shows_in_health(self) -> None:
        """[P-REPAIR-1]: another device has the name of the volume's device."""
        self.create("blocked", "thick")
        self.node.shell("systemctl stop lvmd.service; lvchange -an vg_n/blocked; "
                        "dmsetup create vg_n-blocked --table '0 8 zero'; "
                        "rm -f /run/lvmd/vg_n.activated; systemctl start lvmd.service")
        self.until("lvmd health | grep -q 'cannot activate vg_n/blocked'")
        self.node.shell("dmsetup remove --retry vg_n-blocked; lvchange -ay vg_n/blocked")
        self.until("! lvmd health | grep -q vg_n/blocked")
        self.remove("blocked", "thick")

    def test_the_volumes_of_a_pool_that_fails_its_check_are_activated_later(self) -> None:
        """[P-REPAIR-1]"""
        self.create("unchecked", "thin")
        with self.lvm_settings('global { thin_check_executable = "/bin/false" }'):
            self.node.shell("systemctl stop lvmd.service; lvchange -an vg_n/unchecked vg_n/pool; "
                            "rm -f /run/lvmd/vg_n.activated; systemctl start lvmd.service")
            self.until("lvmd health | grep -q 'cannot activate thin pool vg_n/pool'")
        self.until("test -b /dev/vg_n/unchecked && lvmd health")
        self.remove("unchecked", "thin")

    def test_a_removal_that_the_kernel_did_not_follow(self) -> None:
        """[P-INTENT-7, P-INTENT-2]"""
        request = {"name": "left", "device_class": "thick"}
        self.create("left", "thick", lvcreate_option_class="raid")
        self.addCleanup(self.node.run, "rm -f /run/lvmd.failpoint; dmsetup remove --retry holder")
        with self.lvm_settings(_WITHOUT_KERNEL):
            self.node.write("/run/lvmd.failpoint", "worker.ran\n")
            self.node.begin("remove", "RemoveLV", **request)
            self.until(f"grep -q worker.ran /proc/{WORKER}/comm")
            self.node.shell("dmsetup create holder --table '0 8 linear /dev/vg_n/left 0'; "
                            "rm /run/lvmd.failpoint")
            answer = self.node.end("remove")
        self.assertEqual(answer.code, "INTERNAL", answer)
        self.assertIn("its device still exists", answer.message)
        self.assertRegex(self.node.shell("lvmd health"), "vg_n: SERVING.*vg_n/left")
        self.assertEqual(self.node.call("RemoveLV", **request).code, "UNAVAILABLE")
        self.create("beside", "thin")
        self.remove("beside", "thin")
        self.node.shell("dmsetup remove --retry holder")
        self.await_recovery()
        self.assertEqual(self.devices_of("left"), "")
        self.assertEqual(self.node.call("RemoveLV", **request).code, "NOT_FOUND")

    def test_an_lvremove_that_fails_after_its_commit(self) -> None:
        """[P-INTENT-7]: the pool refuses to delete a volume that another device maps."""
        self.create("busy", "thin")
        self.node.shell('dmsetup create twin --table "$(dmsetup table vg_n-busy)"')
        answer = self.node.call("RemoveLV", name="busy", device_class="thin")
        health = self.node.shell("lvmd health")
        self.node.shell("dmsetup remove --retry twin")
        self.assertIn("not applied the last change of thin pool vg_n/pool", health)
        self.assertEqual(answer.code, "INTERNAL", answer)
        self.assertIn("lvremove", answer.message)
        self.create("busy", "thin")
        self.remove("busy", "thin")

    def test_a_kill_while_the_first_thin_volume_checks_its_pool(self) -> None:
        """[P-INTENT-8]"""
        self.node.shell("lvremove -q -f vg_n/pool && lvcreate -q -y -T -L 128M vg_n/pool")
        with self.slow_thin_check():
            self.node.begin("first", "CreateLV", name="first", device_class="thin",
                            size_bytes=8 * MIB)
            self.until("test -e /run/case/checking")
            self.node.shell("systemctl kill -s KILL lvmd.service")
            self.assertEqual(self.node.end("first").code, "UNAVAILABLE")
        self.await_recovery()
        self.create("first", "thin")
        self.remove("first", "thin")

    def test_a_thin_check_that_outlives_the_activation_after_a_boot(self) -> None:
        """[P-INTENT-8, P-REPAIR-1]: there is no record, and at first the recovery fails."""
        self.create("kept", "thin")
        self.node.shell("systemctl stop lvmd.service; lvchange -an vg_n/kept vg_n/pool; "
                        "rm -f /run/lvmd/vg_n.activated")
        with self.slow_thin_check():
            self.node.shell("systemctl start lvmd.service")
            self.until("test -e /run/case/checking")
            self.node.shell(f"kill -KILL {WORKER}")
        self.until("lvmd health | grep -q 'incomplete activation of vg_n/pool'")
        refused = self.node.call("CreateLV", name="late", device_class="thin", size_bytes=8 * MIB)
        self.assertEqual(refused.code, "UNAVAILABLE", refused)
        self.create("meanwhile", "thick")
        self.node.shell("rm /run/case/checking")
        self.until("test -b /dev/vg_n/kept")
        self.await_recovery()
        self.remove("kept", "thin")

    def test_parts_without_their_volume_are_deactivated_unless_they_are_intended(self) -> None:
        """[P-INTENT-8]"""
        for name in ("half", "examined"):
            self.create(name, "thick", lvcreate_option_class="raid")
        self.node.shell("set -e; lvchange -an vg_n/examined; lvchange -y -ay vg_n/examined_rimage_0; "
                        "dmsetup remove --retry vg_n-half; systemctl restart lvmd.service")
        self.until("! dmsetup ls | grep -q vg_n-half")
        self.node.shell("lvchange -ay vg_n/half")
        self.remove("half", "thick")
        self.assertIn("examined_rimage_0", self.devices_of("examined"))

    def test_overrides_that_the_libraries_bypass(self) -> None:
        """[P-CREATE-9]"""
        journal = "journalctl --sync; journalctl -o cat -u lvmd.service"
        self.node.shell("systemctl restart lvmd.service")
        self.create("quick", "thick")
        self.assertNotIn("has no effect", self.node.shell(journal))
        self.node.write("/run/case/hide.py", _HIDE_SYMBOL)
        self.addCleanup(self.node.shell, "systemctl restart lvmd.service")
        for process, symbol in (("worker", "ioctl"), ("server", "recvmsg")):
            path = f"/usr/libexec/lvmd/lvmd-{process}"
            self.node.shell(f"mv {path} {path}.kept && python3 /run/case/hide.py {path} {symbol} && "
                            f"chmod +x {path}")
            self.addCleanup(self.node.shell, f"mv {path}.kept {path}")
        self.node.shell("systemctl restart lvmd.service")
        self.create("ordinary", "thick")
        self.assertIn("-W y -Z y", self.node.shell("grep description /etc/lvm/backup/vg_n"))
        logged = self.node.shell(journal)
        self.assertIn("ioctl() has no effect", logged)
        self.assertIn("recvmsg() has no effect", logged)
