"""The base class of the cases with the real scheduler, sidecars and csi-controller, and simulated
nodes."""

import functools
import shutil
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from tests.kubernetes.support.fixture_case import FixtureCase
from tools.testbed import paths
from tools.testbed.cluster import csi_controller, installation, objects, simulation
from tools.testbed.cluster.controller import Controller
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.installation import THIN
from tools.testbed.cluster.simulation import (CAPACITIES, CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUMES,
                                              SimulatedNodes)
from tools.testbed.kube import ControlPlane
from tools.testbed.kube.client import Client, Object, in_parallel

SNAPSHOTS = "/apis/snapshot.storage.k8s.io/v1/namespaces/default/volumesnapshots"
SETS = "/apis/apps/v1/namespaces/default/statefulsets"
# The StorageClasses of `installation` that wait for a pod.
_CLASSES = 3


class SimulatedFixture:
    def __init__(self) -> None:
        self.workdir = paths.LOGS / f"{paths.SUITE}.kubernetes"
        shutil.rmtree(self.workdir, ignore_errors=True)
        with ExitStack() as stack:
            self.plane = stack.enter_context(
                ControlPlane(paths.CACHE / "go", self.workdir, say, controllers=True))
            self.token = installation.install(self.plane, paths.CACHE / "go",
                                              csi_controller.MANIFESTS)
            self.client = Client(self.plane)
            self._stack = stack.pop_all()

    def describe(self) -> str:
        shown = self.plane.kubectl("get", "nodes,pods,pvc,pv,logicalvolumes.topolvm.io",
                                   "--output=wide").splitlines()
        log = (self.workdir / "csi-controller.log").read_text().splitlines()
        return "\n".join([*shown[:100], *[line for line in log if "GetCapacity" not in line][-30:]])

    def close(self) -> None:
        self._stack.close()


@functools.cache
def _fixture() -> SimulatedFixture:
    return kept(SimulatedFixture)


class SimulatedCase(FixtureCase):
    """Each case has its own nodes and its own run of csi-controller."""

    fixture: SimulatedFixture
    # Kubernetes deletes the pods of a deleted node after a minute or more.
    limit_seconds = 420.0

    def setUp(self) -> None:
        self.fixture = _fixture()
        self.client = self.fixture.client
        self.nodes = self.enterContext(SimulatedNodes(self.client))
        self.addCleanup(self.remove_everything)
        self.addCleanup(lambda: self.assertEqual(self.nodes.errors, []))

    def start(self, rooms: dict[str, int], *flags: str) -> None:
        """Returns once the scheduler can know the capacity of these nodes."""
        self.nodes.add(rooms)
        self.controller = self.enterContext(Controller(
            self.fixture.plane, self.fixture.token, self.fixture.workdir, say,
            # The chart's interval, because a shorter one would hide a stale capacity.
            {"csi-controller": flags, "csi-provisioner": ()}))
        self.wait("the capacities are published",
                  lambda: self.client.count(CAPACITIES) == _CLASSES * len(rooms))

    def remove_everything(self) -> None:
        contents = "/apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents"
        capacities = CAPACITIES.replace("/v1/", f"/v1/namespaces/{csi_controller.NAMESPACE}/")
        for path in (SETS, PODS, SNAPSHOTS, contents, CLAIMS, PERSISTENT_VOLUMES, VOLUMES,
                     simulation.NODES, simulation.CSI_NODES, capacities):
            self.client.call("DELETE", path)
            in_parallel(lambda item, path=path: self.client.call(  # type: ignore[misc]
                "PATCH", f"{path}/{item['metadata']['name']}", {"metadata": {"finalizers": None}}),
                self.client.items(path))

    def wait(self, what: str, attempt: Callable[[], Any]) -> Any:
        return self.eventually(what, attempt, lambda: self.nodes.errors)

    def read(self, path: str, name: str) -> Object:
        """Empty if there is no such object."""
        return self.fixture.plane.read(f"{path}/{name}") or {}

    def claim(self, name: str, source: dict[str, str] | None = None, kind: str = THIN) -> None:
        self.client.must("POST", CLAIMS, objects.claim(name, kind, "1Gi", source=source))

    def claim_with_pod(self, name: str, node: str = "",
                       source: dict[str, str] | None = None) -> None:
        self.claim(name, source)
        self.client.must("POST", PODS, simulation.pod(name, [name], node))

    def node_of_pod(self, name: str) -> str:
        return str(self.wait(f"the pod {name} has a node",
                             lambda: self.read(PODS, name).get("spec", {}).get("nodeName")))

    def volume_of(self, claim: str) -> Object:
        """The LogicalVolume, once the claim is bound."""
        return self.read(VOLUMES, self.wait(
            f"the claim {claim} is bound",
            lambda: self.read(CLAIMS, claim).get("spec", {}).get("volumeName")))

    def used_volume(self, name: str, node: str) -> Object:
        """The LogicalVolume of a new claim, whose pod has come and gone."""
        self.claim_with_pod(name, node)
        self.node_of_pod(name)
        self.client.must("DELETE", f"{PODS}/{name}")
        return self.volume_of(name)
