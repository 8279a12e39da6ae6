"""`./dev test` runs the suites and counts the results."""

import argparse
import itertools
import math
import os
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from tools.testbed import packages
from tools.testbed.errors import DevError
from tools.testbed.paths import CACHE, LOGS, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm import hosts
from tools.testbed.vm_session import select_host

from . import record
from .parts import Runner, count_lanes, run_suites
from .results import Result, total
from .suites import ALL, DEFAULT, LONG, Part, Suite

_Entries = dict[tuple[str, str], record.Entry]


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    names = ", ".join(suite.name for suite in ALL)
    parser = commands.add_parser(
        "test",
        help="run the tests: the default suites, or the given ones",
        description="Runs the suites. Prints each failure, a line for each suite and, as the last "
        "line, the total. A suite that cannot run counts as failed, and so does a skipped case. The "
        "exit code is 0 only if nothing failed.",
    )
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE",
                        help="run only these Python files, with their long cases")
    parser.add_argument("--suite", action="append", metavar="NAME", default=[],
                        help=f"run only this suite or this part of one; may be repeated. Default: "
                        f"{', '.join(DEFAULT)}. Suites: {names}; `long` means all of long-*")
    parser.add_argument("-k", dest="pattern", default="", metavar="EXPR",
                        help="run only cases whose name contains EXPR, or that match it: pytest's "
                        "expressions, such as 'transfer and not kill'")
    parser.add_argument("--host", choices=hosts.HOSTS,
                        help="the distribution in the VM; default: this machine's. Without --suite "
                        "or files, runs only the suite node")
    parser.add_argument("--all", action="store_true",
                        help="run every suite, or those of --suite, except the files that the record "
                        "has as passed; so the same command resumes after an interruption")
    parser.add_argument("--this-commit", action="store_true",
                        help="with --all: also run the files that have passed at another commit")
    parser.add_argument("--record", type=Path, default=CACHE / "test-record.tsv", metavar="FILE",
                        help="each run without -k and --host appends its results here; default: "
                        ".cache/test-record.tsv")
    parser.add_argument("--dry-run", action="store_true", help="only print the expected time")
    parser.add_argument("--report", action="store_true",
                        help="only print the record as a table in Markdown")
    parser.add_argument("--list", action="store_true", help="only print the names of the cases")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    if arguments.record.suffix != ".tsv":
        raise DevError(f"--record {arguments.record}: the name must end in .tsv")
    if arguments.this_commit and not arguments.all:
        raise DevError("--this-commit needs --all")
    if arguments.host:
        select_host(arguments.host)
        if not arguments.files:
            arguments.suite = arguments.suite or ["node"]
    everything = (arguments.all or arguments.list or arguments.report or arguments.files
                  ) and not arguments.suite
    suites = named([suite.name for suite in ALL] if everything else arguments.suite)
    if arguments.files:
        wanted = {os.path.relpath(file.resolve(), ROOT) for file in arguments.files}
        suites = _restricted(suites, lambda part, path: path in wanted)
        if unknown := wanted - {path for _, path in _files(suites)}:
            raise DevError(f"{min(unknown)} is not a test file of these suites")
    if arguments.report:
        print(table(suites, record.read(arguments.record)))
        return 0
    is_recorded = not (arguments.pattern or arguments.host or os.environ.get(hosts.VARIABLE))
    runner = Runner(progress, arguments.pattern,
                    record_file=arguments.record.resolve() if is_recorded else None)
    if not arguments.list:
        entries = record.read(arguments.record)
        if arguments.all and is_recorded:
            suites = outstanding(suites, entries, runner.commit, arguments.this_commit)
        if not suites:
            print("nothing is left to run")
            return 0
        if not arguments.pattern:
            _print_expected_time(suites, entries)
        if arguments.dry_run:
            return 0
    packages.ensure(*sorted({group for suite in suites for group in suite.groups}))
    if arguments.list:
        return _list(suites, runner)
    if not arguments.pattern:  # it may select no case of a part
        threading.Thread(target=_prepare, args=(suites, runner), daemon=True).start()
    results = []
    for result in run_suites(suites, runner):
        report(result)
        results.append(result)
    if (arguments.pattern or not arguments.all) and not any(result.cases for result in results):
        results.append(Result("test"))
        results[-1].fail("any case", f"no case matches '{arguments.pattern}'")
        report(results[-1])
    return total(results)


def named(names: Sequence[str]) -> list[Suite]:
    """The suites or parts with these names. Without names, the default suites."""
    whole = [replace(suite, parts=tuple(run for part in suite.parts for run in part.runs()))
             for suite in ALL]
    suites = {part.name: replace(suite, name=part.name, parts=(part,))
              for suite in whole for part in suite.parts} | {suite.name: suite for suite in whole}
    names = [each for name in names or DEFAULT
             for each in ([suite.name for suite in LONG] if name == "long" else [name])]
    if unknown := [name for name in names if name not in suites]:
        raise DevError(f"there is no suite '{unknown[0]}'; the suites are: "
                       + ", ".join(suite.name for suite in ALL))
    return [suites[name] for name in dict.fromkeys(names)]


