"""The activity of a daemon without requests: LVM commands, processor time, wake-ups."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass

from tools.testbed.vm import Machine

from .samples import BenchError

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
