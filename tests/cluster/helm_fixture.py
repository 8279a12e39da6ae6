"""The test bed of `long_helm.py`: a cluster that gets lvmd by the three commands of README.md."""

from __future__ import annotations

import functools
import shlex
import tempfile
from pathlib import Path

from tests import documents
from tools.dev import package_command
from tools.image import PROGRAMS
from tools.testbed import helm, paths
from tools.testbed.cluster import daemon_pod
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.kube import NODE
from tools.testbed.node import Node
from tools.testbed.progress import Progress

from . import pod_images
from .pod_fixture import PodFixture

# As on most nodes, the host has the name of its Node. Building an initramfs takes minutes.
_HOST = f"""
set -e
hostname {NODE}
echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes
echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf
"""
_COMMAND_SECONDS = 1800


class HelmFixture(PodFixture):
    """The node starts with kubelet, an empty disk, the images, and the package in a directory. The
    cluster has no CRDs, and nobody labels the node or a namespace."""

    controller_namespace = daemon_pod.NAMESPACE

    def _set_up(self) -> None:
        install, setup, _ = _commands()
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            share = Path(folder)
            package_command.make(Progress(), share, package_command.version())
            names = pod_images.names_in_text(helm.run("template", helm.CHART))
            pod_images.pack({name for name in names if pod_images.program_of(name) not in PROGRAMS},
                            share)
            self._start_plane()
            own = ClusterNode(self.plane, NODE, say, logs=self.logs)
            own.start_machine(self._stack, share, build_tree=None)
        own.node = Node(own.machine, _HOST, config=None, start=False)
        self._join(own)
        self.plane.kubectl("wait", "--for=create", f"node/{NODE}", "--timeout=150s")
        # `lvmctl setup` asks its question only at a terminal.
        for command in (install, f"script --quiet --return --command {shlex.quote(setup)} /dev/null"):
            say(own.machine.run(f"cd /mnt; export DISK=/dev/disk/by-id/virtio-data0\n{command}",
                                timeout=_COMMAND_SECONDS, data=b"yes\n", check=True).output)
        self.install_chart()

    def install_chart(self) -> None:
        """Runs the third command, and waits for the driver's pods."""
        self.run_helm(_commands()[-1])
        self.wait_until_rolled_out()
        say(self.plane.kubectl("--namespace=lvmd-system", "get", "pods"))

    def run_guide(self, name: str, folder: Path = paths.ROOT) -> str:
        """Runs the manual's block of this name, and logs its output. Raises KubeError."""
        output = self.run_commands(documents.block(name), folder)
        say(f"{name}:\n{output}")
        return output

    def run_helm(self, command: str) -> None:
        """Runs a command of the documents at the top of the repository. Raises KubeError."""
        say(self.run_commands(command, paths.ROOT, **helm.environment(self.plane.kubeconfig)))


def _commands() -> list[str]:
    lines = documents.block("install-kubernetes").replace("\\\n", "").splitlines()
    commands = [line for line in lines if line.strip() and not line.startswith("#")]
    assert [line.split()[0] for line in commands] == ["apt", "lvmctl", "helm"], commands
    return commands


@functools.cache
def shared() -> HelmFixture:
    """The only fixture of this process, as `fixture.shared`."""
    return kept(HelmFixture)