def outstanding(suites: list[Suite], entries: _Entries, commit: str,
                this_commit: bool) -> list[Suite]:
    """The suites without the files that have passed. Prints at which commits these passed."""
    done = {key: entry for part, path in _files(suites)
            if (entry := entries.get(key := (part.name, path))) and not entry.failed
            and (entry.commit == commit
                 or not (this_commit or path in record.changed_since(entry.commit)))}
    for each in sorted({entry.commit for entry in done.values()}):
        passed = [entry for entry in done.values() if entry.commit == each]
        print(f"not repeated: {sum(entry.passed for entry in passed)} cases that passed at "
              + ("this commit" if each == commit else f"the older commit {each} (--this-commit "
                 f"repeats them): {', '.join(dict.fromkeys(entry.part for entry in passed))}"))
    return _restricted(suites, lambda part, path: (part.name, path) not in done)


def table(suites: list[Suite], entries: _Entries) -> str:
    """One row for each suite. A skipped case is among the failed ones."""
    rows = ["| suite | files that have run | passed | failed or skipped | minutes | commits |",
            "|---|--:|--:|--:|--:|---|"]
    for suite in suites:
        keys = [(part.name, path) for part, path in _files([suite])]
        found = [entries[key] for key in keys if key in entries]
        rows.append(f"| {suite.name} | {len(found)} of {len(keys)} | {sum(entry.passed for entry in found)} "
                    f"| {sum(entry.failed for entry in found)} | {sum(entry.minutes for entry in found):.0f} "
                    f"| {', '.join(sorted({entry.commit for entry in found}))} |")
    return "\n".join(rows)


def _files(suites: list[Suite]) -> list[tuple[Part, str]]:
    return [(part, path) for suite in suites for part in suite.parts for path in part.paths()]


def _restricted(suites: list[Suite], keeps: Callable[[Part, str], bool]) -> list[Suite]:
    def parts_of(suite: Suite) -> tuple[Part, ...]:
        kept = (replace(part, only=tuple(path for path in part.paths() if keeps(part, path)))
                for part in suite.parts)
        return tuple(replace(part, is_subset=whole.is_subset or part.only != whole.only)
                     for part, whole in zip(kept, suite.parts) if part.only)

    return [replace(suite, parts=parts) for suite in suites if (parts := parts_of(suite))]


def _print_expected_time(suites: list[Suite], entries: _Entries) -> None:
    def minutes(part: Part) -> float:
        return sum(entries[part.name, path].minutes if (part.name, path) in entries
                   else part.estimate for path in part.paths())

    for suite in suites:
        files = _files([suite])
        estimated = sum((part.name, path) not in entries for part, path in files)
        print(f"{suite.name:17}{sum(map(minutes, suite.parts)):5.0f} min  {len(files):3} files"
              + f", {estimated} estimated without a record" * bool(estimated))
    whole = 0.0
    for together, group in itertools.groupby(suites, key=lambda suite: suite.side_by_side):
        each = [minutes(part) for suite in group for part in suite.parts]
        whole += max(*each, sum(each) / (count_lanes() if together else 1))
    print("expected time: {} h {} min".format(*divmod(math.ceil(whole), 60)),
          f"without compilation, with up to {count_lanes()} VMs at a time", flush=True)


def report(result: Result) -> None:
    """Prints each failure with its output, then the suite's line. Writes the time of each case to
    `.cache/logs/SUITE.times`, the slowest first."""
    for case in result.failures:
        text = "\n".join(f"    {line}" for line in case.problem.splitlines())
        print(f"FAILED {result.suite}: {case.name}\n{text}", flush=True)
    print(result.line(), flush=True)
    LOGS.mkdir(parents=True, exist_ok=True)
    slowest_first = sorted(result.cases, key=lambda case: -case.seconds)
    (LOGS / f"{result.suite}.times").write_text(
        "".join(f"{case.seconds:8.1f} s  {case.name}\n" for case in slowest_first),
        encoding="utf-8")


def _prepare(suites: list[Suite], runner: Runner) -> None:
    """Prepares later suites while the compiler runs, because most of the preparation waits for
    disks and the network. Ignores errors: the part has the same error when it runs."""
    for part in (part for suite in suites for part in suite.parts):
        try:
            runner.prepare(part)
        except DevError as error:
            runner.progress(f"preparing {part.name} failed: {error}")


def _list(suites: list[Suite], runner: Runner) -> int:
    for suite in suites:
        # The cases of a sanitizer's build are those of another suite.
        for part in (p for p in suite.parts if not p.program or not p.variant.environment):
            for name in runner.listed(part):
                print(f"{suite.name}: {name}", flush=True)
    return 0
