"""`./dev bench csi`: from a claim to a volume in a pod, with lvmd's driver and with TopoLVM's, in one
cluster."""

from __future__ import annotations

import json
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
from .claim_sightings import BOUND, CLAIM, GONE, LOGICAL_VOLUME, POD, RUNNING, VOLUME
from .claim_watch import ClaimWatch
from .csi_report import Taken
from .csi_fixture import OURS, PEER, CsiFixture, Driver
from .options import Options
from .report import table
from .run import Run
from .samples import BenchError

_TURNS = (PEER, OURS, PEER, OURS)
_SIZE = "64Mi"
# A run with few pods also has fewer claims at once.
_CLAIMS_PER_POD = 5
_AT_ONCE = 50
# The time for the writes that follow the last change.
_SETTLE_SECONDS = 30.0
_IDLE_SECONDS, _SHORT_IDLE_SECONDS = 120, 20


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, with a separate control plane on the host. Prints the table and
    writes csi.json into `output`."""
    told = Run(f"./dev bench csi {options.csi_words()}")
    install_tree(progress, TREE)
    stored: dict[str, Any] = {}
    try:
        with csi_fixture.running() as fixture:
            bench = _Bench(fixture, options.pods, progress)
            for number, driver in enumerate(_TURNS):
                with progress.step(f"{driver.label} becomes the driver"):
                    fixture.become(driver)
                bench.turn(driver, number // 2)
                if number % 2 == 1:
                    # Written after each pair of turns, because a later one may fail.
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
    """`taken` has the measurements of each driver. `pods` is the number of pods of a driver in both
    turns together."""

    def __init__(self, fixture: CsiFixture, pods: int, progress: Progress) -> None:
        self.taken = {driver: Taken() for driver in (OURS, PEER)}
        self._fixture = fixture
        self._pods = pods
        self._progress = progress

    def turn(self, driver: Driver, turn: int) -> None:
        """Measures the first (0) or the second (1) turn of this driver."""
        taken, last = self.taken[driver], turn == 1
        pods = (self._pods + 1) // 2
        label = f"{driver.label}, turn {turn + 1}"
        with self._progress.step(f"{label}: {pods} pods, one after the other"):
            self._run_pods(taken, f"pod-{turn}", pods)
        if driver is OURS:
            with self._progress.step(f"{label}: {pods} pods with encrypted claims"):
                self._run_encrypted_pods(taken, f"encrypted-{turn}", pods)
        if not last:
            with self._progress.step(f"{label}: {self._at_once} claims at once"):
                self._bind_at_once(taken, f"claim-{turn}", self._at_once)
        with self._progress.step(f"{label}: memory"):
            taken.memory.append(self._fixture.memory(driver))
        if driver is OURS and last:
            with self._progress.step(f"{label}: idle"):
                self._idle(taken)

    @property
    def _at_once(self) -> int:
        return min(_AT_ONCE, _CLAIMS_PER_POD * self._pods)

    def _run_pods(self, taken: Taken, prefix: str, count: int) -> None:
        """Runs one pod after the other, each with its own claim. The first pod is not measured,
        because the provisioner may have just started."""
        with self._fixture.watch() as watch:
            self._run_pod(watch, f"{prefix}-first")
            for number in range(count):
                taken.claims.append(self._run_pod(watch, f"{prefix}-{number}"))
                self._progress.status(f"{number + 1} of {count} pods ran")

    def _run_encrypted_pods(self, taken: Taken, name: str, count: int) -> None:
        for each in objects.storage_class(name, {"device-class": "thick"}, "passphrase"):
            self._fixture.plane.kubectl("apply", "--filename=-", input=json.dumps(each))
        with self._fixture.watch() as watch:
            taken.encrypted += [self._run_pod(watch, f"{name}-{number}", name)
                                for number in range(count)]

    def _run_pod(self, watch: ClaimWatch, name: str, storage_class: str = THICK) -> float:
        """The milliseconds until the pod runs. Claim and pod are removed."""
        with self._fixture.api() as api:
            begin = time.monotonic()
            volume = f"pvc-{api.create(CLAIMS, objects.claim(name, storage_class, _SIZE))}"
            api.create(PODS, objects.pod(name, "sleep infinity", {objects.PATH: name}))
            [running] = watch.wait(POD, [name], RUNNING)
            api.delete(PODS, name)
            api.delete(CLAIMS, name)
        for kind, of in ((POD, name), (VOLUME, volume), (LOGICAL_VOLUME, volume)):
            watch.wait(kind, [of], GONE)
        return (running - begin) * 1000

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

    def _idle(self, taken: Taken) -> None:
        seconds = _IDLE_SECONDS if self._at_once == _AT_ONCE else _SHORT_IDLE_SECONDS
        time.sleep(_SETTLE_SECONDS)
        begin = self._fixture.audited_bytes()
        time.sleep(seconds)
        taken.idle = (seconds, self._fixture.requests_since(begin))
