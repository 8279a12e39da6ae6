"""The worker is killed at each step with which LVM activates a new volume of each layout."""

import itertools

from tests.node.support.recovery_case import MIB, WORKER, RecoveryCase


class KilledActivations(RecoveryCase):
    def kill_at_each_step(self, device_class: str, layout: str, before: str = "true") -> None:
        """LVM operates on udev's semaphore before each device that it resumes or removes."""
        for step in itertools.count(1):
            self.node.shell(before)
            worker = self.node.shell(f"echo {WORKER}")
            self.node.shell("systemd-run -q --collect --unit=killer strace -o /dev/null "
                            f"-e inject=semtimedop:signal=KILL:when={step} -p {worker}")
            self.until(f"grep -q 'TracerPid:.[1-9]' /proc/{worker}/status")
            answer = self.node.call("CreateLV", name="new", device_class=device_class,
                                    lvcreate_option_class=layout, size_bytes=8 * MIB)
            print(f"step {step}: {answer.code}", flush=True)
            self.node.run("systemctl stop killer")
            # A restart of the unit resets the delay between the restarts of a worker.
            self.node.shell("systemctl reset-failed; systemctl restart lvmd.service")
            self.await_recovery()
            self.create("new", device_class, lvcreate_option_class=layout)
            self.assertIn(layout or "thin", self.node.shell("lvs -o segtype vg_n/new"))
            self.remove("new", device_class)
            self.assertEqual(self.devices_of("new"), "")
            self.assertNotIn("new", self.node.shell("lvs -a -o name vg_n"))
            if answer.ok:
                self.assertGreater(step, 3)
                return
            self.assertEqual(answer.code, "UNAVAILABLE", answer)

    def test_the_first_volume_of_a_pool(self) -> None:
        """[P-INTENT-8]"""
        self.kill_at_each_step("thin", "", "lvremove -f vg_n/pool && lvcreate -y -T -L 128M vg_n/pool")

    def test_a_volume_of_an_inactive_pool(self) -> None:
        """[P-INTENT-8]"""
        self.kill_at_each_step("thin", "", "lvchange -an vg_n/pool")

    def test_a_raid_volume(self) -> None:
        """[P-INTENT-6, P-INTENT-8]"""
        self.kill_at_each_step("thick", "raid")

    def test_a_mirror(self) -> None:
        """[P-INTENT-6, P-INTENT-8]"""
        self.kill_at_each_step("thick", "mirror")

    def test_a_cached_volume(self) -> None:
        """[P-INTENT-6, P-INTENT-8]"""
        self.kill_at_each_step("thick", "writecache",
                               "lvs vg_n/fast || lvcreate -y -an -Zn -L 32M -n fast vg_n")
