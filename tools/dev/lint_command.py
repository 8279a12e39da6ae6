"""`./dev lint` runs the suite lint; with --full also a second compiler and clang-tidy."""

import argparse
import sys
import time

from tools.testbed import build, packages, process
from tools.testbed.errors import DevError
from tools.testbed.progress import Progress

from . import clang_tidy
from .parts import Runner, run_suites
from .results import Result, total
from .tests_command import named, report


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "lint",
        help="check modules, format, names, links and evidence",
        description="Runs the suite lint, which needs no build. With --full also builds with clang "
        "22 (warnings are errors), checks the libraries of installed programs, and runs clang-tidy "
        "on every source file. Files without findings are not checked again until they change.",
    )
    parser.add_argument("--full", action="store_true",
                        help="also build with clang 22 and run clang-tidy")
    parser.add_argument("--accept-interface", action="store_true",
                        help="first record additions to the interface of clients "
                        "(tests/local/lint/interface.txt)")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    suites = named(["lint", "lint-built"] if arguments.full else ["lint"])
    packages.ensure(*sorted({group for suite in suites for group in suite.groups}))
    if arguments.accept_interface:
        process.logged("recording the interface", [sys.executable, "-m", "tests.local.lint.interface"],
                       progress, log_name="accept-interface")
    results = []
    for result in run_suites(suites, Runner(progress)):
        report(result)
        results.append(result)
    if arguments.full:
        for check in (_clang_build, clang_tidy.run):
            results.append(check(progress))
            report(results[-1])
            # clang-tidy needs the headers that the build generates, and its list of dependencies.
            if results[-1].failures:
                break
    return total(results)


def _clang_build(progress: Progress) -> Result:
    result = Result("clang build")
    begin = time.monotonic()
    try:
        build.build(progress, build.CLANG)
    except DevError as error:
        result.fail("clang++-22 -Werror", str(error))
    else:
        result.succeed("clang++-22 -Werror")
    result.seconds = time.monotonic() - begin
    return result
