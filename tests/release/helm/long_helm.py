"""From an empty disk to a pod's volume, with a published release."""

import re
import tempfile
from pathlib import Path

from tests.kubernetes.cluster.support.pod_case import THICK, PodCase
from tests.release.support import helm_fixture
from tests.release.support.published import TIMEOUT
from tests.support import documents
from tools.testbed.cluster import daemon_pod, objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixtures import kept
from tools.testbed.cluster.objects import PATH
from tools.testbed.vm.cluster import IMAGE

pytestmark = TIMEOUT


class Helm(PodCase):
    fixture: helm_fixture.HelmFixture

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(helm_fixture.HelmFixture)

    def test_after_the_commands_of_the_readme_its_pod_writes_to_its_claim(self) -> None:
        """Goes on with the guides that use this claim. The log has their output."""
        plane, folder = self.fixture.plane, Path(self.enterContext(tempfile.TemporaryDirectory()))
        # The node reaches no registry.
        manifests = re.sub(r"\bimage: [^\s,}]+", f"image: {IMAGE}", documents.block("claim"))
        (folder / "claim.yaml").write_text(manifests, encoding="utf-8")
        self.addCleanup(plane.kubectl, "delete", "--filename=-", "--timeout=150s", input=manifests)
        self.fixture.run_guide("claim-apply", folder)
        claim = Claim(plane, "data")
        target = claim.pod_target(self.wait_for_pod("writer"))
        shell = self.fixture.node.shell
        self.assertEqual(shell(f"findmnt --noheadings --output=MAJ:MIN --mountpoint {target}"),
                         self.device_of(f"/dev/lvmd/{claim.handle()}").number)
        self.assertEqual(shell(f"lvs --noheadings --options=pool_lv lvmd/{claim.handle()} "
                               "2>/dev/null"), "pool0")
        self.eventually("the pod has written", lambda: shell(f"find {target} -type f -size +0c"),
                        lambda: shell(f"ls -laR {target}"))

        self.assertRegex(self.fixture.run_guide("expand-claim"), r" (1\.9|2\.0)G .* /data")
        self.fixture.start_snapshot_controller()
        self.fixture.run_helm(documents.block("helm-snapshots"))
        self.addCleanup(plane.kubectl, "delete", "volumesnapshot/before", "--timeout=150s")
        self.assertRegex(self.fixture.run_guide("snapshot-claim"), r"before +true +data +2Gi")
        # The cleanup deletes it as if csi-snapshotter had not yet finished with its creation.
        plane.kubectl("annotate", "volumesnapshotcontent", "--all",
                      "snapshot.storage.kubernetes.io/volumesnapshot-being-created=yes")

    def test_a_pod_writes_on_through_upgrade_uninstall_and_install(self) -> None:
        fixture = self.fixture
        claim, numbers = self.start_writer()
        container, lasting = self.container()["containerID"], self.lasting(claim)

        before = self.driver_pods()
        fixture.start_snapshot_controller()
        fixture.run_helm(documents.block("helm-upgrade").strip()
                       + " --set reconciler.resources.limits.memory=96Mi")
        fixture.wait_until_rolled_out()
        self.eventually("the former pods are gone", lambda: not self.driver_pods() & before,
                        self.driver_pods)
        self.take_snapshot(self.name, claim)
        self.wait_for_snapshot(self.name)
        self.assert_writes_on(numbers)

        fixture.run_helm(documents.block("helm-uninstall"))
        try:
            self.eventually("the driver's pods are gone", lambda: not self.driver_pods(),
                            self.driver_pods)
            self.assertEqual(self.lasting(claim), lasting)
            self.assert_writes_on(numbers)
            reader = f"{self.name}-reader"
            self.run_pod(objects.pod(reader, "sleep infinity", {PATH: claim.name}))
            self.assertEqual(self.in_pod(f"head -n 1 {PATH}/numbers", reader), "0")
        finally:
            fixture.install_chart()

        claim.request("320Mi")
        self.wait_until_large(claim, "320Mi")
        thick = self.make_claim(THICK, suffix="-thick")
        self.run_pod(objects.pod(thick.name, "sleep infinity", {PATH: thick.name}))
        self.assert_writes_on(numbers)
        self.assertEqual((self.container()["containerID"], self.lasting(claim)), (container, lasting))

    def lasting(self, claim: Claim) -> list[tuple[str, str | None]]:
        """The UID and any time of deletion of the CRD and of the objects of the claim's volume."""
        definition = self.fixture.plane.read(
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/logicalvolumes.topolvm.io") or {}
        return [(each["metadata"]["uid"], each["metadata"].get("deletionTimestamp"))
                for each in (definition, claim.volume(), claim.logical_volume())]

    def driver_pods(self) -> set[str]:
        """Their names, including the pods that are about to end."""
        found = self.fixture.plane.read(f"/api/v1/namespaces/{daemon_pod.NAMESPACE}/pods") or {}
        return {pod["metadata"]["name"] for pod in found["items"]}
