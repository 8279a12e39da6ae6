"""`./dev bench reconcile`: the reconciler between a Kubernetes API and lvmd."""

import json
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from tools.testbed.errors import DevError
from tools.testbed.go.build import GoToolsError
from tools.testbed.kube import KubeError
from tools.testbed.progress import Progress

from . import reconcile_report, reconcile_fixture
from .options import Options
from .reconcile_fixture import DEVICE_CLASS, NODE, ReconcileFixture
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
        with reconcile_fixture.running(progress) as fixture:
            for figures in _measure(fixture, options, progress):
                # Written after each figure, because a later one takes long and may fail.
                stored = {**stored, **figures, "run": told.told(fixture.machine)}
                (output / "reconcile.json").write_text(json.dumps(stored, indent=2) + "\n",
                                                       encoding="utf-8")
    except (BenchError, KubeError, GoToolsError) as error:
        raise DevError(str(error)) from error
    print(f"\n{table('lvmd-reconciler', reconcile_report.rows(stored))}\n", flush=True)
    return 0


def _measure(fixture: ReconcileFixture, options: Options,
             progress: Progress) -> Iterator[dict[str, Any]]:
    """The figures, in the order of their dependencies."""
    few, many, foreign = min(_FEW, options.own), options.own, options.foreign
    with progress.step("the first start"):
        # The first start also writes the node's capacity.
        fixture.start()
        fixture.settle()
    with progress.step(f"start with {few} own CRs"):
        _create(fixture, [f"own-{number:04}" for number in range(few)], progress)
        alone = _start_anew(fixture)
    with progress.step(f"start with {few} own and {foreign} foreign CRs"):
        _add_foreign(fixture, foreign, progress)
        among_foreign = _start_anew(fixture)
    yield {reconcile_report.STARTS: reconcile_report.starts(few, foreign, alone, among_foreign)}
    with progress.step(f"memory with {foreign} foreign CRs"):
        memory = _memory(fixture, few, foreign, progress)
    yield {reconcile_report.MEMORY: memory}
    with progress.step(f"making CRs until {many} are this node's"):
        _create(fixture, [f"own-{number:04}" for number in range(few, many)], progress)
    with progress.step(f"restart with {many} own CRs"):
        fixture.settle()
        restart = _restart(fixture, many, foreign, progress)
    yield {reconcile_report.RESTART: restart}


def _start_anew(fixture: ReconcileFixture) -> int:
    """Stops the reconciler when it is idle, and starts it without work. Returns the bytes of the
    start, in both directions."""
    fixture.settle()
    fixture.stop()
    before = fixture.relay.counted()
    fixture.start()
    fixture.settle()
    traffic = fixture.relay.counted() - before
    return traffic.sent + traffic.received


def _memory(fixture: ReconcileFixture, own: int, foreign: int, progress: Progress) -> dict[str, Any]:
    """Measures after the start and after work, because memory use grows with work."""
    samples = [fixture.memory()]
    names = [f"work-{number:04}" for number in range(_WORK)]
    _create(fixture, names, progress)
    samples.append(fixture.memory())
    _remove(fixture, names, progress)
    samples.append(fixture.memory())
    return reconcile_report.memory(own, foreign, samples)


def _restart(fixture: ReconcileFixture, own: int, foreign: int, progress: Progress) -> dict[str, Any]:
    """At each start, one CR is new. It was created while the reconciler was stopped."""
    first_writes = []
    for number in range(_RESTARTS):
        fixture.stop()
        name = f"new-{number:04}"
        with fixture.watch() as watch:
            fixture.api.create_volume(name, NODE, _SIZE, DEVICE_CLASS)
            begin = time.monotonic()
            fixture.start()
            [written] = watch.wait([name], _written, lambda text: None)
            watch.wait([name], _ready, lambda text: None)
        fixture.settle()
        first_writes.append((written - begin) * 1000)
        progress(f"restart {number + 1} of {_RESTARTS}: first write at {first_writes[-1]:.0f} ms")
    return reconcile_report.restart(own, foreign, first_writes)


def _create(fixture: ReconcileFixture, names: Sequence[str], progress: Progress) -> None:
    with fixture.watch() as watch:
        for name in names:
            fixture.api.create_volume(name, NODE, _SIZE, DEVICE_CLASS)
        watch.wait(names, _ready, lambda text: progress.status(f"volumes made: {text}"))


def _remove(fixture: ReconcileFixture, names: Sequence[str], progress: Progress) -> None:
    with fixture.watch() as watch:
        for name in names:
            fixture.api.delete_volume(name)
        watch.wait(names, _gone, lambda text: progress.status(f"volumes removed: {text}"))


def _add_foreign(fixture: ReconcileFixture, wanted: int, progress: Progress) -> None:
    for number in range(wanted):
        fixture.api.create_volume(f"foreign-{number:05}", f"node-{number // _OF_ONE_NODE:03}", _SIZE,
                                DEVICE_CLASS)
        progress.status(f"foreign CRs made: {number + 1} of {wanted}")


def _written(seen: Sighting) -> float | None:
    return seen.written


def _ready(seen: Sighting) -> float | None:
    return seen.ready


def _gone(seen: Sighting) -> float | None:
    return seen.gone
