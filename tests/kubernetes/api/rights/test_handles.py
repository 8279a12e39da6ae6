"""csi-controller against a node that reports the handle of another node's volume. The admission
policy refuses that (test_reconciler_rights.py), so the cases write as the administrator. The ids in brackets
are rules of docs/internals/csi.md."""

import json
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from tests.kubernetes.api.support.cluster import ClusterCase
from tests.kubernetes.support.fixture_case import LIMIT_SECONDS
from tests.kubernetes.support.online_snapshots import OnlineSnapshots
from tools.testbed import paths
from tools.testbed.cluster import csi_controller
from tools.testbed.cluster.fixtures import say
from tools.testbed.cluster.logical_volume import GROUP, LogicalVolume
from tools.testbed.go.build import build


class Handles(ClusterCase):
    def start_controller(self) -> None:
        """Returns once csi-controller knows all objects that exist now."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.socket = folder / "csi.sock"
        self.grpcurl = build("grpcurl", paths.CACHE / "go", say)
        kubeconfig = csi_controller.write_kubeconfig(
            self.plane, csi_controller.install(self.plane), folder / "kubeconfig")
        process = subprocess.Popen(
            [paths.INSTALL_TREE / "usr/bin/csi-controller", f"--csi-socket={self.socket}",
             f"--kubeconfig={kubeconfig}"], stdin=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        deadline = time.monotonic() + LIMIT_SECONDS
        said = "no socket"
        while not self.socket.exists() or "entries" not in (said := self.call("ListVolumes")):
            self.assertLess(time.monotonic(), deadline, said)
            time.sleep(0.1)

    def call(self, method: str, **request: Any) -> str:
        """The response, or the error."""
        return subprocess.run(
            [self.grpcurl, "-plaintext", "-import-path", paths.ROOT / "protos", "-proto",
             "csi.proto", "-d", json.dumps(request), f"unix://{self.socket}",
             f"csi.v1.Controller/{method}"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, check=False, timeout=LIMIT_SECONDS).stdout

    def answered(self, node: str, handle: str = "") -> tuple[LogicalVolume, str]:
        """An object of that node, and its status.volumeID: `handle`, or else its UID."""
        volume = self.volume(f"-{node}")
        uid = volume.create({"nodeName": node, "size": "1Gi"})
        answer = self.plane.call(
            "PATCH", f"/apis/{GROUP}/v1/logicalvolumes/{volume.name}/status",
            self.plane.admin_token.read_text(), {"status": {"volumeID": handle or uid}})
        self.assertEqual(answer.status, 200, answer.message)
        return volume, handle or uid

    def test_a_forged_handle(self) -> None:
        """[C-CREATE-5, C-OBJ-3]"""
        victim, handle = self.answered("victim")
        forged, _ = self.answered("attacker", handle)
        # An object from a backup of the cluster: its handle is not its UID.
        older = "test-restored-handle"
        restored, _ = self.answered("restored", older)
        second, _ = self.answered("second", older)
        self.addCleanup(self.plane.kubectl, "delete", "persistentvolume", restored.name,
                        "--wait=false")
        OnlineSnapshots(self.plane).persistent_volume(restored.name, "data", older)
        self.start_controller()

        self.assertIn("is not its UID", self.call(
            "CreateVolume", name=forged.name,
            volume_capabilities=[{"mount": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}]))
        self.assertEqual(self.call("ListVolumes").count(handle), 1)
        for volume_id, deleted, kept in ((handle, victim, forged), (older, restored, second)):
            said = self.call("DeleteVolume", volume_id=volume_id)
            self.assertIsNone(deleted.read(), said)
            self.assertIsNotNone(kept.read(), said)
