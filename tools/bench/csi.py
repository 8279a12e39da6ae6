"""`./dev bench csi`: from a claim to a volume in a pod, with lvmd's driver and with TopoLVM's, in one
cluster."""

import json
import math
import time
from pathlib import Path
from typing import Any

from tools.testbed import vm
from tools.testbed.cluster import objects
from tools.testbed.cluster.installation import AT_ONCE, THICK
from tools.testbed.errors import DevError
from tools.testbed.go.build import GoToolsError
from tools.testbed.kube import KubeError
from tools.testbed.progress import Progress
from tools.testbed.vm_session import install_tree

from . import csi_report, csi_fixture
from .api_connection import CLAIMS, PODS
from .bench_vm import TREE
from .claim_sightings import (
    BOUND, CLAIM, CREATED, GONE, LOGICAL_VOLUME, POD, REQUESTED, RUNNING, SCHEDULED, VOLUME)
from .claim_watch import ClaimWatch
from .csi_report import Steps, Taken
from .csi_fixture import OURS, PEER, CsiFixture, Driver
from .options import Options
from .report import table
from .run import Run
from .samples import BenchError

# Each round has a turn of both drivers, and gives a ratio of its own. The order changes from round to
# round, so that a change of the host's speed favours neither.
_ROUNDS = ((PEER, OURS), (OURS, PEER)) * 3
_SIZE = "64Mi"
# A run with few pods also has fewer claims at once.
_CLAIMS_PER_POD = 5
_AT_ONCE = 50


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, with a separate control plane on the host. Prints the table and
    writes csi.json into `output`."""
    told = Run(f"./dev bench csi {options.csi_words()}")
    install_tree(progress, TREE)
    stored: dict[str, Any] = {}
    try:
        with csi_fixture.running() as fixture:
            bench = _Bench(fixture, options.pods, progress)
            for number, drivers in enumerate(_ROUNDS[:options.pods]):
                for driver in drivers:
                    with progress.step(f"{driver.label} becomes the driver"):
                        fixture.become(driver)
                    bench.turn(driver, number)
                # Written after each round, because a later one may fail.
                stored = {**csi_report.content(bench.taken[OURS], bench.taken[PEER]),
                          "run": told.told(fixture.machine)}
                (output / "csi.json").write_text(json.dumps(stored, indent=2) + "\n",
                                                 encoding="utf-8")
    except (BenchError, KubeError, GoToolsError, vm.AgentError, vm.BuildError, vm.QemuError,
            vm.CommandFailed) as error:
        raise DevError(str(error)) from error
    print(f"\n{table('CSI drivers', csi_report.rows(stored))}\n", flush=True)
    return 0


class _Bench:
    """`taken` has the measurements of each driver. `pods` is the number of pods of a driver in all
    rounds together."""

    def __init__(self, fixture: CsiFixture, pods: int, progress: Progress) -> None:
        self.taken = {driver: Taken() for driver in (OURS, PEER)}
        self._fixture = fixture
        self._pods = pods
        self._progress = progress

    def turn(self, driver: Driver, number: int) -> None:
        """Measures this driver in the round `number`, counted from 0."""
        taken, label = self.taken[driver], f"{driver.label}, round {number + 1}"
        pods = math.ceil(self._pods / len(_ROUNDS))
        with self._progress.step(f"{label}: {pods} pods"), self._fixture.watch() as watch:
            # The provisioner may have just started, so the first pod does not count.
            self._run_pod(watch, f"pod-{number}-first")
            taken.rounds.append([self._run_pod(watch, f"pod-{number}-{each}") for each in range(pods)])
            if driver is OURS:
                name = f"encrypted-{number}"
                for each in objects.storage_class(name, {"device-class": "thick"}, "passphrase"):
                    self._fixture.plane.kubectl("apply", "--filename=-", input=json.dumps(each))
                taken.encrypted.append(self._run_pod(watch, name, name))
        if number == 0:
            count = min(_AT_ONCE, _CLAIMS_PER_POD * self._pods)
            with self._progress.step(f"{label}: {count} claims at once"):
                self._bind_at_once(taken, "claim", count)
        taken.memory.append(self._fixture.memory(driver))

    def _run_pod(self, watch: ClaimWatch, name: str, storage_class: str = THICK) -> Steps:
        """Runs a pod with a new claim, and removes both."""
        mounts = -self._fixture.seconds_in_mounts()
        with self._fixture.api() as api:
            begin = time.monotonic()
            volume = f"pvc-{api.create(CLAIMS, objects.claim(name, storage_class, _SIZE))}"
            api.create(PODS, objects.pod(name, "sleep infinity", {objects.PATH: name}))
            [running] = watch.wait(POD, [name], RUNNING)
            mounts += self._fixture.seconds_in_mounts()
            api.delete(PODS, name)
            api.delete(CLAIMS, name)
        for kind, of in ((POD, name), (VOLUME, volume), (LOGICAL_VOLUME, volume)):
            watch.wait(kind, [of], GONE)
        [requested] = watch.wait(LOGICAL_VOLUME, [volume], REQUESTED)
        [created] = watch.wait(LOGICAL_VOLUME, [volume], CREATED)
        [scheduled] = watch.wait(POD, [name], SCHEDULED)
        return Steps(request=requested - begin, creation=created - requested, binding=scheduled - created,
                     mounts=mounts, start=running - scheduled - mounts)

    def _bind_at_once(self, taken: Taken, prefix: str, count: int) -> None:
        names = [f"{prefix}-{number}" for number in range(count)]
        with self._fixture.watch() as watch, self._fixture.api() as api:
            begin = time.monotonic()
            uids = [api.create(CLAIMS, objects.claim(name, AT_ONCE, _SIZE)) for name in names]
            bound = max(watch.wait(CLAIM, names, BOUND, self._tell("bound"))) - begin
            begin = time.monotonic()
            for name in names:
                api.delete(CLAIMS, name)
            volumes = [f"pvc-{uid}" for uid in uids]
            gone = max(watch.wait(LOGICAL_VOLUME, volumes, GONE, self._tell("gone")) +
                       watch.wait(VOLUME, volumes, GONE)) - begin
        taken.at_once.append((count, bound, gone))

    def _tell(self, what: str) -> Any:
        return lambda text: self._progress.status(f"{what}: {text}")
