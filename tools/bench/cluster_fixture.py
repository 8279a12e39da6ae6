"""The cluster of `./dev bench cluster`: a real control plane, simulated nodes, and a few real
reconcilers, whose lvmd has its volume groups in memory."""

import base64
import json
import os
import shutil
import subprocess
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Any

from tools.testbed import build, paths
from tools.testbed.cluster import csi_controller, installation
from tools.testbed.cluster.controller import Controller
from tools.testbed.cluster.installation import DRIVER
from tools.testbed.cluster.simulation import SimulatedNodes
from tools.testbed.go import build as go
from tools.testbed.kube import RECONCILER_USER, ControlPlane
from tools.testbed.kube.client import Client, Object
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports
from tools.testbed.progress import Progress

from . import api_audit
from .samples import BenchError

OURS, RECONCILER, PEER = "csi-controller", "lvmd-reconciler", "topolvm-controller"
SIDECARS = ("csi-provisioner", "csi-resizer", "csi-snapshotter")
REAL_NODES = ("real-0", "real-1")
_CONTROLLER, _RECONCILER = f"csi_controller/app/{OURS}", f"reconciler/app/{RECONCILER}"
_FAKE_LVMD = ("tests/support/fakes/fake-node", "lvmd/programs/lvmd-server")
# Nothing sends the heartbeats of the nodes. With its default of 20 requests a second,
# kube-controller-manager would limit both drivers to the same few claims a second.
_PLANE_FLAGS = {"kube-controller-manager": (
    "--controllers=*,-node-lifecycle-controller", "--kube-api-qps=200", "--kube-api-burst=400")}
# The most operations that etcd accepts in a transaction.
_TRANSACTION = 128
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url: str, body: Object | None = None) -> str:
    """Raises OSError."""
    with _OPENER.open(url, None if body is None else json.dumps(body).encode(), 60) as response:
        return str(response.read().decode())


def seconds_until(what: str, is_done: Callable[[], object], limit: float = 900) -> float:
    """Raises BenchError after `limit` seconds."""
    begin = time.monotonic()
    while not is_done():
        waited = time.monotonic() - begin
        if waited > limit:
            raise BenchError(f"not within {limit:.0f} s: {what}")
        time.sleep(min(max(waited / 50, 0.05), 2))
    return time.monotonic() - begin


