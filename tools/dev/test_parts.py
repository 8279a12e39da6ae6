"""Parts of suites run at the same time or one after another, and each is counted after any
error."""

import os
import re
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable
from pathlib import Path
from unittest import mock

from tools.testbed.paths import BUILD, ROOT
from tools.testbed.progress import Progress

from . import parts, record
from .results import Result
from .suites import ALL, Part, Suite
from .tests_command import named, outstanding, table


class _Quiet(Progress):
    def __call__(self, text: str) -> None:
        pass


class _Runner:
    """Replaces the class that runs pytest. Calls `body` with each part's name."""

    progress = _Quiet()

    def __init__(self, body: Callable[[str], None]) -> None:
        self._body = body

    def run(self, part: Part) -> Result:
        self._body(part.name)
        result = Result(part.name)
        result.succeed(f"case of {part.name}")
        return result


def _suite(name: str, *minutes: int, together: bool = True) -> Suite:
    found = tuple(Part(f"{name}{n}", minutes=n) for n in minutes)
    return Suite(name, found, side_by_side=together)


class SideBySide(unittest.TestCase):
    def run_suites(self, body: Callable[[str], None], *suites: Suite, lanes: int = 2) -> list[Result]:
        with mock.patch.object(parts, "count_lanes", return_value=lanes):
            return list(parts.run_suites(suites, _Runner(body)))  # type: ignore[arg-type]

    def test_neighbours_run_at_the_same_time(self) -> None:
        meeting = threading.Barrier(2)
        found = self.run_suites(lambda name: meeting.wait(20) and None, _suite("a", 1),
                                _suite("b", 1))
        self.assertEqual([(r.suite, r.passed, len(r.failures)) for r in found],
                         [("a", 1, 0), ("b", 1, 0)])

    def test_what_may_take_longest_begins_first(self) -> None:
        begun: list[str] = []
        found = self.run_suites(begun.append, _suite("a", 1), _suite("b", 9, 5), lanes=1)
        self.assertEqual(begun, ["b9", "b5", "a1"])
        self.assertEqual([result.suite for result in found], ["a", "b"])

    def test_any_other_suite_runs_alone(self) -> None:
        running = threading.Lock()

        def alone(name: str) -> None:
            self.assertTrue(running.acquire(blocking=False))
            running.release()

        self.run_suites(alone, _suite("a", 2, 1, together=False), _suite("b", 1, together=False))


class PytestCase(unittest.TestCase):
    """Runs pytest on an example."""

    def run_part(self, text: str, **fields: object) -> Result:
        BUILD.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(dir=BUILD) as directory:
            file = Path(directory) / "test_example.py"
            file.write_text(text)
            runner = parts.Runner(_Quiet())
            part = Part("parts-example", (str(file.relative_to(ROOT)),), **fields)  # type: ignore[arg-type]
            with mock.patch.object(Progress, "__call__"):
                return runner.run(part)

    def problems(self, result: Result) -> dict[str, str]:
        return {case.name: case.problem for case in result.failures}


class Counting(PytestCase):
    def test_each_case_counts_and_a_skipped_one_has_failed(self) -> None:
        result = self.run_part("import unittest\nclass A(unittest.TestCase):\n"
                               "  def test_a(self): pass\n  def test_b(self): self.fail('because')\n"
                               "  def test_c(self): self.skipTest('no need')\n")
        self.assertEqual(result.passed, 1)
        found = self.problems(result)
        self.assertIn("because", found["test_example.A.test_b"])
        self.assertIn("skipped: no need", found["test_example.A.test_c"].replace("Skipped: ", ""))

    def test_a_failed_subtest_ends_its_case(self) -> None:
        """Otherwise the case would go on after its timeout, without a limit."""
        result = self.run_part("import os, unittest\nclass A(unittest.TestCase):\n  def test_a(self):\n"
                               "    with self.subTest(): self.fail('because')\n    os._exit(0)\n")
        self.assertEqual(result.passed, 0)
        self.assertIn("because", self.problems(result)["test_example.A.test_a"])

    def test_what_cannot_run_is_a_failed_case(self) -> None:
        missing = parts.Runner(_Quiet()).run(Part("parts-example", ("tests/missing_*.py",)))
        self.assertIn("there is no tests/missing_*.py", missing.failures[0].problem)
        self.assertIn("No module named 'nowhere'", str(self.run_part("import nowhere\n").failures))

    def test_no_case_at_all_is_a_failed_case(self) -> None:
        self.assertTrue(self.run_part("").failures)

    def test_a_run_that_crashes_is_a_failed_case(self) -> None:
        result = self.run_part("import os\ndef test_a(): pass\ndef test_b(): os._exit(0)\n")
        self.assertIn("complete report", self.problems(result))

    def test_a_case_that_hangs_fails_and_the_next_one_runs(self) -> None:
        with mock.patch.object(parts, "_CASE_SECONDS", 1):
            result = self.run_part("import pytest, signal\ndef test_a(): signal.pause()\n"
                                   "@pytest.mark.timeout(0)\ndef test_b(): pass\n")
        self.assertEqual(result.passed, 1)
        self.assertIn("Timeout", self.problems(result)["test_example.test_a"])

    def test_a_part_that_takes_too_long_is_ended_and_reported(self) -> None:
        begun = Path(self.enterContext(tempfile.TemporaryDirectory())) / "begun"
        os.mkfifo(begun)
        ended = parts._ended

        def expire_during_second_case(child: subprocess.Popen[bytes], limit: float) -> int | None:
            begun.read_bytes()
            return ended(child, -parts._GRACE_SECONDS)

        with mock.patch.object(parts, "_ended", expire_during_second_case):
            result = self.run_part(
                "import time\ndef test_a(): pass\n"
                f"def test_b():\n  open('{begun}', 'w').close()\n  while True: time.sleep(0.1)\n"
                "def test_c(): pass\n")
        found = self.problems(result)
        self.assertIn("exceeded its time limit", found["test_example.test_b"])
        self.assertIn("time limit", found)
        self.assertEqual(result.passed, 1)

    def test_a_case_that_is_marked_long_runs_only_in_a_part_for_it(self) -> None:
        text = "import pytest\ndef test_a(): pass\n@pytest.mark.long\ndef test_b(): pass\n"
        for tag, name in (("", "test_example.test_a"), ("long", "test_example.test_b")):
            self.assertEqual([case.name for case in self.run_part(text, tag=tag).cases], [name])


