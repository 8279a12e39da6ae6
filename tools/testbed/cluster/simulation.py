"""Simulated nodes for a real control plane: Node and CSINode objects without a kubelet, and one
stand-in for all their reconcilers. The scheduler assigns pods to them, but no pod runs."""

import re
import threading
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tools.testbed.kube import KubeError
from tools.testbed.kube.client import THREADS, Client, Object, in_parallel

from . import objects
from .installation import DRIVER, THICK, THIN

NODES = "/api/v1/nodes"
CSI_NODES = "/apis/storage.k8s.io/v1/csinodes"
CAPACITIES = "/apis/storage.k8s.io/v1/csistoragecapacities"
PERSISTENT_VOLUMES = "/api/v1/persistentvolumes"
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
PODS = "/api/v1/namespaces/default/pods"
VOLUMES = f"/apis/{DRIVER}/v1/logicalvolumes"
TOPOLOGY_KEY = f"topology.{DRIVER}/node"
FINALIZER = f"{DRIVER}/logicalvolume"
GIB = 1 << 30
_RESOURCE_EXHAUSTED = 8
_WATCH_SECONDS = 2


def tolerant(spec: dict[str, Any]) -> None:
    """Changes the spec of a pod for nodes without a kubelet, which Kubernetes taints and on which
    nothing confirms the end of a pod."""
    spec["tolerations"] = [{"operator": "Exists"}]
    spec["terminationGracePeriodSeconds"] = 0


def pod(name: str, claims: Iterable[str], node: str = "") -> Object:
    """A pod with these claims. With `node`, the scheduler can choose only that node."""
    made = objects.pod(name, "true", {f"/{claim}": claim for claim in claims})
    tolerant(made["spec"])
    if node:
        made["spec"]["nodeSelector"] = {TOPOLOGY_KEY: node}
    return made


class SimulatedNodes:
    """From `__enter__` to `__exit__`, creates and removes the volumes of the added nodes with the
    writes that lvmd-reconciler makes. It ignores changes from before `__enter__`. The classes THICK
    and THIN share the space of a node. Raises KubeError."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._lock = threading.Lock()
        self._room: dict[str, int] = {}
        # The size of each volume, by node and UID.
        self._volumes: dict[str, dict[str, int]] = {}
        self._stop = threading.Event()
        self._thread = threading.Thread()
        self.errors: list[BaseException] = []

    def __enter__(self) -> SimulatedNodes:
        version = self._client.must("GET", f"{VOLUMES}?limit=1")["metadata"]["resourceVersion"]
        self._stop.clear()
        self._thread = threading.Thread(target=self._watch, args=(version,))
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    def add(self, rooms: Mapping[str, int]) -> None:
        """Registers nodes, each with that many bytes. A node that was deleted keeps its volumes."""
        with self._lock:
            self._room |= rooms
        in_parallel(self._register, rooms)

    def power_off(self, node: str) -> None:
        """The node's objects stay, but nothing acts on them."""
        with self._lock:
            self._room.pop(node, None)

    def power_on(self, node: str, room: int) -> None:
        with self._lock:
            self._room[node] = room
        for volume in self._client.items(VOLUMES):
            self._act(volume)

    def delete(self, node: str) -> None:
        self.power_off(node)
        for path in (NODES, CSI_NODES):
            self._client.call("DELETE", f"{path}/{node}")

    def volumes(self, node: str) -> set[str]:
        with self._lock:
            return set(self._volumes.get(node, ()))

    def _register(self, node: str) -> None:
        resources = {"cpu": "16", "memory": "64Gi", "pods": "250"}
        self._client.must("POST", NODES, {
            "metadata": {"name": node, "annotations": self._capacities(node),
                         "labels": {TOPOLOGY_KEY: node, "kubernetes.io/hostname": node}},
            "status": {"allocatable": resources, "capacity": resources}})
        self._client.must("POST", CSI_NODES, {"metadata": {"name": node}, "spec": {
            "drivers": [{"name": DRIVER, "nodeID": node, "topologyKeys": [TOPOLOGY_KEY]}]}})

    def _free(self, node: str) -> int:
        return self._room.get(node, 0) - sum(self._volumes.get(node, {}).values())

    def _capacities(self, node: str) -> dict[str, str]:
        with self._lock:
            free = str(self._free(node))
        return {f"capacity.{DRIVER}/{name}": free for name in (THICK, THIN, "00default")}

    def _watch(self, version: str) -> None:
        # The events of a node are handled in order, as by a real node with one volume group.
        lanes = [ThreadPoolExecutor(1) for _ in range(THREADS)]
        try:
            while not self._stop.is_set():
                for event in self._client.watch(VOLUMES, version, _WATCH_SECONDS):
                    found = event["object"]
                    if event["type"] == "ERROR":
                        raise KubeError(f"the watch of the simulated nodes failed: {found}")
                    version = found["metadata"]["resourceVersion"]
                    if event["type"] in ("ADDED", "MODIFIED"):
                        lanes[hash(found["spec"]["nodeName"]) % THREADS].submit(self._act, found)
        except KubeError as error:
            self.errors.append(error)
        for lane in lanes:
            lane.shutdown()

    def _act(self, volume: Object) -> None:
        try:
            if volume["spec"]["nodeName"] in self._room:
                self._reconcile(volume)
        except Exception as error:
            self.errors.append(error)

    def _reconcile(self, volume: Object) -> None:
        """Makes one step. Its write causes the event for the next one."""
        metadata, node = volume["metadata"], volume["spec"]["nodeName"]
        has_finalizer = FINALIZER in metadata.get("finalizers", ())
        if "deletionTimestamp" in metadata:
            if has_finalizer:
                if "lvmd.io/abandon" not in metadata.get("annotations", {}):
                    with self._lock:
                        self._volumes.get(node, {}).pop(metadata["uid"], None)
                self._patch(volume, "", {"metadata": {"finalizers": None}})
                self._publish(node)
        elif not has_finalizer:
            self._patch(volume, "", {"metadata": {"finalizers": [FINALIZER]}})
        elif not volume.get("status"):
            size = _bytes(volume["spec"]["size"])
            with self._lock:
                if self._free(node) >= size:
                    self._volumes.setdefault(node, {})[metadata["uid"]] = size
                created = metadata["uid"] in self._volumes.get(node, ())
            self._patch(volume, "/status", {"status": (
                {"volumeID": metadata["uid"], "currentSize": volume["spec"]["size"]} if created
                else {"code": _RESOURCE_EXHAUSTED, "message": "the simulated node is full"})})
            self._publish(node)

    def _patch(self, volume: Object, subresource: str, patch: Object) -> None:
        metadata = volume["metadata"]
        patch.setdefault("metadata", {})["resourceVersion"] = metadata["resourceVersion"]
        answer = self._client.call("PATCH", f"{VOLUMES}/{metadata['name']}{subresource}", patch)
        # A newer event follows both.
        if answer.status not in (200, 404, 409):
            raise KubeError(f"{metadata['name']} cannot be changed: {answer.message}")

    def _publish(self, node: str) -> None:
        self._client.call("PATCH", f"{NODES}/{node}",
                          {"metadata": {"annotations": self._capacities(node)}})


def _bytes(quantity: str) -> int:
    found = re.fullmatch(r"(\d+)(Ki|Mi|Gi|Ti)?", quantity)
    if not found:
        raise KubeError(f"the simulated nodes do not understand the size {quantity}")
    return int(found[1]) << 10 * (None, "Ki", "Mi", "Gi", "Ti").index(found[2])
