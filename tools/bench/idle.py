"""`./dev bench idle`: the LVM commands, the processor time and the wake-ups of a daemon without
calls."""

import json
import re
from collections import Counter
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from tools.testbed.errors import DevError
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine
from tools.testbed.vm_session import go_program

from . import fixture, load_report, programs
from .bench_vm import bench_vm
from .options import Options
from .report import table
from .run import Run
from .samples import BenchError

_SECONDS = 600
# Go collects garbage every two minutes.
_PEER_SECONDS = 240
_VOLUMES = 100
# A reconciler that is connected to lvmd and has no objects.
_RECONCILER = """
mkdir -p /run/bench/manifests
systemd-run --quiet --collect --unit=bench-reconciler lvmd-reconciler --node-name bench \\
  --lvmd-socket {socket} --manifests /run/bench/manifests --state-dir /run/bench/state
"""
# LVM creates and deletes a file there for each lock that it takes, for any program.
_LOCKS = "/run/lock/lvm"
# The kernel reports every program that is started. The event stays enabled, because the kernel patches
# its own code at each change of it, and an emulated VM with two CPUs can hang while it does so.
_WATCH = """
set -eo pipefail
trace=/sys/kernel/tracing
mountpoint -q $trace || mount -t tracefs tracefs $trace
group=/sys/fs/cgroup$(systemctl show --value --property ControlGroup {unit})
micros() {{ awk '/^usage_usec/ {{print $2}}' "$group/cpu.stat"; }}
locks() {{ stat -c %y {locks}; }}
sleeps() {{
  for pid in $(find "$group" -name cgroup.procs -exec cat {{}} +); do
    awk -v sign=$1 -v name=$(</proc/$pid/comm) '/^Name/ {{thread = $2}}
      /^voluntary/ {{print "sleeps:", name "/" thread, sign $2}}' /proc/$pid/task/*/status
  done
}}
enable() {{ echo $1 >$trace/tracing_on; }}

before=$(locks)
vgs >/dev/null
[[ $(locks) != "$before" ]] || {{ echo "a command of LVM leaves {locks} as it was"; exit 1; }}

echo 1 >$trace/events/sched/sched_process_exec/enable
echo >$trace/trace
enable 1
sleeps -
used=$(micros)
before=$(locks)
sleep {seconds}
after=$(locks)
used=$(($(micros) - used))
sleeps +
enable 0
echo "microseconds: $used"
[[ $after == "$before" ]] && echo "locks: none" || echo "locks: taken"
cat $trace/trace
"""
_EXEC = re.compile(r"sched_process_exec: filename=(\S+) ")
_WRITTEN = re.compile(r"entries-in-buffer/entries-written: (\d+)/(\d+)")
_LVM = re.compile(r"(lvm|(lv|vg|pv)[a-z]+)$")


@dataclass(frozen=True)
class Idle:
    """For the daemon's unit, except the LVM commands: those are counted for the whole VM."""

    seconds: int
    lvm_commands: bool
    processor_percent: float
    wakeups: dict[str, int]
    """By PROCESS/THREAD: how often the threads of that name have gone to sleep."""


def run(progress: Progress, output: Path, options: Options) -> int:
    """Measures in a separate VM, prints the table and writes idle.json into `output`."""
    del options
    told = Run("./dev bench idle")
    with bench_vm(progress, share=go_program("topolvm-lvmd", progress).parent) as machine:
        try:
            with progress.step(f"idle for {_SECONDS} s with {_VOLUMES} volumes, and then TopoLVM"):
                stored = {**_measure(machine), "run": told.told(machine)}
        except BenchError as error:
            raise DevError(str(error)) from error
    (output / "idle.json").write_text(json.dumps(stored, indent=2) + "\n", encoding="utf-8")
    print(f"\n{table('without calls', load_report.rows(stored))}\n", flush=True)
    return 0


def _measure(machine: Machine) -> dict[str, Any]:
    fixture.make_group(machine)
    # In a run of lvmd before the idle one: up to five minutes after changes, the observer asks LVM
    # once whether dmeventd monitors the pools [P-HEALTH-9].
    with fixture.running(machine, fixture.OURS):
        programs.create_volumes(machine, fixture.OURS.socket, _VOLUMES - fixture.count_volumes(machine))
    with fixture.running(machine, fixture.OURS_WITH_CSI):
        machine.run(_RECONCILER.format(socket=fixture.OURS.socket), check=True)
        ours = watch(machine, fixture.OURS.unit, _SECONDS)
        machine.run("systemctl stop bench-reconciler", check=True)
    with fixture.running(machine, fixture.PEER):
        peer = watch(machine, fixture.PEER.unit, _PEER_SECONDS)
    return {load_report.IDLE: {"volumes": _VOLUMES, **asdict(ours)}, load_report.PEER_IDLE: asdict(peer)}


def watch(machine: Machine, unit: str, seconds: int) -> Idle:
    """The activity in this number of seconds. Raises BenchError if it can't be measured."""
    # Waits until the effects of the last change have ended.
    machine.run("udevadm settle && sleep 10", timeout=600, check=True)
    script = _WATCH.format(unit=unit, locks=_LOCKS, seconds=seconds)
    return parse(machine.run(script, timeout=seconds + 300, check=True).output, seconds)


def parse(output: str, seconds: int) -> Idle:
    """Parses the script's output."""
    told = dict(re.findall(r"^(microseconds|locks): (.*)$", output, re.MULTILINE))
    written = _WRITTEN.search(output)
    if len(told) != 2 or written is None:
        raise BenchError(f"unexpected output of the script that watches the idle lvmd:\n{output[:2000]}")
    if written[1] != written[2]:
        raise BenchError(f"the kernel's trace was too long: {written[1]} of {written[2]} entries")
    programs = [name.rsplit("/", 1)[-1] for name in _EXEC.findall(output)]
    if not programs:
        raise BenchError("the kernel's trace has no process at all, not even the watching one")
    wakeups: Counter[str] = Counter()
    for thread, count in re.findall(r"(?m)^sleeps: (\S+) (\S+)$", output):
        wakeups[thread] += int(count)
    return Idle(seconds=seconds, wakeups=dict(+wakeups),
                lvm_commands=told["locks"] != "none" or any(map(_LVM.match, programs)),
                processor_percent=int(told["microseconds"]) / 1e4 / seconds)
