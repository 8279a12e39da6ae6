"""Raw block claims with hostile images, under kubelet. The ids in brackets are rules of
docs/protocol.md."""

from __future__ import annotations

from tests.system.tenant_node import BOOT_DISK, IMAGES, host_state, make_images

from . import objects
from .claim import Claim
from .claim_case import MIB, ClaimCase
from .installation import THIN
from .stage import VOLUME_GROUP

_NAMES = ("lvm_same_name", "ext4_boot", "ext4_panic")


class Hostile(ClaimCase):
    mode = "Block"

    def test_hostile_images(self) -> None:
        """[P-STATE-10, P-STATE-12]"""
        node = self.stage.node
        node.shell(BOOT_DISK)
        make_images(node, VOLUME_GROUP, *_NAMES)
        before = host_state(node)
        claims = [self.make_claim(THIN, "16Mi", f"-{number}") for number in range(len(_NAMES))]
        self.use(self.name, claims)
        for name, claim in zip(_NAMES, claims):
            node.shell(f"dd if={IMAGES}/{name} of={_device(claim)} bs=1M conv=fsync")
            claim.request("32Mi")
        sizes = f"blockdev --getsize64 {' '.join(map(_device, claims))}"
        self.eventually("the volumes are expanded",
                        lambda: set(node.shell(sizes).split()) == {str(32 * MIB)},
                        lambda: node.shell(sizes))

        copies = []
        for number, claim in enumerate(claims):
            self.create(objects.snapshot(claim.name, claim.name))
            self.wait_for_snapshot(claim.name)
            copies.append(self.make_claim(THIN, "32Mi", f"-{number}-restored",
                                          objects.of_snapshot(claim.name)))
        copies += [self.make_claim(THIN, "32Mi", f"-{number}-clone", objects.of_claim(claim.name))
                   for number, claim in enumerate(claims)]
        # kubelet attaches these loop devices to volumes that have the images already.
        self.use(f"{self.name}-copies", copies)
        for name, claim in zip(_NAMES * 2, copies):
            node.shell(f"cmp -n 4M {IMAGES}/{name} {_device(claim)}")
        self.assertEqual(node.shell("losetup -nO BACK-FILE").count("/volumeDevices/"), 9)

        node.shell("systemctl restart lvmd.service")
        self.use(f"{self.name}-neighbour", [self.make_claim(THIN, "16Mi", "-neighbour")])
        self.assertEqual(host_state(node), before)

    def use(self, pod: str, claims: list[Claim]) -> None:
        devices = {f"/dev/claim{number}": claim.name for number, claim in enumerate(claims)}
        self.run_pod(objects.pod(pod, "sleep infinity", devices, self.mode))


def _device(claim: Claim) -> str:
    return f"/dev/{VOLUME_GROUP}/{claim.handle()}"
