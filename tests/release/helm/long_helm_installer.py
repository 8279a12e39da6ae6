"""The chart's installer, on a node that has nothing but the images."""

import json
import shutil
import tempfile
from pathlib import Path
from typing import Any

from tests.kubernetes.cluster.support import pod_images
from tests.kubernetes.cluster.support.pod_case import THICK, PodCase
from tests.kubernetes.cluster.support.pod_fixture import PodFixture
from tests.release.support.published import TIMEOUT
from tests.support import documents
from tools.dev import package_command
from tools.image import IMAGES
from tools.testbed import helm, paths
from tools.testbed.cluster import daemon_pod, objects
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.kube import NODE
from tools.testbed.node import Node

pytestmark = TIMEOUT

_VERSION = package_command.version()
_NEWER = f"{_VERSION}.1"
_HOST = ("stat -c %Y /var/lib/dpkg/status /etc/topolvm/lvmd.yaml; systemctl show -P MainPID lvmd; "
         "pvs --noheadings -o pv_name; lvs --noheadings -o lv_name")


class InstallerFixture(PodFixture):
    """The name of the host is not that of its Node."""

    controller_namespace = daemon_pod.NAMESPACE

    def _set_up(self) -> None:
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            for image in package_command.cached(_VERSION).glob("*.oci.tar"):
                shutil.copy(image, folder)
            shutil.copy(next(package_command.cached(_NEWER).glob("lvmd-installer-*.oci.tar")), folder)
            names = pod_images.names_in_text(helm.run("template", helm.CHART))
            pod_images.pack({name for name in names if pod_images.program_of(name) not in IMAGES}, Path(folder))
            self._start_plane()
            own = ClusterNode(self.plane, NODE, say, logs=self.logs)
            own.start_machine(self._stack, Path(folder), build_tree=None)
        # Building an initramfs takes minutes. tests/release/packages/long_packages.py builds one.
        own.node = Node(own.machine, "echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf",
                        config=None, start=False)
        self._join(own)
        self.plane.kubectl("wait", "--for=create", f"node/{NODE}", "--timeout=150s")

    def helm(self, command: str) -> None:
        """Runs a command with the chart of this repository."""
        say(self.run_commands(command.replace("lvmd/lvmd", str(helm.CHART)), paths.ROOT,
                              **helm.environment(self.plane.kubeconfig, self._workdir)))

    def installers(self) -> list[dict[str, Any]]:
        return self._pods(daemon_pod.NAMESPACE, "lvmd-installer")


class Installer(PodCase):
    fixture: InstallerFixture
    limit_seconds = 900.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(InstallerFixture)

    def upgrade(self, values: str, status: str) -> None:
        """Waits until a new pod of the installer has this text in its status."""
        before = [pod["metadata"]["uid"] for pod in self.fixture.installers()]
        self.fixture.helm(f"helm upgrade lvmd lvmd/lvmd -n lvmd-system --reset-then-reuse-values {values}")
        self.wait_for_status(status, before)

    def wait_for_status(self, text: str, former: list[str]) -> None:
        def status() -> str:
            return json.dumps([pod["status"].get("initContainerStatuses") for pod in self.fixture.installers()
                               if pod["metadata"]["uid"] not in former])

        self.eventually(f"the status of the installer says '{text}'", lambda: text in status(), status)

    def test_it_installs_and_upgrades_lvmd_and_removes_nothing(self) -> None:
        """[P-DISK-18]"""
        fixture, shell = self.fixture, self.fixture.node.shell
        # The first disk has data, and the manual's pattern matches it too.
        shell("mkswap -q /dev/disk/by-id/virtio-data0")
        install = documents.block("install-with-installer").splitlines(True)[1:]
        fixture.helm("DISKS='/dev/disk/by-id/virtio-data[01]'\n" + "".join(install))
        claim, numbers = self.start_writer()
        container = self.container()["containerID"]
        self.assertEqual(shell("pvs --noheadings -o pv_name"), "/dev/vdc")
        self.assertEqual(shell("blkid -o value -s TYPE /dev/vdb"), "swap")
        shell("lvmctl doctor")

        before = shell(_HOST)
        self.upgrade("--set 'installer.disks={/dev/disk/by-id/virtio-data*}'", f"lvmd {_VERSION} runs")
        self.assertEqual(shell(_HOST), before)

        self.upgrade(f"--set image.installerTag={_NEWER}", f"lvmd {_NEWER} runs")
        self.assertEqual(shell("/proc/$(systemctl show -P MainPID lvmd)/exe --version"), f"lvmd {_NEWER}")
        self.assert_writes_on(numbers)
        claim.request("320Mi")
        self.wait_until_large(claim, "320Mi")

        before = shell(_HOST)
        self.upgrade(f"--set image.installerTag={_VERSION}", f"lvmd {_NEWER} runs")
        shell("touch /run/ostree-booted")
        self.upgrade("--set installer.poolSize=0", "This host is not supported")
        shell("rm /run/ostree-booted")
        fixture.helm("helm uninstall lvmd -n lvmd-system --wait")
        try:
            self.eventually("the installer is gone", lambda: not fixture.installers(), fixture.installers)
            self.assertEqual(shell(_HOST), before)
            self.assert_writes_on(numbers)
        finally:
            # Also without the capacity, the scheduler must place a pod.
            fixture.helm("helm install lvmd lvmd/lvmd -n lvmd-system --set controller.storageCapacityTracking.enabled=false")
        thick = self.make_claim(THICK, suffix="-thick")
        self.run_pod(objects.pod(thick.name, "sleep infinity", {objects.PATH: thick.name}))
        self.assertEqual(self.container()["containerID"], container)