class Resumption(unittest.TestCase):
    def test_only_files_that_have_not_passed_run_again(self) -> None:
        BUILD.mkdir(exist_ok=True)
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(dir=BUILD)))
        for name, body in zip("abcd", ("pass", "assert 0", "import os; os._exit(9)", "pass")):
            (directory / f"test_{name}.py").write_text(f"def test_1(): pass\ndef test_2(): {body}\n")
        part = Part("parts-example", (f"{directory.relative_to(ROOT)}/test_*.py",))
        runner = parts.Runner(_Quiet(), record_file=directory / "record", commit="old")

        def left(this_commit: bool = False) -> str:
            [suite] = outstanding([Suite("example", (part,))], record.read(directory / "record"),
                                  "new", this_commit)
            return "".join(path[-4] for path in suite.parts[0].paths())

        runner.run(part)
        self.assertEqual((left(), left(this_commit=True)), ("bcd", "abcd"))
        self.assertRegex(table([Suite("example", (part,))], record.read(directory / "record")),
                         r"\n\| example \| 2 of 4 \| 3 \| 1 \| \d+ \| old \|$")
        for name in "bc":
            (directory / f"test_{name}.py").unlink()
        for text in ("pytest.importorskip('nowhere')", "atexit.register(os._exit, 9)",
                     "@pytest.fixture(scope='session', autouse=True)\ndef f(): yield; assert 0"):
            (directory / "test_a.py").write_text(
                f"import atexit, os, pytest\n{text}\ndef test_1(): pass\n")
            runner.run(part)
            self.assertEqual(left(), "ad", text)

    def test_each_test_file_is_in_a_suite(self) -> None:
        runs = [part for suite in named([suite.name for suite in ALL]) for part in suite.parts]
        self.assertEqual(len({part.name for part in runs}), len(runs))
        for file in (*ROOT.glob("t*/**/test_*.py"), *ROOT.glob("t*/**/long_*.py")):
            tags = [part.tag for part in runs if str(file.relative_to(ROOT)) in part.only]
            self.assertTrue(tags, file)
            if re.search(r"(?m)^ *(@|pytestmark = )pytest.mark.long", file.read_text()):
                self.assertIn("long", tags, file)


class Termination(unittest.TestCase):
    def test_sigterm_ends_a_process_that_ignores_it_in_another_session(self) -> None:
        BUILD.mkdir(exist_ok=True)
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(dir=BUILD)))
        os.mkfifo(directory / "alive")
        (directory / "test_example.py").write_text(
            "import subprocess\ndef test_a():\n  subprocess.Popen("
            f"'trap \"\" TERM; exec sleep 600 >{directory}/alive', shell=True, "
            "start_new_session=True).wait()\n")
        dev = subprocess.Popen([sys.executable, "-c", f"""
from tools.dev import suites
from tools.testbed import process
process._GRACE_SECONDS = 0.5
part = suites.Part("parts-example", ("{directory.relative_to(ROOT)}/test_example.py",))
suites.ALL = (suites.Suite("example", (part, part)),)
import tools.dev.__main__
""", "test", "--suite", "example"], cwd=ROOT)
        with (directory / "alive").open("rb") as alive:
            dev.terminate()
            self.assertEqual(dev.wait(), 130)
            os.set_blocking(alive.fileno(), False)
            self.assertEqual(alive.read(), b"", "the process still has the pipe open")
