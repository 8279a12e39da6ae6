"""`./dev evidence` lists the test cases and benchmark figures of each rule."""

import argparse
import subprocess
import sys

from tools.testbed.paths import ROOT
from tools.testbed.progress import Progress


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "evidence",
        help="print the test cases and benchmark figures that show each rule",
        description="Reads from the sources the rules that each test case and figure cites. Prints "
        "the cases of each rule, then the findings: rules that are not cited, and citations of "
        "rules that do not exist. The exit code is 0 only without findings.",
    )
    parser.add_argument("rule", nargs="*", metavar="RULE", help="only these rules, such as P-SIZE-1")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    return subprocess.run([sys.executable, "-m", "tests.local.lint.evidence", *arguments.rule], cwd=ROOT,
                          check=False).returncode
