"""The test bed of `long_pods.py`: the driver runs in the pods of its manifests, on a node whose pods
have a network."""

import functools
import shutil
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.kubernetes.support.kubernetes_document import run_block
from tests.support import documents
from tools.testbed import paths
from tools.testbed.cluster import csi_controller, daemon_pod, installation
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import GROUP, Fixture, lvmd_yaml
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.states import States
from tools.testbed.go.build import build
from tools.testbed.kube import NODE, KubeError
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.node import Node

from . import pod_images, pod_network

_FOLDERS = ("packaging/kubernetes", "packaging/kubernetes/csi", "packaging/kubernetes/csi-attach")
_IMPORT_SECONDS = 900.0
_ROLL_OUT_SECONDS = 600.0
# As the document says, the kustomizations get the names of the images that the node has.
_EDITS = {
    "csi/kustomization.yaml": ("newName: registry.k8s.io/sig-storage/", "newName: localhost/sig-storage/"),
    "csi-attach/kustomization.yaml": ("newName: registry.k8s.io/sig-storage/", "newName: localhost/sig-storage/"),
}


class PodFixture(Fixture):
    """A fixture without `reconciler` and `controller`: both are pods. Only snapshot-controller, which
    is not part of the driver, is a process of this host. Everything else is installed by the
    commands of docs/guides/plain-manifests.md, with the manifests in the directory
    `repository`."""

    repository: Path
    controller_namespace = csi_controller.NAMESPACE
    # Until the definitions of snapshots are there.
    shown = "nodes,csinodes,pods,csistoragecapacities,events"

    def _set_up(self) -> None:
        self._start_plane()
        workdir = self._workdir
        self.repository = _copy_manifests(workdir / "repository")
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            images = (pod_images.names_in(self.plane, self.repository / each) for each in _FOLDERS)
            pod_images.pack(set().union(*images), Path(folder))
            own = ClusterNode(self.plane, NODE, say, logs=self.logs)
            own.start_machine(self._stack, Path(folder))
        own.node = Node(own.machine, GROUP, lvmd_yaml())
        self._join(own)
        self.wait_until_ready()
        self.run_block("driver-install")
        self.wait_until_rolled_out()
        self.states = self._stack.enter_context(States(self.plane, workdir / "csi-states.log"))
        say(self.run_block("driver-look"))
        self.start_snapshot_controller()
        self.plane.kubectl("apply", "--filename",
                           self.repository / "packaging/kubernetes/csi/examples/snapshot-class.yaml")
        # Beside the classes of the document, those of the cases.
        installation.install_storage_classes(self.plane)

    def _join(self, *nodes: ClusterNode) -> None:
        """Gives the nodes a network and the images in /mnt, and starts their kubelets."""
        def join(own: ClusterNode) -> None:
            number = nodes.index(own)
            pod_network.set_up(own.node, self.plane, number)
            if len(nodes) == 2:
                pod_network.route(own, nodes[1 - number], number)
            own.machine.run("set -e; for archive in /mnt/*.oci.tar; do "
                            "ctr --namespace=k8s.io images import $archive; done",
                            timeout=_IMPORT_SECONDS, check=True)
            own.start_kubelet()

        self.nodes, self.node = list(nodes), nodes[0].node
        say("importing the images")
        with ThreadPoolExecutor() as pool:
            list(pool.map(join, nodes))

    def run_block(self, name: str) -> str:
        """Runs the manual's block of this name. Raises KubeError if a command fails."""
        return self.run_commands(documents.block(name), self.repository, NODE=NODE)

    def run_commands(self, block: str, folder: Path, **variables: str) -> str:
        """Runs commands as the cluster's administrator. Raises KubeError if one fails."""
        done = run_block(self.plane, block, folder, **variables)
        if done.returncode != 0:
            raise KubeError(f"exit code {done.returncode} of\n{block}\n{done.stdout}")
        return done.stdout

    def wait_until_rolled_out(self) -> None:
        """Waits until all pods of the driver have the latest template and are ready, and no other
        one is left. Raises KubeError."""
        self._wait("the pods of the driver are ready", self._is_rolled_out)

    def controllers(self) -> list[dict[str, Any]]:
        """The pods of csi-controller that are not about to end."""
        return self._pods(self.controller_namespace, "csi-controller")

    def reconcilers(self) -> list[dict[str, Any]]:
        """The same of lvmd-reconciler."""
        return self._pods(daemon_pod.NAMESPACE, "lvmd-reconciler")

    def process(self, pod: dict[str, Any], container: str) -> int:
        """The process in a container of a pod that runs."""
        [status] = [status for status in pod["status"]["containerStatuses"]
                    if status["name"] == container]
        identifier = status["containerID"].removeprefix("containerd://")
        return int(self.node.shell(f"ctr --namespace=k8s.io tasks list | "
                                   f"awk '$1 == \"{identifier}\" {{print $2}}'"))

    def _describe_driver(self) -> str:
        """The logs of all containers."""
        return "\n".join(
            self._log(namespace, pod["metadata"]["name"], container["name"])
            for namespace in sorted({self.controller_namespace, daemon_pod.NAMESPACE})
            for pod in self._read(f"/api/v1/namespaces/{namespace}/pods")["items"]
            for container in pod["spec"]["containers"])

    def _log(self, namespace: str, pod: str, container: str) -> str:
        try:
            log = self.plane.kubectl("logs", pod, f"--namespace={namespace}", "--tail=15",
                                     f"--container={container}")
        except KubeError as error:  # it has not started yet
            log = str(error)
        return f"── {pod}, {container}\n{log}"

    def start_snapshot_controller(self) -> None:
        """Applies the definitions of snapshots first. Does nothing if it runs already."""
        if self.shown == Fixture.shown:
            return
        installation.install_snapshot_kinds(self.plane, paths.CACHE / "go")
        self.plane.kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=60s")
        controller = ServerProcess(
            build("snapshot-controller", paths.CACHE / "go", say),
            [f"--kubeconfig={self.plane.kubeconfig}", "--v=4"],
            self._workdir / "snapshot-controller.log")
        self._stack.callback(controller.stop)
        self.shown = Fixture.shown

    def _pods(self, namespace: str, name: str) -> list[dict[str, Any]]:
        found = self._read(f"/api/v1/namespaces/{namespace}/pods"
                           f"?labelSelector=app.kubernetes.io/name={name}")["items"]
        return [pod for pod in found if "deletionTimestamp" not in pod["metadata"]]

    def _is_rolled_out(self) -> bool:
        deployment = self._read(
            f"/apis/apps/v1/namespaces/{self.controller_namespace}/deployments/csi-controller")
        daemons = self._read("/apis/apps/v1/namespaces/lvmd-system/daemonsets/lvmd-reconciler")
        first, second = deployment["status"], daemons["status"]
        return (all(entry["status"].get("observedGeneration") == entry["metadata"]["generation"]
                    for entry in (deployment, daemons))
                and (first.get("replicas"), first.get("updatedReplicas"),
                     first.get("readyReplicas")) == (deployment["spec"]["replicas"],) * 3
                and (second.get("desiredNumberScheduled"), second.get("updatedNumberScheduled"),
                     second.get("numberReady")) == (len(self.nodes),) * 3)

    def _read(self, path: str) -> dict[str, Any]:
        found = self.plane.read(path)
        if found is None:
            raise KubeError(f"there is no {path}")
        return found

    def _wait(self, what: str, is_so: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _ROLL_OUT_SECONDS
        while not is_so():
            if time.monotonic() > deadline:
                raise KubeError(f"not within {_ROLL_OUT_SECONDS:.0f} s: {what}\n{self.describe()}")
            time.sleep(0.5)


def _copy_manifests(repository: Path) -> Path:
    """A copy of the manifests in which a user has done _EDITS. Returns `repository`."""
    copy = repository / _FOLDERS[0]
    shutil.copytree(paths.ROOT / _FOLDERS[0], copy)
    for name, (old, new) in _EDITS.items():
        text = (copy / name).read_text(encoding="utf-8")
        assert old in text, f"{name} has no '{old}'"
        (copy / name).write_text(text.replace(old, new), encoding="utf-8")
    return repository


@functools.cache
def shared() -> PodFixture:
    """The only fixture of this process, as `fixture.shared`."""
    return kept(PodFixture)
