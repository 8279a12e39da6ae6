"""`./dev bench peer`: lvmd and TopoLVM's lvmd on the same volume group in one VM."""

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from tools.testbed.errors import DevError
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine
from tools.testbed.vm_session import go_program

from . import programs, report, fixture
from .bench_vm import bench_vm
from .options import Options
from .run import Run
from .samples import BenchError, Samples, joined
from .fixture import OURS, PEER, Daemon

# Each is measured early and late, so that a change of the host's speed favours neither.
_ORDER = (PEER, OURS, OURS, PEER)
# lvmd's reads take a few milliseconds, so many calls are cheap and more exact.
_OUR_READS = 200
# Without KVM, TopoLVM's lvmd needs 10 s for one call of each kind with 12 volumes, and 20 s with
# 1,010, so it gets fewer calls.
_PEER_SHARE = 0.5
_FEWEST_CALLS = 2


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, with each of these numbers of volumes in the group in turn. Prints
    the tables, and writes peer-VOLUMES.json for each number of volumes into `output`."""
    share = go_program("topolvm-lvmd", progress).parent
    with bench_vm(progress, share=share) as machine:
        try:
            measure(machine, options, progress, output)
        except BenchError as error:
            raise DevError(str(error)) from error
    return 0


def measure(machine: Machine, options: Options, progress: Progress, output: Path) -> None:
    """Like `run`, in a running VM. TopoLVM's lvmd must be at /mnt/topolvm-lvmd."""
    for size in sorted(options.volumes):
        told = Run(f"./dev bench peer {replace(options, volumes=(size,)).words()}")
        with progress.step(f"making a volume group with {size} volumes"):
            volumes = fixture.group_of(machine, size, options.activate)
        taken = _round(machine, options, volumes, progress)
        # Written after each round, because a later one takes long and may fail.
        stored = {"run": told.told(machine), **report.peer_report([taken])}
        if not options.keep_removed:
            (output / f"peer-{volumes}.json").write_text(json.dumps(stored, indent=2) + "\n",
                                                         encoding="utf-8")
        print(f"\n{report.peer_table(taken)}\n", flush=True)


def turns(calls: int) -> Iterator[tuple[Daemon, int, int]]:
    """The servers in the order of their measurement, with the number of changes and of reads
    each."""
    begun = set()
    for who in _ORDER:
        total = max(_FEWEST_CALLS, round(calls * _PEER_SHARE)) if who == PEER else calls
        changes = total // 2 if who in begun else (total + 1) // 2
        begun.add(who)
        yield who, changes, _OUR_READS // 2 if who == OURS else changes


def _round(machine: Machine, options: Options, volumes: int, progress: Progress) -> report.Round:
    times: dict[Daemon, list[Samples]] = {who: [] for who in _ORDER}
    memory = {OURS: 0, PEER: 0}
    for number, (who, changes, reads) in enumerate(turns(options.calls), 1):
        label = f"{who.label}, {volumes} volumes (turn {number} of {len(_ORDER)})"

        def tell(text: str, label: str = label) -> None:
            progress(f"{label}: {text}")

        keeps = options.keep_removed and who == OURS
        with progress.step(label), fixture.running(machine, who, keeps):
            if who == OURS:
                # Its reads are so short that all of them would compete with its start.
                programs.bench_client(machine, who.socket, lambda text: None, reads=reads)
            times[who].append(
                programs.bench_client(machine, who.socket, tell, reads=reads, changes=changes))
            # Measured after the calls, because memory use grows with work.
            memory[who] = max(memory[who], fixture.memory(machine, who).pss_kb)
            if keeps:
                fixture.release_all(machine)
        left = fixture.count_volumes(machine)
        if left != volumes:
            raise BenchError(f"{label} left {left} volumes of {volumes}: later times would be of "
                             "another group")
    return report.Round(volumes=volumes, ours=joined(times[OURS]), peer=joined(times[PEER]),
                        ours_kb=memory[OURS], peer_kb=memory[PEER])
