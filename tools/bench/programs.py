"""Runs the measuring program in the VM and parses its output."""

import shlex
from collections.abc import Callable
from statistics import median

from tools.testbed.vm import Machine

from .samples import BenchError, Samples, parse_line

Report = Callable[[str], None]

DIRECTORY = "/usr/libexec/lvmd/bench"
# The limit of one run of a program. The longest takes a third of it on a quiet host without KVM.
_LIMIT_SECONDS = 45 * 60


def bench_client(machine: Machine, socket: str, report: Report, *, reads: int = 0,
                 changes: int = 0) -> Samples:
    """The times of the four calls that change nothing and of the six that do, with this number of
    each, for the daemon at `socket`."""
    words = ["bench-client", "--socket", socket, "--reads", str(reads), "--changes", str(changes)]
    return _run(machine, words, report)


def create_volumes(machine: Machine, socket: str, count: int) -> None:
    """Creates this number of thick volumes of one extent, which stay."""
    _run(machine, ["bench-client", "--socket", socket, "--series", str(count)], lambda text: None)


def _run(machine: Machine, words: list[str], report: Report) -> Samples:
    command = shlex.join([f"{DIRECTORY}/{words[0]}", *words[1:]])
    unread = b""

    def take(data: bytes) -> None:
        nonlocal unread
        *lines, unread = (unread + data).split(b"\n")
        for line in lines:
            report(_told(line.decode(errors="replace")))

    done = machine.run(command, timeout=_LIMIT_SECONDS, on_output=take)
    if done.timed_out:
        raise BenchError(f"{command} did not end within {_LIMIT_SECONDS // 60} minutes")
    if done.exit_code != 0:
        raise BenchError(f"{command} ended with exit code {done.exit_code}:\n{done.output}")
    return dict(parse_line(line) for line in done.output.splitlines() if _has_times(line))


def _has_times(line: str) -> bool:
    """Libraries may print warnings to stderr, which is included."""
    return line.startswith("{")


def _told(line: str) -> str:
    if not _has_times(line):
        return line
    try:
        call, times = parse_line(line)
    except BenchError:  # reported when the program has ended
        return line
    return f"{call}: p50 {median(times):.1f} ms"
