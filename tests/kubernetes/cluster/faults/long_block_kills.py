"""As test_kills.py, for a raw block volume. The ids in brackets are rules of
docs/internals/protocol.md."""

from tests.kubernetes.cluster.support.kill_case import KillCase
from tools.testbed.cluster import objects
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.installation import THIN
from tools.testbed.cluster.objects import DEVICE

_MOUNT = ("mounter.folder", "mounter.mounted")


class RawBlock(KillCase):
    mode = "Block"

    def test_a_device_is_published_once_and_unpublished(self) -> None:
        """[P-CSI-39, P-CSI-41]"""
        for place in _MOUNT:
            with self.subTest(place):
                claim = self.make_claim(THIN, suffix=f"-{place.replace('.', '-')}")
                self.stop_at(place)
                self.create(objects.pod(claim.name, "sleep infinity", {DEVICE: claim.name},
                                        self.mode))
                self.kill_in_call("NodePublishVolume")
                self.wait_for_pod(claim.name)
                handle = claim.handle()
                device = self.device_of(f"/dev/{VOLUME_GROUP}/{handle}")
                # lvmd's, and kubelet's own of it.
                self.assertEqual(len(self.host_mounts(device)), 2)
                self.stop_at("mounter.gone")
                self.fixture.plane.kubectl("delete", "pod", claim.name, "--wait=false")
                self.kill_in_call("NodeUnpublishVolume")
                self.fixture.plane.kubectl("wait", "--for=delete", f"pod/{claim.name}",
                                         "--timeout=90s")
                claim.delete()
                self.assert_removed(claim, handle)
