"""Runs the parts of suites. Each part is one run of pytest, and its report has the results."""

import itertools
import os
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tools.testbed import build, process, vm_session
from tools.testbed.errors import DevError
from tools.testbed.paths import CACHE, LOGS, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm import hosts

from . import record
from .results import Result, case_name, read_junit
from .suites import Part, Suite

# The memory of a VM, of its QEMU, and of the servers of its suite.
_MEMORY_OF_ONE = 5 << 30
# The time limit of a Python case. A case that exceeds it fails, and the next case runs.
_CASE_SECONDS = 60 * 60
# The time in which a run that is ended must clean up.
_GRACE_SECONDS = 60
# pytest's exit codes: failed cases have entries in its report; no case was selected.
_FAILURES, _NO_CASES = 1, 5


@dataclass
class Runner:
    """Runs the cases that match `pattern` (an expression of pytest's -k). Threads may share it."""

    progress: Progress
    pattern: str = ""
    record_file: Path | None = None
    commit: str = field(default_factory=record.current_commit)
    _made: set[object] = field(default_factory=set)
    _making: threading.Lock = field(default_factory=threading.Lock)

    def run(self, part: Part) -> Result:
        """An error that prevents the run counts as a failed case, and so does a part without
        cases."""
        begin = time.monotonic()
        result = Result(part.name)
        try:
            if (self.pattern or part.is_subset) and not self.listed(part):
                return result
            self._invalidate(part)
            self._make(part)
            self.prepare(part)
            self._run(part, result)
        except DevError as error:
            result.fail("the suite can run", str(error))
        except Exception:
            result.fail("the suite can run", traceback.format_exc())
        result.seconds = time.monotonic() - begin
        return result

    def listed(self, part: Part) -> list[str]:
        """The names of its cases. For a program, those of the default build."""
        if part.program:
            with self._making:
                build.build(self.progress)
        words = _pytest(part, "--collect-only", "-q", "-k", self.pattern, *part.paths(listing=True))
        done = subprocess.run(words, cwd=ROOT, env=_environment(part), capture_output=True,
                              text=True, check=False)
        if done.returncode not in (0, _NO_CASES):
            raise DevError(f"{part.name}: its cases cannot be listed:\n{done.stdout}{done.stderr}")
        return [case_name(line) for line in done.stdout.splitlines() if "::" in line]

    def prepare(self, part: Part) -> None:
        """Prepares what needs no build: the VM and Go programs. `run` calls it if it was not
        called."""
        if "vm" in part.groups:
            vm_session.snapshot(self.progress, part.node, part.host)
            vm_session.prepare_programs(self.progress)
        for program in part.needs:
            vm_session.go_program(program, self.progress)

    def _invalidate(self, part: Part) -> None:
        """If this run fails to build, crashes or hangs, no earlier success may stand for it."""
        if self.record_file:
            paths = part.paths()
            for entry in record.read(self.record_file).values():
                if entry.part == part.name and entry.path in paths and entry.passed:
                    record.append(self.record_file, entry._replace(passed=0, failed=1))

    def _make(self, part: Part) -> None:
        """Builds and installs what the part needs, once, because other parts may use the result."""
        install = vm_session.install_tree if "vm" in part.groups else _install_for_lint
        with self._making:
            if "vm" in part.groups and (part.node, part.host) not in self._made:
                vm_session.snapshot(self.progress, part.node, part.host)
                self._made.add((part.node, part.host))
            if "build" not in part.groups:
                return
            if part.variant not in self._made:
                build.build(self.progress, part.variant)
                self._made.add(part.variant)
            runs_in_build = part.variant is not build.GCC or part.program and "vm" not in part.groups
            if not (runs_in_build or install in self._made):
                install(self.progress)
                self._made.add(install)

    def _run(self, part: Part, result: Result) -> None:
        LOGS.mkdir(parents=True, exist_ok=True)
        report, log = LOGS / f"{part.name}.xml", LOGS / f"{part.name}.log"
        report.unlink(missing_ok=True)
        limit = part.minutes * 60
        words = _pytest(part, "-v", "-s", f"--junit-xml={report}", f"--timeout={_CASE_SECONDS}",
                        f"--limit={limit}", *part.paths())
        if self.pattern:
            words += ["-k", self.pattern]
        if self.record_file:
            words += [f"--record={self.record_file}", f"--commit={self.commit}"]
        with self.progress.step(f"suite {part.name}"), log.open("wb") as output:
            code = _ended(subprocess.Popen(words, cwd=ROOT, env=_environment(part), stdout=output,
                                           stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT),
                          limit)
        lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
        result.cases += read_junit(report)
        if code is None:
            result.fail("time limit", f"ended after {part.minutes:.0f} minutes: {_end(log, lines)}")
        elif code == _NO_CASES:
            result.fail("any case", "the suite has no case")
        elif code != (_FAILURES if result.failures else 0) or not result.cases:
            result.fail("complete report", f"pytest ended with exit code {code}: {_end(log, lines)}")
        if self.record_file and result.failures:
            entries = record.read(self.record_file)
            if all(entry and not entry.failed
                   for entry in (entries.get((part.name, path)) for path in part.paths())):
                self._invalidate(part)  # It failed after its last case.


