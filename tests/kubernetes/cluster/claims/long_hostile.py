"""Raw block claims with hostile images, under kubelet. The ids in brackets are rules of
docs/internals/protocol.md."""

from tests.kubernetes.cluster.support.claim_case import MIB, ClaimCase
from tests.kubernetes.cluster.support.two_nodes_fixture import OneNodeFixture
from tests.kubernetes.support.online_snapshots import CLASS as STORED
from tests.node.support.tenant_node import BOOT_DISK, IMAGES, host_state, make_images
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.fixtures import kept
from tools.testbed.cluster.installation import THIN

_NAMES = ("lvm_same_name", "ext4_boot")


class Hostile(ClaimCase):
    mode = "Block"
    limit_seconds = 600.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(OneNodeFixture)

    def test_hostile_images(self) -> None:
        """[P-STATE-10, P-STATE-12]"""
        node = self.fixture.node
        node.shell(BOOT_DISK)
        make_images(node, VOLUME_GROUP, *_NAMES)
        neighbour = self.make_claim(THIN, "16Mi", "-neighbour")
        self.use(neighbour.name, [neighbour])
        node.shell(f"dd if=/dev/urandom of={_device(neighbour)} bs=1M count=16 conv=fsync")
        checksum = f"dd if={_device(neighbour)} bs=1M iflag=direct status=none | md5sum"
        before = host_state(node), node.shell(checksum)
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
        for number, claim in enumerate(claims):
            self.create(objects.snapshot(f"{claim.name}-stored", claim.name, STORED))
            self.wait_for_snapshot(f"{claim.name}-stored")
            copies.append(self.make_claim(THIN, "32Mi", f"-{number}-from-backup",
                                          objects.of_snapshot(f"{claim.name}-stored")))
        # kubelet attaches these loop devices to volumes that have the images already.
        self.use(f"{self.name}-copies", copies)
        self.assertEqual((host_state(node), node.shell(checksum)), before)

        node.shell("sync")
        self.fixture.cut_power()
        loops = "losetup -nO BACK-FILE"
        self.eventually("kubelet has attached each volume again",
                        lambda: node.shell(loops).count("/volumeDevices/") == 1 + len(claims) + len(copies),
                        lambda: node.shell(loops))
        for name, claim in zip(_NAMES * 3, copies):
            node.shell(f"cmp -n 4M {IMAGES}/{name} {_device(claim)}")
        self.use(f"{self.name}-new", [self.make_claim(THIN, "16Mi", "-new")])
        self.assertEqual((host_state(node), node.shell(checksum)), before)

        for pod in (self.name, f"{self.name}-copies"):
            self.delete_pod(pod)
        for claim in (*copies, *claims):
            claim.delete()
            self.wait_until_removed(claim)
        self.assertEqual((host_state(node), node.shell(checksum)), before)

    def use(self, pod: str, claims: list[Claim]) -> None:
        devices = {f"/dev/claim{number}": claim.name for number, claim in enumerate(claims)}
        manifest = objects.pod(pod, "sleep infinity", devices, self.mode)
        manifest["spec"]["restartPolicy"] = "Always"
        self.run_pod(manifest)


def _device(claim: Claim) -> str:
    return f"/dev/{VOLUME_GROUP}/{claim.handle()}"
