"""Snapshots of a claim, and claims that begin with their content or with that of another claim. The
ids in brackets are rules of docs/internals/csi.md, docs/internals/protocol.md (P-) and
docs/internals/reconciler.md (R-)."""

import json

from tests.kubernetes.cluster.support.claim_case import ClaimCase
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.installation import THIN_XFS
from tools.testbed.cluster.objects import PATH

# The smallest size for which mkfs.xfs makes a file system is 300 MiB.
_SIZE = "320Mi"


class Snapshots(ClaimCase):
    def test_claims_from_a_snapshot_and_from_a_claim(self) -> None:
        """All three xfs, which have the same UUID, are mounted at the same time. Then the source
        is reverted. [C-OBJ-5, C-SNAP-1, C-SNAP-3, C-PLACE-4, P-CSI-31, P-MOUNT-6, R-REVERT-1]"""
        source = self.make_claim(THIN_XFS, _SIZE)
        self.start_pod(f"echo before >{PATH}/file && sync && sleep infinity")
        self.eventually("the pod has written",
                        lambda: self.in_pod(f"cat {PATH}/file || true") == "before",
                        lambda: self.in_pod(f"ls -la {PATH}"))
        self.create(objects.snapshot(self.name, source.name))
        content = self.wait_for_snapshot(self.name)
        handle = content["status"]["snapshotHandle"]
        self.in_pod(f"echo after >{PATH}/file && sync")

        restored = self.make_claim(THIN_XFS, _SIZE, "-restored", objects.of_snapshot(self.name))
        clone = self.make_claim(THIN_XFS, _SIZE, "-clone", objects.of_claim(source.name))
        reader = f"{self.name}-reader"
        self.run_pod(objects.pod(reader, "sleep infinity",
                                 {"/restored": restored.name, "/clone": clone.name}))
        self.assertEqual(self.in_pod("cat /restored/file /clone/file", reader).split(),
                         ["before", "after"])
        self.in_pod("echo own >/restored/file && echo own >/clone/file && sync", reader)
        self.assertEqual(self.in_pod(f"cat {PATH}/file"), "after")

        self.check_revert(source)

        self.fixture.plane.kubectl("delete", "volumesnapshot", self.name, "--timeout=300s")
        name = content["metadata"]["name"]
        self.eventually("the snapshot's content is gone",
                        lambda: self.snapshot_content(name) is None,
                        lambda: json.dumps(self.snapshot_content(name), indent=2))
        self.assertNotIn(handle, self.fixture.node.shell(
            f"lvs --noheadings --options=lv_name {VOLUME_GROUP}"))
        self.assertEqual(self.in_pod("cat /restored/file", reader), "own")

    def check_revert(self, claim: Claim) -> None:
        """A request is refused while the pod runs, and stays so. A new one reverts the claim."""
        before = claim.read()["status"], claim.handle()
        self.assertEqual(self.revert(claim, self.name), ("False", "VolumeInUse"))
        self.delete_pod()
        self.eventually("the volume is unstaged",
                        lambda: claim.logical_volume()["status"]["csiStatus"] == "Created",
                        self.shown(claim))
        self.assertEqual(self.fixture.node.shell(
            f"unshare --mount sh -c 'mount -o ro,nouuid /dev/{VOLUME_GROUP}/{claim.handle()} /mnt "
            "&& cat /mnt/file && umount /mnt'"), "after")
        self.assertEqual(self.revert(claim, self.name), ("True", "RevertSucceeded"))
        self.start_pod("sleep infinity")
        self.assertEqual(self.in_pod(f"cat {PATH}/file"), "before")
        self.assertEqual((claim.read()["status"], claim.handle()), before)
