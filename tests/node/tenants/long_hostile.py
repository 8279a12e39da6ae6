"""Hostile images go through the life of a raw block volume, and the host stays as it is. The ids in
brackets are rules of docs/internals/protocol.md."""

import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from tests.node.support.tenant_node import IMAGES, NAMES, TenantNode, host_state, make_images
from tests.node.support.transfer_node import MIB, local, new_id
from tools.testbed.grpc_call import Answer
from tools.testbed.node import machine
from tools.testbed.vm.machine import CommandFailed

_PACKAGES = ("fdisk",)
_UNPACK = """
set -eo pipefail
for package in /mnt/*.deb; do
  dpkg-deb --fsys-tarfile $package | tar -C / --keep-directory-symlink --skip-old-files -xf -
done
udevadm control --reload
"""
# The host probes every image, but the later phases only copy bytes, whatever they mean. So these
# phases get the images on which a host would act at once: md starts an array, LVM finds a namesake,
# and a mount panics.
_COPIED = ("md_0_90", "md_1_0", "md_1_1", "md_1_2", "lvm_same_name", "ext4_panic")
_REPOSITORY = local("hostile")


@dataclass
class Tenant:
    image: str
    volume: str = field(default_factory=new_id)
    snapshot: str = field(default_factory=new_id)
    clone: str = field(default_factory=new_id)
    restored: str = field(default_factory=new_id)
    loop: str = ""
    size: int = 0
    """Of the image. The volume is expanded by 4 MiB."""


class Hostile(unittest.TestCase):
    def setUp(self) -> None:
        share = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["apt-get", "-qq", "download", *_PACKAGES], cwd=share, check=True)
        self.node = TenantNode(self.enterContext(machine(share)))
        self.node.shell(_UNPACK)
        make_images(self.node, "vg_a", *NAMES)
        self.tenants = [Tenant(name) for name in NAMES]
        self.neighbour = new_id()
        self.node.make(self.neighbour, 4)
        self.node.shell(f"dd if=/dev/urandom of=/dev/vg_a/{self.neighbour} bs=1M count=4 conv=fsync")
        self.before = self.state()
        self.failures: list[str] = []

    def test_the_life_of_each_image(self) -> None:
        """[P-STATE-10, P-STATE-12]"""
        self.assertGreaterEqual(len(NAMES), 30)
        self.assertLess(set(_COPIED), set(NAMES))
        self.phase(self.write)
        self.phase(self.publish)
        self.phase(self.expand_and_copy, _COPIED)
        self.node.shell("sync")
        self.node.machine.cut_power()
        self.node.shell("systemctl start lvmd.service")
        self.node.await_health("vg_a: SERVING")
        self.phase(self.publish)
        self.node.restart()
        self.phase(self.back_up, _COPIED)
        self.phase(self.restore, _COPIED)
        self.phase(self.compare, _COPIED)
        self.phase(self.delete)
        self.assertFalse(self.failures, "\n".join(self.failures))

    def state(self) -> set[str]:
        volume = f"/dev/vg_a/{self.neighbour}"
        return host_state(self.node) | {
            self.node.shell(f"until test -b {volume}; do sleep 1; done; "
                            f"dd if={volume} bs=1M iflag=direct status=none | md5sum"),
            "vg_absent: " + self.node.call("GetFreeBytes", device_class="absent").code}

    def phase(self, step: Callable[[Tenant], Answer | None], images: tuple[str, ...] = NAMES) -> None:
        """Runs the step for each image, and compares the host afterwards. An image that fails
        skips the later phases. A step may return a transfer, which runs beside the next one."""
        running: list[tuple[Tenant, Answer]] = []
        for number, tenant in enumerate([each for each in self.tenants if each.image in images]):
            print(f"{time.strftime('%X')} {step.__name__} {tenant.image}", flush=True)
            if started := self.attempt(step, tenant):
                running.append((tenant, started))
            # The first backup creates the repository.
            while len(running) > min(number, 1):
                self.attempt(self.finish, *running.pop(0))
        for transfer in running:
            self.attempt(self.finish, *transfer)
        if changed := self.state() ^ self.before:
            self.report(f"after {step.__name__}, the host differs in {sorted(changed)}")

    def attempt(self, step: Callable[..., Answer | None], tenant: Tenant,
                *more: Answer) -> Answer | None:
        try:
            return step(tenant, *more)
        except (AssertionError, CommandFailed) as error:
            self.tenants.remove(tenant)
            self.report(f"{step.__name__} {tenant.image}: {error}")
            return None

    def report(self, failure: str) -> None:
        print(f"FAILED: {failure}", flush=True)
        self.failures.append(failure)

    def write(self, tenant: Tenant) -> None:
        self.node.claim(tenant.image, "thin", tenant.volume)
        tenant.size = int(self.node.shell(f"stat -c %s {IMAGES}/{tenant.image}"))

    def publish(self, tenant: Tenant) -> None:
        # After a boot the volume may not be active yet.
        self.node.shell(f"until test -b /dev/vg_a/{tenant.volume}; do sleep 1; done")
        tenant.loop = self.node.publish(tenant.volume)
        self.assertNotRegex(
            self.node.shell(f"udevadm settle; udevadm info {tenant.loop} /dev/vg_a/{tenant.volume}"),
            "ID_FS_|ID_PART_")

    def expand_and_copy(self, tenant: Tenant) -> None:
        self.node.expand(tenant.volume, "thin", tenant.size + 4 * MIB)
        self.node.snapshot(tenant.volume, tenant.snapshot)
        self.node.must("CreateLVSnapshot", name=tenant.clone, device_class="thin",
                       source_volume=tenant.volume, access_type="rw")

    def back_up(self, tenant: Tenant) -> Answer:
        return self.node.start("StartBackup", _REPOSITORY, tenant.snapshot, name=tenant.snapshot,
                               device_class="thin")

    def restore(self, tenant: Tenant) -> Answer:
        self.node.make(tenant.restored, tenant.size // MIB + 4)
        return self.node.start("StartRestore", _REPOSITORY, name=tenant.restored,
                               device_class="thin", backup_id=tenant.snapshot)

    def finish(self, _: Tenant, started: Answer) -> None:
        self.assertEqual(self.node.succeed(started)["mode"], "MODE_BLOCKS")

    def compare(self, tenant: Tenant) -> None:
        image = f"{IMAGES}/{tenant.image}"
        self.node.shell(f"truncate -s +4M {image}" + "".join(
            f" && cmp {image} /dev/vg_a/{name}"
            for name in (tenant.volume, tenant.clone, tenant.restored)))

    def delete(self, tenant: Tenant) -> None:
        self.node.unpublish(tenant.volume, tenant.loop)
        copies = (tenant.restored, tenant.clone, tenant.snapshot) if tenant.image in _COPIED else ()
        for name in (*copies, tenant.volume):
            self.node.must("RemoveLV", name=name, device_class="thin")
