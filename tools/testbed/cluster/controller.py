"""csi-controller of this build and the sidecars of a CSI driver."""

import json
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any

from tools.testbed import paths
from tools.testbed.go.build import build
from tools.testbed.kube import ControlPlane, KubeError
from tools.testbed.kube.server_process import ServerProcess

from . import csi_controller

_SERVE_SECONDS = 30.0
_OURS = "csi-controller"
# Flags of the Deployment that need a pod. Each program runs once, so it needs no leader election.
_OF_A_POD = ("--leader-election", "--listen-address")
_FLAGS = {
    _OURS: ("--log-level=debug",),
    "csi-attacher": ("--reconcile-sync=5s", "--v=4"),
    # Only the sweep releases the snapshot of a claim that was deleted without a volume.
    "csi-provisioner": ("--capacity-poll-interval=5s", "--snapshot-orphan-sweep-interval=15s", "--v=4"),
    "csi-resizer": ("--v=4",),
    "csi-snapshotter": ("--v=4",),
    "snapshot-controller": ("--v=4",),
}
# It runs once in a cluster, and calls no driver.
_SNAPSHOT_CONTROLLER = "snapshot-controller"


class Controller:
    """Runs the containers of the Deployment csi-controller as processes of this host, from
    `__enter__` to `__exit__`. They have the Deployment's flags, and use `token` of its service
    account. Also runs snapshot-controller, with all rights.

    They also get flags for tests, which `flags` replaces by the name of the program. Their output
    is in `workdir`. Raises KubeError. A subclass for another driver has its own `namespace`,
    `find_programs` and `start`.
    """

    namespace = csi_controller.NAMESPACE

    def __init__(self, plane: ControlPlane, token: str, workdir: Path,
                 progress: Callable[[str], None],
                 flags: Mapping[str, Sequence[str]] | None = None) -> None:
        self.plane = plane
        self.token = token
        self._flags = {**_FLAGS, **(flags or {})}
        self._workdir = workdir
        self.progress = progress
        # The first one is csi-controller.
        self._containers: list[dict[str, Any]] = []
        self._programs: dict[str, Path] = {}
        self._processes: list[ServerProcess] = []
        self._directory = Path()
        self.socket = Path()

    def __enter__(self) -> Controller:
        self._programs = self.find_programs()
        # The path of a Unix socket must be short.
        self._directory = Path(tempfile.mkdtemp(prefix="lvmd-csi-"))
        self.socket = self._directory / "csi.sock"
        try:
            self.start()
        except BaseException:
            self._close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        self._close()

    def find_programs(self) -> dict[str, Path]:
        """The programs that `start` runs, by name."""
        self._containers = csi_controller.pod_template(self.plane)["spec"]["containers"]
        sidecars = [container["name"] for container in self._containers[1:]]
        found = {name: build(name, paths.CACHE / "go", self.progress)
                 for name in (*sidecars, _SNAPSHOT_CONTROLLER)}
        return found | {_OURS: paths.INSTALL_TREE / "usr/bin" / _OURS}

    def start(self) -> None:
        file = self._workdir / f"{csi_controller.ACCOUNT}.kubeconfig"
        kubeconfig = csi_controller.write_kubeconfig(self.plane, self.token, file)
        for container in self._containers:
            name = container["name"]
            arguments = [word.replace("/csi/csi.sock", str(self.socket))
                         .replace("--capacity-ownerref-level=2", "--capacity-ownerref-level=-1")
                         for word in container["args"] if not word.startswith(_OF_A_POD)]
            self.run(name, [*arguments, *self._flags[name], f"--kubeconfig={kubeconfig}"])
        self.run(_SNAPSHOT_CONTROLLER, [f"--kubeconfig={self.plane.kubeconfig}",
                                        *self._flags[_SNAPSHOT_CONTROLLER]])

    def stop(self) -> None:
        """Ends all processes. Idempotent."""
        while self._processes:
            self._processes.pop().stop()

    def restart(self) -> None:
        """Restarts all processes, because a sidecar exits when it loses its driver, and kubelet
        would start it again."""
        self.stop()
        self.start()

    def kill(self) -> None:
        """Kills all processes, and starts them again."""
        while self._processes:
            self._processes.pop().kill()
        self.start()

    def call(self, method: str, **request: Any) -> str:
        """The response of csi.v1.Controller as JSON, or the error."""
        return subprocess.run(
            [build("grpcurl", paths.CACHE / "go", self.progress), "-plaintext", "-max-time", "60",
             "-import-path", paths.ROOT / "protos", "-proto", "csi.proto", "-d", json.dumps(request),
             f"unix://{self.socket}", f"csi.v1.Controller/{method}"], stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, check=False).stdout.strip()

    def describe(self) -> str:
        """Returns which processes have exited and the end of each log, for a failure message."""
        return "\n".join(f"── {process.name}{_end_of(process)}\n{process.log_end()}"
                         for process in self._processes)

    def _close(self) -> None:
        self.stop()
        shutil.rmtree(self._directory)

    def _wait_for_socket(self, process: ServerProcess) -> None:
        deadline = time.monotonic() + _SERVE_SECONDS
        while not self.socket.is_socket():
            process.check_alive()
            if time.monotonic() > deadline:
                raise KubeError(f"{process.name} has no socket after {_SERVE_SECONDS:.0f} s:\n"
                                f"{process.log_end()}")
            time.sleep(0.1)

    def run(self, name: str, arguments: list[str],
            environment: Mapping[str, str] | None = None) -> None:
        """Starts a program. Returns when the driver's socket exists. The first program creates
        it."""
        process = ServerProcess(self._programs[name], arguments, self._workdir / f"{name}.log",
                                {"NAMESPACE": self.namespace, **(environment or {})})
        self._processes.append(process)
        self._wait_for_socket(process)


def _end_of(process: ServerProcess) -> str:
    try:
        process.check_alive()
    except KubeError as error:
        return f", {str(error).splitlines()[0]}"
    return ""
