"""Runs other programs with their output in a log, and prints the end of the log when they fail. Ends
them with this process."""

import ctypes
import os
import signal
import subprocess
import sys
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

from .errors import DevError
from .paths import LOGS, ROOT
from .progress import Progress

_PR_SET_CHILD_SUBREAPER = 36
# The time that a process gets to clean up before it is killed.
_GRACE_SECONDS = 5
# A process that waits for a device does not end even after SIGKILL.
_KILL_SECONDS = 30


def end_normally_on_sigterm() -> None:
    """After SIGTERM, the run ends as after Ctrl-C, and all that it has started ends with it. Call it
    on the main thread."""
    def interrupt(number: int, frame: object) -> None:
        # Before the exception, at which subprocess.run() kills its child.
        _adopt_orphans()
        raise KeyboardInterrupt

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt)


def _adopt_orphans() -> None:
    """From now on, the children of a descendant that ends stay below this process."""
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def end_descendants() -> None:
    """Ends every process below this one, also in other sessions, and waits until they are gone.
    Afterwards no thread can start a process, so call it directly before the exit."""
    def refuse_start(event: str, arguments: object) -> None:
        if event == "subprocess.Popen":
            raise SystemExit

    sys.addaudithook(refuse_start)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    _adopt_orphans()
    deadline = time.monotonic() + _GRACE_SECONDS
    asked: set[int] = set()
    foreign: set[int] = set()
    while (pids := _descendants() - foreign) and time.monotonic() < deadline + _KILL_SECONDS:
        late = time.monotonic() > deadline
        for pid in pids if late else pids - asked:
            try:
                os.kill(pid, signal.SIGKILL if late else signal.SIGTERM)
            except (ProcessLookupError, PermissionError):  # it has ended, or runs through sudo
                foreign.add(pid)
        asked |= pids
        time.sleep(0.05)


def _descendants() -> set[int]:
    parents = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            state, parent = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[:2]
            if state != b"Z":
                parents[int(pid)] = int(parent)
    found = [os.getpid()]
    for ancestor in found:
        found += [pid for pid, parent in parents.items() if parent == ancestor]
    return set(found[1:])


@contextmanager
def thread_pool(threads: int) -> Iterator[ThreadPoolExecutor]:
    """A pool that does not wait for its work when an error or a signal ends the block."""
    pool = ThreadPoolExecutor(threads)
    try:
        yield pool
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def environment() -> dict[str, str]:
    """The environment of tools: messages in English, and a compiler cache in the working tree."""
    env = dict(os.environ, LC_ALL="C.UTF-8", PYTHONPATH=str(ROOT))
    env.setdefault("CCACHE_DIR", str(ROOT / ".cache" / "ccache"))
    # Without these, ccache caches nothing that was compiled with a precompiled header.
    env.setdefault("CCACHE_SLOPPINESS", "pch_defines,time_macros")
    return env


def logged(
    label: str, command: Sequence[str | Path], progress: Progress, *, log_name: str,
    env: Mapping[str, str] | None = None, on_line: Callable[[str], None] = lambda line: None,
    tail: int = 40,
) -> None:
    """Runs `command` in the repository with its output in `.cache/logs/<log_name>.log`.

    Calls `on_line` with each line. Raises DevError with the log's last lines on failure.
    """
    LOGS.mkdir(parents=True, exist_ok=True)
    log_path = LOGS / f"{log_name}.log"
    last: deque[str] = deque(maxlen=tail)
    with progress.step(label), log_path.open("w", encoding="utf-8") as log:
        with subprocess.Popen(
            [str(word) for word in command], cwd=ROOT,
            env=dict(env if env is not None else environment()), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
        ) as process:
            assert process.stdout is not None
            for line in process.stdout:
                log.write(line)
                last.append(line)
                on_line(line.rstrip("\n"))
    if process.returncode != 0:
        raise DevError(
            f"{label} failed (exit code {process.returncode}):\n{''.join(last)}"
            f"The whole output is in {log_path.relative_to(ROOT)}"
        )