def usage(process: ServerProcess) -> dict[str, float]:
    """The peak of its resident memory, and its CPU time."""
    process.check_alive()
    directory = Path(f"/proc/{process.pid}")
    peak = (directory / "status").read_text().split("VmHWM:")[1].split()[0]
    times = (directory / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return {"mib": round(int(peak) / 1024, 1),
            "cpu_seconds": sum(map(int, times)) / os.sysconf("SC_CLK_TCK")}


class Driver(Controller):
    """csi-controller or TopoLVM's controller, and the sidecars with the flags of lvmd's chart."""

    def __init__(self, fixture: ClusterFixture, name: str) -> None:
        [port] = free_ports(1)
        super().__init__(fixture.plane, fixture.token, fixture.workdir, fixture.progress, {
            OURS: (f"--listen-address=127.0.0.1:{port}",), "snapshot-controller": (),
            **dict.fromkeys(SIDECARS, ())})
        self.name = name
        self.url = f"http://127.0.0.1:{port}"
        self._built = fixture.built

    def find_programs(self) -> dict[str, Path]:
        return super().find_programs() | {
            OURS: self._built / _CONTROLLER,
            PEER: go.build("hypertopolvm", paths.CACHE / "go", self.progress)}

    def run(self, name: str, arguments: list[str],
            environment: Mapping[str, str] | None = None) -> None:
        if name == OURS and self.name == PEER:
            super().run(PEER, [
                PEER, f"--csi-socket={self.socket}", "--leader-election=false",
                "--enable-webhooks=false", "--metrics-bind-address=0",
                "--health-probe-bind-address=0"], {"KUBECONFIG": str(self.plane.kubeconfig)})
        elif name != "snapshot-controller":
            super().run(name, arguments, environment)

    def usage(self) -> dict[str, dict[str, float]]:
        return dict(zip((self.name, *SIDECARS), map(usage, self._processes), strict=True))


@dataclass
class ClusterFixture:
    plane: ControlPlane
    client: Client
    nodes: SimulatedNodes
    token: str
    workdir: Path
    built: Path
    """The build directory."""
    progress: Progress
    reconcilers: list[ServerProcess]

    @contextmanager
    def counted(self) -> Iterator[dict[str, api_audit.Requests]]:
        """Afterwards, the result has the requests of the block by program, without watches."""
        found: dict[str, api_audit.Requests] = {}
        with self.plane.audit_log.open() as log:
            log.seek(0, os.SEEK_END)
            yield found
            text = log.read()
        found |= api_audit.parse(text[:text.rfind("\n") + 1], (OURS, RECONCILER, *SIDECARS))

    def store(self, objects: Iterable[tuple[str, Object]]) -> None:
        """Writes objects into etcd, each with its key below /registry. That takes a tenth of the
        time of requests to the API server, which serves them like any others."""
        remaining = iter(objects)
        while batch := list(islice(remaining, _TRANSACTION)):
            fetch(f"{self.plane.etcd_url}/v3/kv/txn", {"success": [
                {"requestPut": {"key": _encoded(f"/registry/{key}"),
                                "value": _encoded(json.dumps(value))}} for key, value in batch]})

    def delete_capacities(self) -> None:
        prefix = "/registry/csistoragecapacities"
        fetch(f"{self.plane.etcd_url}/v3/kv/deleterange",
              {"key": _encoded(f"{prefix}/"), "range_end": _encoded(f"{prefix}0")})


def copies(model: Mapping[str, Object], nodes: list[str], volumes: int,
           claims: int) -> Iterator[tuple[str, Object]]:
    """Copies of the LogicalVolume, PersistentVolume and claim of one bound volume, for
    ClusterFixture.store(). Only the first `claims` have all three."""
    for found in model.values():
        found["metadata"].pop("resourceVersion", None)
    texts = {kind: json.dumps(found) for kind, found in model.items()}
    for number in range(volumes):
        claim_uid, claim = str(uuid.uuid4()), f"existing-{number}"
        new = {found["metadata"]["uid"]: str(uuid.uuid4()) for found in model.values()} | {
            model["claim"]["metadata"]["uid"]: claim_uid, model["claim"]["metadata"]["name"]: claim,
            REAL_NODES[0]: nodes[number % len(nodes)]}
        keys = {"object": f"{DRIVER}/logicalvolumes/pvc-{claim_uid}"}
        if number < claims:
            keys |= {"volume": f"persistentvolumes/pvc-{claim_uid}",
                     "claim": f"persistentvolumeclaims/default/{claim}"}
        for kind, key in keys.items():
            text = texts[kind]
            for old, value in new.items():
                text = text.replace(old, value)
            yield key, json.loads(text)


@contextmanager
def running(progress: Progress) -> Iterator[ClusterFixture]:
    """A new cluster with the classes THICK and THIN, the REAL_NODES, and no driver."""
    built = build.build(progress, replace(build.OPTIMIZED, targets=(_CONTROLLER, _RECONCILER)))
    fakes = build.build(progress, replace(build.GCC, targets=_FAKE_LVMD))
    workdir = paths.LOGS / "bench-cluster.kubernetes"
    shutil.rmtree(workdir, ignore_errors=True)
    with ExitStack() as stack:
        plane = stack.enter_context(ControlPlane(
            paths.CACHE / "go", workdir, progress, controllers=True,
            audited=(csi_controller.USER, RECONCILER_USER), flags=_PLANE_FLAGS))
        token = installation.install(plane, paths.CACHE / "go", csi_controller.MANIFESTS)
        plane.kubectl("delete", "storageclass", installation.THIN_XFS)
        plane.kubectl("delete", "daemonsets", "--all", "--all-namespaces")
        client = Client(plane)
        fixture = ClusterFixture(plane, client, SimulatedNodes(client), token, workdir, built, progress,
                             [])
        fixture.nodes.add(dict.fromkeys(REAL_NODES, 0))
        for node in REAL_NODES:
            fixture.nodes.power_off(node)
            fixture.reconcilers.append(_start_reconciler(fixture, node, fakes, stack))
        yield fixture


def _start_reconciler(fixture: ClusterFixture, node: str, fakes: Path,
                      stack: ExitStack) -> ServerProcess:
    # It ends with its standard input, which the stack closes.
    lvmd: Any = stack.enter_context(subprocess.Popen(
        [fakes / name for name in _FAKE_LVMD], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL, text=True))
    socket = lvmd.stdout.readline().strip().partition("=")[2]
    kubeconfig = csi_controller.write_kubeconfig(
        fixture.plane, installation.reconciler_token(fixture.plane, node).decode(),
        fixture.workdir / f"{node}.kubeconfig")
    process = ServerProcess(fixture.built / _RECONCILER, [
        "--store=kube", f"--node-name={node}", f"--kubeconfig={kubeconfig}",
        f"--lvmd-socket={socket}"], fixture.workdir / f"{node}.log")
    stack.callback(process.stop)
    return process


def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
