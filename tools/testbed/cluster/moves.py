"""VolumeMove objects, and a cluster of two nodes that can move claims."""

import json
import re
import tempfile
import time
import urllib.request
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from tools.testbed import paths
from tools.testbed.kube import NODE, SECOND_NODE, ControlPlane, KubeError
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports

from . import csi_controller
from .cluster_node import ClusterNode
from .daemon_pod import PACKAGING
from .fixture import Fixture

MOVES = "/apis/lvmd.io/v1/volumemoves"
FEATURE = "capacity.topolvm.io/00feature-moves"
FINAL = ("Done", "Cancelled", "Failed")
_WAIT_SECONDS = 900.0


class MovesReplica:
    """Installs the kind VolumeMove, and runs a csi-controller with --moves and without sidecars,
    until `stop`. `token` is that of its account."""

    def __init__(self, plane: ControlPlane, token: str, name: str = "moves") -> None:
        for file in ("crd", "rbac"):
            plane.apply(PACKAGING / f"moves/{file}.yaml")
        self._directory = tempfile.TemporaryDirectory(prefix="lvmd-moves-")
        folder = Path(self._directory.name)
        [self._port] = free_ports(1)
        self._arguments = [
            "--moves", f"--csi-socket={folder}/csi.sock", f"--listen-address=127.0.0.1:{self._port}",
            f"--kubeconfig={csi_controller.write_kubeconfig(plane, token, folder / 'kubeconfig')}"]
        self._log = plane.kubeconfig.with_name(f"csi-controller-{name}.log")
        self.start()

    def start(self) -> None:
        self.process = ServerProcess(paths.INSTALL_TREE / "usr/bin/csi-controller", self._arguments,
                                     self._log)

    def kill_and_start(self) -> None:
        self.process.kill()
        self.start()

    def metrics(self) -> str:
        with urllib.request.urlopen(f"http://127.0.0.1:{self._port}/metrics") as response:
            return str(response.read().decode())

    def stop(self) -> None:
        self.process.stop()
        self._directory.cleanup()


class Move:
    """The VolumeMove with this name, which need not exist. Raises KubeError."""

    def __init__(self, plane: ControlPlane, name: str) -> None:
        self._plane, self.name = plane, name

    def create(self, claims: Sequence[str], node: str, **spec: Any) -> Move:
        self._plane.kubectl("create", "--filename=-", input=json.dumps({
            "apiVersion": "lvmd.io/v1", "kind": "VolumeMove", "metadata": {"name": self.name},
            "spec": {"namespace": "default", "claims": list(claims), "targetNode": node, **spec}}))
        return self

    def read(self) -> dict[str, Any]:
        return self._plane.read(f"{MOVES}/{self.name}") or {}

    def status(self) -> dict[str, Any]:
        return dict(self.read().get("status", {}))

    def change(self, **spec: Any) -> None:
        self._plane.kubectl("patch", "volumemove", self.name, "--type=merge",
                            f"--patch={json.dumps({'spec': spec})}")

    def delete(self) -> None:
        self._plane.kubectl("delete", "volumemove", self.name, "--ignore-not-found", "--timeout=300s")

    def advice(self, claim: str, words: str) -> str:
        """The command with these words in the message of the claim; empty if there is none."""
        message = "".join(volume.get("message", "") for volume in self.status().get("volumes", ())
                          if volume["claim"] == claim)
        return next((command for command in re.findall("`(.*?)`", message) if words in command), "")

    def phases(self) -> list[str]:
        """The phases that its events show, without repetitions."""
        events = (self._plane.read("/api/v1/namespaces/default/events?fieldSelector="
                                   f"involvedObject.uid={self.read()['metadata']['uid']}") or {})["items"]
        events.sort(key=lambda event: int(event["metadata"]["resourceVersion"]))
        return list(dict.fromkeys(event["reason"] for event in events))

    def wait(self, phase: str, words: str = "",
             holds: Callable[[dict[str, Any]], Any] = bool) -> dict[str, Any]:
        """Returns the status once it has this phase, these words in its message, and `holds`."""
        deadline = time.monotonic() + _WAIT_SECONDS
        while True:
            status = self.status()
            if status.get("phase") == phase and words in status.get("message", "") and holds(status):
                return status
            if time.monotonic() > deadline or status.get("phase") in set(FINAL) - {phase}:
                raise KubeError(f"VolumeMove {self.name} is not {phase} with '{words}': {status}\n"
                                + self._plane.kubectl("get", "logicalvolumes.topolvm.io", "-o=wide"))
            time.sleep(0.2)


class MovesFixture(Fixture):
    """Two nodes, whose reconcilers reach each other through the host. `replica` runs the moves."""

    reconciler_flags: tuple[str, ...] = ()

    def _start_nodes(self) -> list[ClusterNode]:
        self.replica = MovesReplica(self.plane, self.controller.token)
        self._stack.callback(self.replica.stop)
        nodes = [self._start_node(name, f"--move-address={GUEST_VIEW_OF_HOST}:{{move_port}}",
                                  *self.reconciler_flags) for name in (NODE, SECOND_NODE)]
        for node in nodes:
            wait_for_feature(self.plane, node.name)
        return nodes


def wait_for_feature(plane: ControlPlane, node: str) -> None:
    key = FEATURE.replace(".", r"\.")
    plane.kubectl("wait", f"node/{node}", f"--for=jsonpath={{.metadata.annotations.{key}}}=1",
                  "--timeout=300s")
