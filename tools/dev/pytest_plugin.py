"""The plugin of `./dev test` for pytest: Catch2 programs and fuzzers as test cases, the time limit
of a suite, failures for skipped test cases, and the record of each file."""

import os
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tools.testbed import process
from tools.testbed.paths import BUILD, CACHE, ROOT, SUITE

from . import catch2, record
from .results import case_name

_FUZZ_SECONDS = 20
_FINDINGS = CACHE / "fuzz"
_ended = False


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("lvmd")
    group.addoption("--limit", type=float, default=3600.0, metavar="N",
                    help="seconds that one Catch2 program may take")
    group.addoption("--tag", default="", metavar="TAG",
                    help="of a Catch2 program run only the test cases with this tag")
    group.addoption("--record", type=Path, metavar="FILE", help="append the result of each file")
    group.addoption("--commit", default="", help="the commit to name in the record")


def pytest_sessionstart() -> None:
    signal.signal(signal.SIGUSR1, _end)
    process.end_normally_on_sigterm()


def _end(number: int, frame: object) -> None:
    """The suite has exceeded its time limit. The current case fails, and no other case starts."""
    global _ended
    _ended = True
    pytest.fail("the suite exceeded its time limit while this case ran")


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> pytest.Collector | None:
    if file_path.suffix == ".cpp" and file_path.name.startswith("fuzz_"):
        return FuzzerSource.from_parent(parent, path=file_path)
    if not file_path.suffix and os.access(file_path, os.X_OK):
        return catch2.Program.from_parent(parent, path=file_path)
    return None


@pytest.hookimpl(tryfirst=True)  # before -m selects the cases
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        item.user_properties.append(("case", case_name(item.nodeid)))
        item.failfast = True  # unittest then ends a case when a subTest fails or times out
        if item.path.name.startswith("long_"):
            item.add_marker(pytest.mark.long)
        if isinstance(item, catch2.TestCase):
            item.add_marker(pytest.mark.timeout(0))  # its program has a limit


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report() -> Iterator[None]:
    _fail_if_skipped((yield).get_result())


def _fail_if_skipped(report: Any) -> None:
    """A check that did not run proves nothing."""
    if report.skipped and not hasattr(report, "wasxfail"):
        report.outcome, report.longrepr = "failed", f"skipped: {report.longrepr[2]}"


def pytest_collection_finish(session: pytest.Session) -> None:
    if session.config.option.record and session.items and not session.testsfailed:
        session.config.pluginmanager.register(Recorder(session))


class Recorder:
    """Records a file as soon as one of its cases has failed, and when its last case has ended. An
    interruption therefore costs only the current file."""

    def __init__(self, session: pytest.Session) -> None:
        self._options = session.config.option
        self._cases = Counter(item.nodeid.partition("::")[0] for item in session.items)
        self._ended: Counter[str] = Counter()
        self._seconds: Counter[str] = Counter()
        self._failed: set[str] = set()
        self._since = time.monotonic()
        for path in set(session.config.args) - set(self._cases):
            self._write(path)  # It has only cases of another suite.

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        path, now = report.nodeid.partition("::")[0], time.monotonic()
        self._seconds[path] += now - self._since
        self._since = now
        self._ended[path] += report.when == "teardown"
        if report.failed:
            self._failed.add(report.nodeid)
        if report.failed and report.when == "teardown" and self._ended == self._cases:
            for each in set(self._cases) - {path}:  # It may be a fixture of any of them.
                self._failed.add(f"{each}::teardown")
                self._write(each)
        if report.failed or self._ended[path] == self._cases[path]:
            self._write(path)

    def _write(self, path: str) -> None:
        failed = sum(case.startswith(f"{path}::") for case in self._failed)
        record.append(self._options.record, record.Entry(
            SUITE, path, max(self._ended[path] - failed, 0), failed,
            round(self._seconds[path] / 60, 2), self._options.commit))


def pytest_runtest_protocol(item: pytest.Item) -> bool | None:
    return True if _ended else None


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Iterator[None]:
    report: Any = (yield).get_result()
    _fail_if_skipped(report)
    if isinstance(item, catch2.TestCase) and report.when == "call":
        report.duration = item.seconds


class FuzzerSource(pytest.File):
    def collect(self) -> Iterator[pytest.Item]:
        yield Fuzzer.from_parent(self, name=self.path.stem.replace("_", " ", 1))


class Fuzzer(pytest.Item):
    """Runs a fuzzer for 20 seconds. Its findings and its new inputs stay in `.cache/fuzz/NAME`; the
    next run continues from them."""

    def runtest(self) -> None:
        name = self.path.stem.removeprefix("fuzz_")
        corpus = _FINDINGS / name / "corpus"
        corpus.mkdir(parents=True, exist_ok=True)
        done = subprocess.run(
            [BUILD / f"fuzz/tests/local/fuzz/fuzz-{name}", f"-max_total_time={_FUZZ_SECONDS}",
             "-timeout=10", "-rss_limit_mb=2048", "-max_len=16384", "-print_final_stats=1",
             f"-artifact_prefix={_FINDINGS / name}/", corpus, self.path.parent / "seeds" / name],
            cwd=ROOT, text=True, errors="replace", stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(done.stdout)
        if done.returncode != 0:
            raise catch2.Failed("\n".join(done.stdout.splitlines()[-40:]))

    repr_failure = catch2.TestCase.repr_failure

    def reportinfo(self) -> tuple[Path, None, str]:
        return self.path, None, self.name
