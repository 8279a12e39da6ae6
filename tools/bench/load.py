"""`./dev bench load`: lvmd's memory over many calls."""

import json
from pathlib import Path
from typing import Any

from tools.testbed.errors import DevError
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine

from . import load_report, programs, fixture
from .bench_vm import bench_vm
from .options import Options
from .report import table
from .run import Run
from .samples import BenchError

_SERIES = 1000
# Ten parts of a thousand calls, of all kinds. One more change cleans up.
_PARTS = 10
_READS = 249
_CHANGES = 1
_CALLS = 4 * _READS + 7 * _CHANGES


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, prints the table and writes load.json into `output`."""
    del options
    told = Run("./dev bench load")
    with bench_vm(progress) as machine:
        try:
            with progress.step("making the volume group"):
                fixture.make_group(machine)
            with fixture.running(machine, fixture.OURS):
                with progress.step(f"{_SERIES} volumes, one after the other"):
                    programs.create_volumes(machine, fixture.OURS.socket, _SERIES)
                stored = {**_memory(machine, progress), "run": told.told(machine)}
        except BenchError as error:
            raise DevError(str(error)) from error
    (output / "load.json").write_text(json.dumps(stored, indent=2) + "\n", encoding="utf-8")
    print(f"\n{table('lvmd alone', load_report.rows(stored))}\n", flush=True)
    return 0


def _memory(machine: Machine, progress: Progress) -> dict[str, Any]:
    volumes = fixture.count_volumes(machine)
    samples = [fixture.memory(machine, fixture.OURS)]
    for part in range(1, _PARTS + 1):
        with progress.step(f"memory after {part * _CALLS} calls, {volumes} volumes"):
            programs.bench_client(machine, fixture.OURS.socket, lambda text: None, reads=_READS,
                                  changes=_CHANGES)
            samples.append(fixture.memory(machine, fixture.OURS))
    return load_report.memory(volumes, _CALLS, samples)
