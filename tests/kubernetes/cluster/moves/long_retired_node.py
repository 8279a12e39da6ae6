"""A node is emptied and deleted. The ids in brackets are rules of docs/internals/csi.md."""

from tests.kubernetes.cluster.support.moves_case import MovesCase
from tests.kubernetes.support.online_snapshots import CLASS as STORED
from tools.testbed.cluster import objects
from tools.testbed.cluster.installation import THIN
from tools.testbed.cluster.moves import MOVES, Move


class RetiredNode(MovesCase):
    def test_a_backup_outlives_its_retired_node(self) -> None:
        """[C-NODE-2]"""
        claim = self.raw_claim(THIN, 8, 1)
        expected = self.digest(self.first, claim.handle())
        self.create(objects.snapshot(self.name, claim.name, STORED))
        self.wait_for_snapshot(self.name)
        self.kubectl("cordon", self.first.name)
        self.assertIn("1 backup(s)", self.follow(f"lvmctl retire-node {self.first.name} --yes"))
        [found] = (self.fixture.plane.read(MOVES) or {})["items"]
        move = Move(self.fixture.plane, found["metadata"]["name"])
        move.wait("Done")
        self.first.power_off()
        self.kubectl("delete", "node", self.first.name)
        move.delete()
        self.mode = "Block"
        restored = self.make_claim(THIN, "8Mi", "-restored", objects.of_snapshot(self.name))
        self.kubectl("annotate", "pvc", restored.name, f"volume.kubernetes.io/selected-node={self.second.name}")
        self.wait_until_bound(restored)
        self.kubectl("wait", str(restored.object), "--for=condition=RestoreReady", "--timeout=300s")
        self.assertEqual(self.digest(self.second, restored.handle()), expected)
        backups = self.fixture.store.log.parent / "repositories/default" / claim.name / "snapshots"
        self.assertEqual(len(list(backups.iterdir())), 1)
        self.kubectl("delete", "volumesnapshot", self.name, "--timeout=300s")
        self.eventually("the backup is deleted", lambda: not list(backups.iterdir()), str)
