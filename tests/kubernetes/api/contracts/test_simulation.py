"""The stand-in for the API server in tests/local/simulation, compared with a real one. The ids in brackets
are rules of docs/internals/csi.md."""

import json
import os
import subprocess
import tempfile
from pathlib import Path

from tests.kubernetes.api.support.cluster import ClusterCase
from tools.testbed.build import GCC
from tools.testbed.cluster import csi_controller
from tools.testbed.cluster.daemon_pod import PACKAGING
from tools.testbed.cluster.moves import FEATURE

_PROGRAM = "tests/local/simulation/simulation-contract"
_SECONDS = 600


class Simulation(ClusterCase):
    def test_a_real_api_server_does_what_its_stand_in_does(self) -> None:
        """With the rights of csi-controller. [C-MOVE-2, C-RIGHT-2]"""
        token = csi_controller.install(self.plane)
        for file in ("crd", "rbac"):
            self.plane.apply(PACKAGING / f"moves/{file}.yaml")
            self.addCleanup(self.plane.kubectl, "delete", "--filename", str(PACKAGING / f"moves/{file}.yaml"))
        self.plane.kubectl("annotate", "crd", "volumemoves.lvmd.io", "lvmd.io/allow-deletion=true")
        for node in "ab":
            self.plane.kubectl("create", "--filename=-", input=json.dumps({
                "apiVersion": "v1", "kind": "Node", "metadata": {
                    "name": node, "labels": {"topology.topolvm.io/node": node},
                    "annotations": {FEATURE: "1", "capacity.topolvm.io/ssd": str(1 << 40)}}}))
            self.addCleanup(self.plane.kubectl, "delete", "node", node)
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        own = csi_controller.write_kubeconfig(self.plane, token, folder / "kubeconfig")
        done = subprocess.run(
            [GCC.directory / _PROGRAM], capture_output=True, text=True, check=False,
            timeout=_SECONDS, env={**os.environ, "LVMD_KUBECONFIG": str(own),
                                   "LVMD_ADMIN_KUBECONFIG": str(self.plane.kubeconfig)})
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
