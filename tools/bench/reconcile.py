"""`./dev bench reconcile`: the reconciler between a Kubernetes API and lvmd."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from tools.testbed.errors import DevError
from tools.testbed.go.build import GoToolsError
from tools.testbed.kube import KubeError
from tools.testbed.progress import Progress

from . import reconcile_report, reconcile_stage
from .options import Options
from .reconcile_stage import DEVICE_CLASS, NODE, ReconcileStage
from .report import table
from .run import Run
from .samples import BenchError
from .sightings import Sighting

_FEW = 100
# Foreign CRs belong to nodes without a reconciler. Each node has this number of them.
_OF_ONE_NODE = 100
_SIZE = "4Mi"
# The work of the reconciler before its memory is measured again.
_WORK = 10
_RESTARTS = 3


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, with a separate Kubernetes API on the host. Prints the table and
    writes reconcile.json into `output`."""
    told = Run(f"./dev bench reconcile {options.reconcile_words()}")
    stored: dict[str, Any] = {}
    try:
        with reconcile_stage.running(progress) as stage:
            for figures in _measure(stage, options, progress):
                # Written after each figure, because a later one takes long and may fail.
                stored = {**stored, **figures, "run": told.told(stage.machine)}
                (output / "reconcile.json").write_text(json.dumps(stored, indent=2) + "\n",
                                                       encoding="utf-8")
    except (BenchError, KubeError, GoToolsError) as error:
        raise DevError(str(error)) from error
    print(f"\n{table('lvmd-reconciler', reconcile_report.rows(stored))}\n", flush=True)
    return 0


def _measure(stage: ReconcileStage, options: Options,
             progress: Progress) -> Iterator[dict[str, Any]]:
    """The figures, in the order of their dependencies."""
    few, many, foreign = min(_FEW, options.own), options.own, options.foreign
    with progress.step("the first start"):
        # The first start also writes the node's capacity.
        stage.start()
        stage.settle()
    with progress.step(f"start with {few} own CRs"):
        _create(stage, [f"own-{number:04}" for number in range(few)], progress)
        alone = _start_anew(stage)
    with progress.step(f"start with {few} own and {foreign} foreign CRs"):
        _add_foreign(stage, foreign, progress)
        among_foreign = _start_anew(stage)
    yield {reconcile_report.STARTS: reconcile_report.starts(few, foreign, alone, among_foreign)}
    with progress.step(f"memory with {foreign} foreign CRs"):
        memory = _memory(stage, few, foreign, progress)
    yield {reconcile_report.MEMORY: memory}
    with progress.step(f"making CRs until {many} are this node's"):
        _create(stage, [f"own-{number:04}" for number in range(few, many)], progress)
    with progress.step(f"restart with {many} own CRs"):
        stage.settle()
        restart = _restart(stage, many, foreign, progress)
    yield {reconcile_report.RESTART: restart}


def _start_anew(stage: ReconcileStage) -> int:
    """Stops the reconciler when it is idle, and starts it without work. Returns the bytes of the
    start, in both directions."""
    stage.settle()
    stage.stop()
    before = stage.relay.counted()
    stage.start()
    stage.settle()
    traffic = stage.relay.counted() - before
    return traffic.sent + traffic.received


def _memory(stage: ReconcileStage, own: int, foreign: int, progress: Progress) -> dict[str, Any]:
    """Measures after the start and after work, because memory use grows with work."""
    samples = [stage.memory()]
    names = [f"work-{number:04}" for number in range(_WORK)]
    _create(stage, names, progress)
    samples.append(stage.memory())
    _remove(stage, names, progress)
    samples.append(stage.memory())
    return reconcile_report.memory(own, foreign, samples)


def _restart(stage: ReconcileStage, own: int, foreign: int, progress: Progress) -> dict[str, Any]:
    """At each start, one CR is new. It was created while the reconciler was stopped."""
    first_writes = []
    for number in range(_RESTARTS):
        stage.stop()
        name = f"new-{number:04}"
        with stage.watch() as watch:
            stage.api.create_volume(name, NODE, _SIZE, DEVICE_CLASS)
            begin = time.monotonic()
            stage.start()
            [written] = watch.wait([name], _written, lambda text: None)
            watch.wait([name], _ready, lambda text: None)
        stage.settle()
        first_writes.append((written - begin) * 1000)
        progress(f"restart {number + 1} of {_RESTARTS}: first write at {first_writes[-1]:.0f} ms")
    return reconcile_report.restart(own, foreign, first_writes)


def _create(stage: ReconcileStage, names: Sequence[str], progress: Progress) -> None:
    with stage.watch() as watch:
        for name in names:
            stage.api.create_volume(name, NODE, _SIZE, DEVICE_CLASS)
        watch.wait(names, _ready, lambda text: progress.status(f"volumes made: {text}"))


def _remove(stage: ReconcileStage, names: Sequence[str], progress: Progress) -> None:
    with stage.watch() as watch:
        for name in names:
            stage.api.delete_volume(name)
        watch.wait(names, _gone, lambda text: progress.status(f"volumes removed: {text}"))


def _add_foreign(stage: ReconcileStage, wanted: int, progress: Progress) -> None:
    for number in range(wanted):
        stage.api.create_volume(f"foreign-{number:05}", f"node-{number // _OF_ONE_NODE:03}", _SIZE,
                                DEVICE_CLASS)
        progress.status(f"foreign CRs made: {number + 1} of {wanted}")


def _written(seen: Sighting) -> float | None:
    return seen.written


def _ready(seen: Sighting) -> float | None:
    return seen.ready


def _gone(seen: Sighting) -> float | None:
    return seen.gone