def run_suites(suites: Sequence[Suite], runner: Runner) -> Iterator[Result]:
    """The suites' results, in the order of the suites. Successive parts that are `side_by_side` run
    two at a time; other parts run alone. Those with Kubernetes begin first, because the others
    would share the CPUs with their preparation. Then the highest limit comes first."""
    for together, neighbours in itertools.groupby(suites, key=lambda suite: suite.side_by_side):
        group = list(neighbours)
        parts = [part for suite in group for part in suite.parts]
        if together:
            parts.sort(key=lambda part: ("kube-apiserver" not in part.needs, -part.minutes))
        lanes = count_lanes() if together else 1
        with process.thread_pool(lanes) as pool:
            running = {part.name: pool.submit(_reported(runner, len(parts) > 1), part)
                       for part in parts}
            for suite in group:
                result = Result(suite.name)
                for part in suite.parts:
                    result.add(running[part.name].result())
                yield result


def count_lanes() -> int:
    """The number of VMs that run at a time: two if the host has enough processors and memory."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return 2 if len(os.sched_getaffinity(0)) > 1 and memory >= 2 * _MEMORY_OF_ONE else 1


def _reported(runner: Runner, one_of_several: bool) -> Callable[[Part], Result]:
    """Prints at once how a part ended. The output of its failures follows with that of the
    suite."""
    def run(part: Part) -> Result:
        result = runner.run(part)
        if one_of_several and result.cases:
            runner.progress(result.line())
            for case in result.failures:
                runner.progress(f"{part.name}: failed: {case.name}")
        return result

    return run


def _install_for_lint(progress: Progress) -> Path:
    """A separate tree, because the VMs of another ./dev need the additional files in theirs."""
    return build.install_tree(progress, build.Tree(CACHE / "install-lint"))


def _pytest(part: Part, *options: str) -> list[str]:
    selection = [f"--tag={part.tag}"] if part.program else ["-m", part.tag or "not long"]
    return ["setpriv", "--pdeathsig", "TERM", sys.executable, "-m", "pytest", f"--rootdir={ROOT}",
            *selection, *options]


def _environment(part: Part) -> dict[str, str]:
    return process.environment() | dict(part.variant.environment) | {
        "LVMD_SUITE": part.name, "LVMD_VM_PROCESSORS": str(part.processors),
        hosts.VARIABLE: part.host or hosts.selected().name}


def _ended(child: subprocess.Popen[bytes], limit: float) -> int | None:
    """The exit code; None if the time limit ended the run. After the signal, the current case fails
    and pytest writes its report."""
    try:
        return child.wait(limit + _GRACE_SECONDS)
    except subprocess.TimeoutExpired:
        child.send_signal(signal.SIGUSR1)
        try:
            child.wait(_GRACE_SECONDS)
        except subprocess.TimeoutExpired:
            pass
        return None
    finally:
        if child.poll() is None:
            child.kill()
            child.wait()


def _end(log: Path, lines: list[str]) -> str:
    return "\n".join([f"see {log.relative_to(ROOT)}, which ends with", *lines[-15:]])
