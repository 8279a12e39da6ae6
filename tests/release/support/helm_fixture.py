"""The test bed of `long_helm*.py`: a cluster that gets a published release by the commands of the
documents."""

import shlex
import tempfile
from pathlib import Path

from tests.kubernetes.cluster.support import pod_images
from tests.kubernetes.cluster.support.pod_fixture import PodFixture
from tests.support import documents
from tools.image import PROGRAMS
from tools.testbed import helm, paths
from tools.testbed.cluster import daemon_pod
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixtures import say
from tools.testbed.kube import NODE
from tools.testbed.node import Node

from . import published


class HelmFixture(PodFixture):
    """A node starts with kubelet, empty disks, and the images of the sidecars. The cluster has no
    CRDs, and nobody labels a node or a namespace."""

    controller_namespace = daemon_pod.NAMESPACE
    node_names: tuple[str, ...] = (NODE,)
    """One or two."""

    def _set_up(self) -> None:
        published.directory()
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            names = pod_images.names_in_text(helm.run("template", helm.CHART))
            pod_images.pack({name for name in names if pod_images.program_of(name) not in PROGRAMS},
                            Path(folder))
            self._start_plane()
            nodes = [ClusterNode(self.plane, name, say, logs=self.logs) for name in self.node_names]
            for own in nodes:
                own.start_machine(self._stack, Path(folder), build_tree=None)
        for own in nodes:
            published.connect(own.machine)
            # As on most nodes, the host has the name of its Node.
            own.node = Node(own.machine, f"hostname {own.name}", config=None, start=False)
        self._join(*nodes)
        for own in nodes:
            self.plane.kubectl("wait", "--for=create", f"node/{own.name}", "--timeout=150s")
        self._install()

    def _install(self) -> None:
        self.run_on_node(documents.block("install-kubernetes"))
        self.install_chart()

    def run_on_node(self, commands: str, number: int = 0) -> None:
        """Runs them at a terminal, and answers yes. Raises CommandFailed."""
        # apt would take the answer.
        script = shlex.quote(f'set -eo pipefail; apt() {{ command apt "$@" </dev/null; }}\n{commands}')
        say(published.shell(self.nodes[number].machine,
                            f"echo yes | SHELL=/bin/bash script --quiet --return --command {script} /dev/null"))

    def install_chart(self, options: str = "") -> None:
        """Waits for the driver's pods."""
        self.run_helm(f"{documents.block('install-chart').strip()} {options}")
        self.wait_until_rolled_out()
        say(self.plane.kubectl("--namespace=lvmd-system", "get", "pods"))

    def run_guide(self, name: str, folder: Path = paths.ROOT) -> str:
        """Runs the manual's block of this name, and logs its output. Raises KubeError."""
        output = self.run_commands(documents.block(name), folder)
        say(f"{name}:\n{output}")
        return output

    def run_helm(self, command: str) -> None:
        """Runs a command of the documents, outside the repository. Raises KubeError."""
        settings = self._workdir / "helm"
        settings.mkdir(exist_ok=True)
        say(self.run_commands(command, settings, LVMD_URL=published.url_on_host(),
                              **helm.environment(self.plane.kubeconfig, settings)))
