"""How much the token of a node may write into objects that csi-controller and other nodes read.
The ids in brackets are rules of docs/internals/reconciler.md."""

from typing import Any

from tests.kubernetes.api.support.cluster import ClusterCase
from tools.testbed.cluster.daemon_pod import DaemonPod
from tools.testbed.cluster.logical_volume import GROUP, LEGACY_GROUP

NODE = "write-limits"
NODE_PATH = f"/api/v1/nodes/{NODE}"
TIME = "2026-01-31T12:00:00Z"
LONG_TIME = f"2026-01-31T12:00:00.{'0' * 256}Z"
OWN_TYPES = ("Ready", "Resized", "BackupReady", "RestoreReady", "LVMSnapshotCleaned",
             "SnapshotDeleteEnsured", "Reverted")
LIMITS = {
    "snapshot.repository": 4096,
    **dict.fromkeys(("message", "csiFailure.message", "snapshot.message",
                     "snapshot.error.message"), 1024),
    **dict.fromkeys(("currentSize", "csiFailure.call", "csiFailure.reason", "snapshot.duration",
                     "snapshot.snapshotID", "snapshot.backupID", "snapshot.version",
                     "snapshot.retryRequestedAt", "snapshot.error.code", "snapshot.error.reason",
                     "snapshot.storage.namespace", "snapshot.storage.name"), 256),
}


def condition(kind: str, **fields: str) -> dict[str, str]:
    return {"type": kind, "status": "False", "reason": "Failed", "message": "",
            "lastTransitionTime": TIME, **fields}


def entry(version: str, manager: str, fields: dict[str, Any]) -> dict[str, Any]:
    """An entry of managedFields."""
    return {"manager": manager, "operation": "Apply", "apiVersion": version,
            "fieldsType": "FieldsV1", "fieldsV1": fields}


class WriteLimits(ClusterCase):
    token: str
    admin: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.token = DaemonPod(cls.plane, NODE).token()
        cls.admin = cls.plane.admin_token.read_text()

    def own(self, group: str = GROUP) -> str:
        """The path of a new object of the node."""
        volume = self.volume(group=group)
        volume.create({"nodeName": NODE, "size": "1Gi"})
        return f"/apis/{group}/v1/logicalvolumes/{volume.name}"

    def write(self, path: str, field: str, value: Any, code: int = 200, token: str = "") -> None:
        """Patches one field and expects the code. A refusal must name the field."""
        for name in reversed(field.split(".")):
            value = {name: value}
        path += "/status" if "status" in value else ""
        path += f"?fieldManager={'other' if token else 'lvmd-reconciler'}"
        answer = self.plane.call("PATCH", path, token or self.token, value)
        self.assertEqual(answer.status, code, f"{field}: {answer.message}")
        if code != 200:
            self.assertIn(field, answer.message)

    def test_status(self) -> None:
        """[R-RIGHT-7]"""
        for group in (GROUP, LEGACY_GROUP):
            path = self.own(group)
            for field, limit in LIMITS.items():
                self.write(path, f"status.{field}", "1" * limit)
                self.write(path, f"status.{field}", "1" * (limit + 1), 403)
            self.write(path, "status.message", "é" * 513, 403)
            self.write(path, "status.message", "x" * 1_400_000, 403)
            self.write(path, "status.snapshot.startTime", LONG_TIME, 403)
            # With these, the object has every field that the reconciler writes.
            self.write(path, "status", {
                "volumeID": self.plane.read(path)["metadata"]["uid"], "code": 9,
                "observedGeneration": 1, "csiStatus": "Failed", "csiPublications": 1,
                "conditions": [condition(kind, message="x" * 1024) for kind in OWN_TYPES],
                "snapshot": {
                    "operation": "Backup", "phase": "Failed", "attempts": 1, "startTime": TIME,
                    "completionTime": TIME, "error": {"transient": True},
                    "progress": {"totalBytes": 2**62, "bytesDone": 2**62, "percentage": 100}}})

    def test_conditions(self) -> None:
        """[R-RIGHT-7]"""
        path = self.own()
        for wrong in (condition("Other"), condition("Ready", message="x" * 1025),
                      condition("Ready", reason="x" * 257),
                      condition("Ready", lastTransitionTime=LONG_TIME)):
            self.write(path, "status.conditions", [wrong], 403)

    def test_annotations(self) -> None:
        """[R-RIGHT-7]"""
        path = self.own()
        for key in ("lvmd.io/device-class", "lvmd.io/restore-from"):
            self.write(path, "metadata.annotations", {key: "x" * 256})
            self.write(path, "metadata.annotations", {key: "x" * 257}, 403)
        self.addCleanup(self.write, NODE_PATH, "metadata.annotations", None, token=self.admin)
        self.write(NODE_PATH, "metadata.annotations", {f"capacity.{GROUP}/a": "1" * 21}, 403)
        self.write(NODE_PATH, "metadata.annotations",
                   {f"capacity.{LEGACY_GROUP}/{number:063}": "1" * 20 for number in range(512)})
        self.write(NODE_PATH, "metadata.annotations", {f"capacity.{GROUP}/a": "1"}, 403)

    def test_managed_fields(self) -> None:
        """[R-RIGHT-8]"""
        field = "metadata.managedFields"
        self.addCleanup(self.write, NODE_PATH, field, [{}], token=self.admin)
        for path, version, limit in ((self.own(), f"{GROUP}/v1", 4096), (NODE_PATH, "v1", 65536)):
            for fields in ({f"f:{number}": {} for number in range(20000)},
                           {"f:a": {"f:b": {"f:c": {"f:" + "x" * limit: {}}}}}):
                self.write(path, field, [entry(version, "a", fields)], 403)
            entries = [entry(version, name, {"f:" + "x" * (limit - 300): {}}) for name in "abcd"]
            self.write(path, field, entries[:3])
            self.write(path, field, entries, 403)

    def test_large_values_of_others_block_nothing(self) -> None:
        """[R-RIGHT-7, R-RIGHT-8]"""
        path, large = self.own(), "x" * 200_000
        conditions = [condition("Ready", message=large),
                      *(condition(f"Other{number}") for number in range(100))]
        self.write(path, "metadata", {
            "annotations": {"lvmd.io/restore-from": large},
            "managedFields": [entry(f"{GROUP}/v1", "a", {f"f:{large}": {}})]}, token=self.admin)
        self.write(path, "status", {"message": large, "snapshot": {"message": large},
                                    "conditions": conditions}, token=self.admin)
        self.write(path, "metadata.annotations", {"lvmd.io/device-class": "ssd"})
        self.write(path, "status", {"code": 9, "snapshot": {"attempts": 2},
                                    "conditions": [*conditions, condition("Resized")]})
        self.write(path, "status.message", large[1:], 403)
        self.write(path, "status.message", "short")
