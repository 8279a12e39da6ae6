"""The upgrade of a cluster from the previous release, by the commands of the manual."""

from __future__ import annotations

from tests.kubernetes.cluster.support.pod_case import THICK, THIN, PodCase
from tests.release.support.helm_fixture import HelmFixture
from tests.release.support.published import PREVIOUS, TIMEOUT, VERSION
from tests.support import documents
from tools.testbed.cluster import objects
from tools.testbed.cluster.fixtures import kept
from tools.testbed.cluster.objects import PATH

pytestmark = TIMEOUT


class PreviousFixture(HelmFixture):
    def _install(self) -> None:
        self.run_on_node(documents.block("install-kubernetes").replace("latest", PREVIOUS)
                         .replace("install lvmd", f"install lvmd={PREVIOUS}"))
        self.start_snapshot_controller()
        self.install_chart(f"--version {PREVIOUS}")


class Upgrade(PodCase):
    fixture: PreviousFixture

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(PreviousFixture)

    def test_a_pod_writes_on_and_the_old_volumes_keep_all_operations(self) -> None:
        fixture = self.fixture
        claim, numbers = self.start_writer()
        container = self.container()["containerID"]
        self.take_snapshot(self.name, claim)
        self.wait_for_snapshot(self.name)
        self.assertEqual(self.versions(), (PREVIOUS, {PREVIOUS}))

        fixture.run_on_node(documents.block("upgrade-apt"))
        self.assertEqual(self.versions(), (VERSION, {PREVIOUS}))
        for unit in ("lvmd-shutdown.service", "lvmd-scrub.timer"):
            fixture.node.shell(f"systemctl is-active {unit}")
        thick = self.make_claim(THICK, suffix="-thick")
        self.run_pod(objects.pod(thick.name, "sleep infinity", {PATH: thick.name}))
        self.assert_writes_on(numbers)

        fixture.run_on_node(documents.block("import-images"))
        # The manual's option is safer, but this one also has to work.
        fixture.run_helm(documents.block("helm-upgrade").replace("--reset-then-", "--").strip() + " --dry-run=server")
        fixture.run_helm(documents.block("helm-upgrade"))
        fixture.wait_until_rolled_out()
        self.assertEqual(self.versions(), (VERSION, {VERSION}))
        claim.request("320Mi")
        self.wait_until_large(claim, "320Mi")
        copy = self.make_claim(THIN, "320Mi", "-copy", objects.of_snapshot(self.name))
        self.run_pod(objects.pod(copy.name, "sleep infinity", {PATH: copy.name}))
        self.assertEqual(self.in_pod(f"head -n 1 {PATH}/numbers", copy.name), "0")
        self.assert_writes_on(numbers)
        self.assertEqual(self.container()["containerID"], container)

    def versions(self) -> tuple[str, set[str]]:
        """That of the running lvmd, and those of the images in the driver's pods."""
        pods = [*self.fixture.controllers(), *self.fixture.reconcilers()]
        images = {each["image"] for pod in pods for each in pod["spec"]["containers"]}
        return (self.fixture.node.shell("/proc/$(systemctl show -P MainPID lvmd)/exe --version").split()[-1],
                {image.partition(":")[2] for image in images if image.startswith("localhost/")})
