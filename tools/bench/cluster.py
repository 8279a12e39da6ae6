"""`./dev bench cluster`: csi-controller and TopoLVM's controller in a simulated cluster."""

import json
import re
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from tools.testbed import paths
from tools.testbed.cluster import objects, simulation
from tools.testbed.cluster.installation import AT_ONCE, DRIVER, THICK
from tools.testbed.cluster.simulation import (
    CAPACITIES, CLAIMS, GIB, PERSISTENT_VOLUMES, PODS, TOPOLOGY_KEY, VOLUMES,
)
from tools.testbed.errors import DevError
from tools.testbed.go import build as go
from tools.testbed.kube import KubeError
from tools.testbed.kube.client import Object, in_parallel
from tools.testbed.progress import Progress

from . import cluster_report, cluster_fixture, results
from .cluster_fixture import (
    OURS, PEER, REAL_NODES, RECONCILER, ClusterFixture, Driver, fetch, seconds_until, usage,
)
from .options import Options
from .run import Run
from .samples import BenchError

# More PersistentVolumes and claims keep kube-controller-manager busy on two CPUs.
_MOST_CLAIMS = 15_000
# With thousands of nodes, the scheduler needs many seconds for each pod.
_NEW_CLAIMS, _NEW_CLAIMS_OF_LARGE_CLUSTER, _LARGE_CLUSTER = 100, 10, 1000
# TopoLVM's controller needs about 110 KiB for each volume, so more could exhaust the host's memory.
_MOST_VOLUMES_OF_PEER = 30_000
_CLASSES = 2
_CALLS = 20
_IDLE_SECONDS = 30
_SIZE = "32Mi"


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures each size in a new cluster. Prints the table and writes cluster-NODES.json into
    `output`."""
    for nodes, volumes in options.clusters:
        told = Run(f"./dev bench cluster --nodes {nodes} --volumes {volumes}")
        size = {"nodes": nodes, "volumes": volumes, "claims": min(volumes, _MOST_CLAIMS)}
        try:
            with cluster_fixture.running(progress) as fixture:
                # Written after each figure, because a later one takes long and may fail.
                for figures in _measure(fixture, size):
                    size |= figures
                    (output / f"cluster-{nodes}.json").write_text(
                        json.dumps({"sizes": [size], "run": told.on_host()}, indent=2) + "\n")
        except (BenchError, KubeError, go.GoToolsError) as error:
            raise DevError(str(error)) from error
    print(f"\n{cluster_report.table(output)}\n", flush=True)
    results.draw(progress, output)
    return 0


def _measure(fixture: ClusterFixture, size: dict[str, Any]) -> Iterator[dict[str, Any]]:
    step = fixture.progress.step
    with step("the life of a volume on a real reconciler"), Driver(fixture, OURS):
        model, requests = _life_of_a_volume(fixture)
    yield {"requests_of_a_volume": requests}
    names = [f"node-{number:05}.cluster.example.com"
             for number in range(size["nodes"] - len(REAL_NODES))]
    with step(f"creating {size['nodes']} nodes and {size['volumes']} volumes"):
        fixture.nodes.add(dict.fromkeys(names, 1000 * GIB))
        fixture.store(cluster_fixture.copies(model, names, size["volumes"], size["claims"]))
        # Such a list times out until the API server's cache has caught up with etcd.
        seconds_until("the API server has cached all volumes", lambda: fixture.client.call(
            "GET", f"{VOLUMES}?fieldSelector=spec.nodeName%3Dnone").status == 200)
    with step("creating capacity objects without a driver"):
        yield {"api_capacity_seconds": _create_capacities(fixture, _CLASSES * size["nodes"])}
    with Driver(fixture, OURS) as driver:
        yield {OURS: _measure_driver(fixture, driver, size)}
        with step("single calls"):
            yield _measure_calls(fixture, driver, names[-1])
        with step("an idle node"), fixture.counted() as idle:
            time.sleep(_IDLE_SECONDS)
        yield {"idle_requests": idle[RECONCILER].total() / len(REAL_NODES),
               "idle_controller_requests": idle[OURS].total(),
               RECONCILER: usage(fixture.reconcilers[0])}
        with step("a restart of the API server"):
            yield {"mib_after_second_list": _list_again(fixture, driver)}
    if size["volumes"] > _MOST_VOLUMES_OF_PEER:
        fixture.progress(f"{PEER} is not measured with more than {_MOST_VOLUMES_OF_PEER} volumes")
        return
    fixture.delete_capacities()
    with step("the control plane settles"):
        time.sleep(_IDLE_SECONDS)
    with Driver(fixture, PEER) as driver:
        yield {PEER: _measure_driver(fixture, driver, size)}


def _life_of_a_volume(fixture: ClusterFixture) -> tuple[dict[str, Object], dict[str, int]]:
    """The objects of a bound claim, and the requests of each program until they are gone."""
    client, name = fixture.client, "model-claim"
    seconds_until("the real nodes have capacity", lambda: sum(
        item["capacity"] != "0" for item in client.items(CAPACITIES)) == _CLASSES * len(REAL_NODES))
    with fixture.counted() as requests:
        _bind(fixture, [name], REAL_NODES[0])
        claim = client.must("GET", f"{CLAIMS}/{name}")
        seconds_until("the PersistentVolume is recorded",
                      lambda: "lvmd.io/persistent-volume" in str(client.items(VOLUMES)))
        model = {"claim": claim, **{
            kind: client.must("GET", f"{path}/{claim['spec']['volumeName']}")
            for kind, path in (("volume", PERSISTENT_VOLUMES), ("object", VOLUMES))}}
        _delete(fixture, [name], 0)
    return model, {program: found.total() for program, found in requests.items()}


def _bind(fixture: ClusterFixture, names: list[str], node: str = "") -> None:
    """Returns when the scheduler has assigned a pod with each of these new claims."""
    def create(name: str) -> None:
        fixture.client.must("POST", CLAIMS, objects.claim(name, THICK, _SIZE))
        fixture.client.must("POST", PODS, simulation.pod(name, [name], node))

    in_parallel(create, names)
    seconds_until("all pods have a node", lambda: not fixture.client.items(
        f"{PODS}?fieldSelector=spec.nodeName%3D&limit=1"))


def _delete(fixture: ClusterFixture, names: list[str], remaining: int) -> None:
    """Returns when only `remaining` PersistentVolumes exist."""
    fixture.client.must("DELETE", PODS)
    in_parallel(lambda name: fixture.client.must("DELETE", f"{CLAIMS}/{name}"), names)
    seconds_until("the volumes are deleted",
                  lambda: fixture.client.count(PERSISTENT_VOLUMES) == remaining)


def _create_capacities(fixture: ClusterFixture, count: int) -> float:
    """The seconds in which the API server creates that many objects. Leaves none."""
    path = CAPACITIES.replace("/v1/", "/v1/namespaces/default/")
    begin = time.monotonic()
    in_parallel(lambda number: fixture.client.must("POST", path, {
        "metadata": {"generateName": "csisc-"}, "storageClassName": "none", "capacity": "1Ti",
        "nodeTopology": {"matchLabels": {TOPOLOGY_KEY: f"node-{number}"}}}), range(count))
    seconds = time.monotonic() - begin
    fixture.delete_capacities()
    return seconds


def _measure_driver(fixture: ClusterFixture, driver: Driver, size: dict[str, Any]) -> dict[str, Any]:
    """The driver has just been started."""
    client, step = fixture.client, fixture.progress.step
    with step(f"{driver.name}: start"), fixture.nodes:
        # csi-provisioner begins when the controller is ready and its own caches are filled.
        ready = seconds_until("the first capacity is published", lambda: client.count(CAPACITIES))
        published = seconds_until("all capacity is published",
                                  lambda: client.count(CAPACITIES) >= _CLASSES * size["nodes"])
        # TopoLVM lists the LogicalVolumes only for its first volume.
        client.must("POST", CLAIMS, objects.claim("first", AT_ONCE, _SIZE))
        seconds_until("the first claim is bound",
                      lambda: client.must("GET", f"{CLAIMS}/first")["spec"].get("volumeName"))
    count = _NEW_CLAIMS_OF_LARGE_CLUSTER if size["nodes"] > _LARGE_CLUSTER else _NEW_CLAIMS
    with step(f"{driver.name}: {count} claims"), fixture.nodes:
        names = [f"new-{number}" for number in range(count)]
        begin = time.monotonic()
        _bind(fixture, names)
        rate = count / (time.monotonic() - begin)
        _delete(fixture, ["first", *names], size["claims"])
    if fixture.nodes.errors:
        raise BenchError(f"the simulated nodes have failed: {fixture.nodes.errors[0]!r}")
    return {"ready_seconds": ready, "capacity_seconds": published, "claims_per_second": rate,
            "usage": driver.usage()}


def _measure_calls(fixture: ClusterFixture, driver: Driver, node: str) -> dict[str, Any]:
    """The times come from csi-controller's metrics, because grpcurl takes far longer to start."""
    grpcurl = go.build("grpcurl", paths.CACHE / "go", fixture.progress)

    def spent(method: str) -> float:
        found = re.search(rf'call_seconds_sum{{method="{method}"}} (\S+)',
                          fetch(f"{driver.url}/metrics"))
        return float(found[1]) if found else 0.0

    def start(method: str, request: Object) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [grpcurl, "-plaintext", "-import-path", paths.ROOT / "protos", "-proto", "csi.proto",
             "-d", json.dumps(request), f"unix://{driver.socket}", f"csi.v1.Controller/{method}"],
            stdout=subprocess.DEVNULL)

    def milliseconds(method: str, request: Object) -> float:
        before = spent(method)
        if start(method, request).wait() != 0:
            raise BenchError(f"{method} has failed")
        return 1000 * (spent(method) - before)

    def metrics_milliseconds() -> float:
        begin = time.monotonic()
        fetch(f"{driver.url}/metrics")
        return 1000 * (time.monotonic() - begin)

    handle = fixture.client.items(f"{VOLUMES}?limit=1")[0]["metadata"]["uid"]
    deleted = {"volume_id": str(uuid.uuid4())}
    times = {"/metrics": median(metrics_milliseconds() for _ in range(_CALLS))} | {
        method: median(milliseconds(method, request) for _ in range(_CALLS))
        for method, request in (
            ("ListSnapshots", {"snapshot_id": handle}), ("DeleteVolume", deleted),
            ("GetCapacity", {"accessible_topology": {"segments": {TOPOLOGY_KEY: node}}}))}
    before = driver.usage()[OURS]["mib"]
    with fixture.counted() as requests:
        calls = [start("DeleteVolume", deleted) for _ in range(_CALLS)]
        if any([call.wait() for call in calls]):
            raise BenchError("DeleteVolume has failed")
        time.sleep(1)  # The API server logs a request after its response.
    return {"call_milliseconds": times, "deletion_requests": requests[OURS].total() / _CALLS,
            "deletion_growth_mib": driver.usage()[OURS]["mib"] - before}


def _list_again(fixture: ClusterFixture, driver: Driver) -> float:
    """The peak memory of csi-controller once a new list has shown it an object that was added while
    the API server was down."""
    def objects_known() -> str:
        return str(re.findall(r"_objects{.*", fetch(f"{driver.url}/metrics")))

    before = objects_known()
    added = fixture.client.items(f"{VOLUMES}?limit=1")[0]
    added["metadata"] = {"name": "zz-last", "uid": str(uuid.uuid4())}
    with fixture.counted() as requests:
        fixture.plane.restart_api_server(
            lambda: fixture.store([(f"{DRIVER}/logicalvolumes/zz-last", added)]))
        seconds_until("csi-controller has listed the volumes", lambda: objects_known() != before)
        time.sleep(1)
    if not requests[OURS]["list logicalvolumes"]:
        raise BenchError("csi-controller has resumed its watch without a list")
    return driver.usage()[OURS]["mib"]
