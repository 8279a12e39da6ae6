"""A stored snapshot that is deleted while volumes need it. The ids in brackets are rules of
docs/internals/reconciler.md."""

import pytest

from tests.kubernetes.api.support.online_case import SnapshotCase, snapshot_of
from tests.kubernetes.support.online_snapshots import CLASS


@pytest.mark.long
class DeletedSnapshots(SnapshotCase):
    def test_restores_outlive_class_and_snapshot(self) -> None:
        """[R-ONLINE-2, R-ONLINE-15, R-ONLINE-16]"""
        snapshot, _ = self.snapshot(self.origin("of friday"))
        self.wait_for_condition(snapshot, "LVMSnapshotCleaned", "True")
        self.fixture.plane.kubectl("delete", "volumesnapshotclass", CLASS)
        copy, copy_uid = self.copy(snapshot)
        self.wait_for_phase(copy, "Pending")
        elsewhere = self.named(f"{copy.name}-elsewhere")
        elsewhere.create(self.spec("64Mi", "thin", nodeName="elsewhere", source=snapshot.name,
                                   accessType="rw"))

        snapshot.delete()
        self.wait_for_phase(copy, "Succeeded")
        self.assertEqual(self.words_on(copy_uid), "of friday")
        # A change of the object ends its backoff.
        snapshot.annotate("example.com/change", "1")
        kept = self.wait_for(snapshot, "waits for the other node",
                             lambda found: elsewhere.name in str(found["status"]["conditions"]))
        self.assertEqual(snapshot_of(kept)["operation"], "Backup")
        elsewhere.delete()
        self.wait_until_gone(snapshot)
