"""The manual's commands for Kubernetes run unchanged, on the cluster and node of these cases. The
ids in brackets are rules of docs/internals/reconciler.md."""

import json
import subprocess
from typing import Any

from tests.kubernetes.api.support import before_lvmd, fixture
from tests.kubernetes.api.support.case import MIB, Case
from tests.kubernetes.support.kubernetes_document import run_block
from tests.support import documents
from tools.testbed import paths
from tools.testbed.cluster import csi_controller
from tools.testbed.cluster.daemon_pod import PACKAGING
from tools.testbed.cluster.logical_volume import LogicalVolume

LOST = "lost-node"


class Document(Case):
    def run_block(self, name: str, **variables: str) -> str:
        block = documents.block(name)
        done = run_block(self.fixture.plane, block, NODE=fixture.NODE, LOST=LOST, **variables)
        if done.returncode != 0:
            self.fail(f"exit code {done.returncode} of\n{block}\n{done.stdout}\n"
                      f"{self.fixture.describe()}")
        return done.stdout

    def test_install(self) -> None:
        """[R-POD-4]"""
        self.assertIn(f"lvmd-reconciler-{fixture.NODE}", self.run_block("reconciler-install"))
        first = LogicalVolume(self.fixture.plane, "first")
        self.addCleanup(first.delete)
        shown = self.run_block("object-create")
        uid = first.read()["metadata"]["uid"]  # type: ignore[index]
        self.assertIn(uid, shown)
        self.assert_volume(uid, 100 * MIB)
        self.run_block("object-grow-and-remove")
        self.assertIsNone(first.read())
        self.assert_no_volume(uid)

    def test_the_csi_driver(self) -> None:
        """[R-POD-4, C-POD-3]"""
        made = self.run_block("driver-install")
        for name in ("deployment.apps/csi-controller", "csidriver.storage.k8s.io/topolvm.io",
                     "storageclass.storage.k8s.io/lvmd-thin"):
            self.assertRegex(made, rf"(?m)^{name} (created|configured|unchanged)$")
        self.assertRegex(self.run_block("driver-look"), r"(?m)^CLASS +NODE +FREE$")

    def test_attaching(self) -> None:
        """There and back. [C-POD-7]"""
        plane = self.fixture.plane
        self.run_block("driver-install")
        self.assertRegex(self.run_block("attach-on"),
                         r"(?m)^deployment.apps/csi-controller configured$")
        self.assertIs(self.attach_required(), True)
        self.run_block("attach-off")
        self.assertIs(self.attach_required(), False)
        others = ["example.com/first", "example.com/last"]
        plane.kubectl("create", "--filename=-", input=json.dumps({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {
                "name": "attached", "finalizers": [
                    others[0], "external-attacher/topolvm-io", others[1]]},
            "spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
                     "csi": {"driver": "topolvm.io", "volumeHandle": "any"}}}))
        self.addCleanup(plane.kubectl, "patch", "persistentvolume", "attached",
                        '--patch={"metadata":{"finalizers":null}}', "--type=merge")
        self.addCleanup(plane.kubectl, "delete", "persistentvolume", "attached", "--wait=false")
        self.run_block("attach-forget")
        self.assertEqual(csi_controller.pod_template(plane)["spec"]["containers"][-1]["name"],
                         "csi-snapshotter")
        volume = plane.read("/api/v1/persistentvolumes/attached") or {}
        self.assertEqual([name for name in volume["metadata"]["finalizers"]
                          if not name.startswith("kubernetes.io/")], others)

    def attach_required(self) -> bool:
        driver = self.fixture.plane.read("/apis/storage.k8s.io/v1/csidrivers/topolvm.io") or {}
        return bool(driver["spec"]["attachRequired"])

    def test_coming_from_topolvm(self) -> None:
        self.assertRegex(self.run_block("migration-look"), r"old-negative-size +vm +-1Gi")
        self.run_block("migration-apply")
        self.run_block("migration-label")
        old = LogicalVolume(self.fixture.plane, "old-negative-size")
        self.assertIn("spec.size", self.wait_for_code(old, 3))
        self.assertRegex(self.run_block("migration-failed"),
                         r"old-negative-size +vm .* 3 .*spec\.size")

        before_lvmd.create_workloads(self.fixture.plane)
        self.assertRegex(self.run_block("migration-controller"),
                         r"(?m)^daemonset\S+/topolvm-node patched$")
        self.run_block("migration-manifests")
        self.fixture.plane.kubectl("patch", "node", fixture.NODE, "--type=merge", '--patch={"metadata":'
                                 '{"finalizers":["topolvm.io/node","example.com/other"]}}')
        self.addCleanup(self.fixture.plane.kubectl, "patch", "node", fixture.NODE, "--type=merge",
                        '--patch={"metadata":{"finalizers":null}}')
        for name in ("migration-leave", "migration-join", "migration-finalizers"):
            self.run_block(name)
        found = self.node_metadata()
        self.assertEqual(found["finalizers"], ["example.com/other"])
        self.assertEqual([found["labels"].get(f"lvmd.io/{name}") for name in ("driver", "node")],
                         ["lvmd", "true"])
        for name in ("back-reconciler", "back-node", "back-controller"):
            self.run_block(name)
        self.assertEqual([label for label in self.node_metadata().get("labels", {})
                          if label.startswith("lvmd.io/")], [])
        self.run_block("migration-join")

    def node_metadata(self) -> dict[str, Any]:
        return dict((self.fixture.plane.read(f"/api/v1/nodes/{fixture.NODE}") or {})["metadata"])

    def test_draining(self) -> None:
        """[R-POD-4]"""
        volume = self.volume()
        uid = volume.create(self.spec("64Mi"))
        self.wait_for_size(volume, "64Mi")
        self.assertIn("drained", self.run_block("drain"))
        self.assertIn(volume.name, self.run_block("drain-left"))
        volume.delete()
        self.wait_until_gone(volume)
        self.assert_no_volume(uid)

    def test_a_lost_node(self) -> None:
        """Without claims and without csi-controller."""
        self.fixture.plane.kubectl("create", "--filename=-",
                                 input=f'{{"apiVersion":"v1","kind":"Node","metadata":'
                                       f'{{"name":"{LOST}"}}}}')
        lost = self.volume()
        lost.create({**self.spec("64Mi"), "nodeName": LOST},
                    finalizers=("topolvm.io/logicalvolume",))
        lost.delete()
        for name in ("lost-node-objects", "lost-node-claims"):
            self.run_block(name)
        self.assertIsNotNone(lost.read())
        self.run_block("lost-node-finalizer", NAME=lost.name)
        self.assertIsNone(lost.read())

    def test_troubleshooting(self) -> None:
        self.assertIn(f"lvmd-reconciler-{fixture.NODE}", self.run_block("troubleshoot-look"))

    def test_the_images_are_those_that_are_made_here(self) -> None:
        """[R-POD-4]"""
        for program, folder in (("lvmd-reconciler", PACKAGING),
                                ("csi-controller", PACKAGING / "csi")):
            shown = subprocess.run([paths.INSTALL_TREE / f"usr/bin/{program}", "--version"],
                                   check=True, capture_output=True, text=True).stdout.split()[-1]
            self.assertIn(f"newName: localhost/{program}\n    newTag: {shown}\n",
                          (folder / "kustomization.yaml").read_text())
