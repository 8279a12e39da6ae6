"""A VolumeSnapshotClass that names a storage outside the namespace of the reconcilers' role."""

import json

from tests.kubernetes.api.support.online_case import SnapshotCase
from tests.kubernetes.support.online_snapshots import CLASS, NAMESPACE


class StorageNamespace(SnapshotCase):
    def test_the_snapshot_names_the_right_one_and_can_be_deleted(self) -> None:
        """[R-ONLINE-1]"""
        self.fixture.plane.kubectl(
            "patch", "volumesnapshotclass", CLASS, "--type=merge", "--patch",
            json.dumps({"parameters": {"topolvm.io/snapshotStorageNamespace": "default"}}))
        snapshot, _ = self.snapshot(self.origin("of friday"))
        self.wait_for(snapshot, "the remedy",
                      lambda found: f"must be in the namespace {NAMESPACE}" in str(found.get("status")))
        snapshot.delete()
        self.wait_until_gone(snapshot)
