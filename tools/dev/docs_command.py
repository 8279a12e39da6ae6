"""`./dev docs` builds the manual with MkDocs."""

import argparse
import subprocess
import sys

from tools.testbed import packages
from tools.testbed.errors import DevError
from tools.testbed.paths import ROOT
from tools.testbed.progress import Progress


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "docs", help="build the manual as web pages",
        description="Builds docs/ with MkDocs into build/manual. Warnings are errors.")
    parser.add_argument("--serve", action="store_true",
                        help="serve the manual on 127.0.0.1:8000 instead, with a working search, "
                             "and rebuild it after each change")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    packages.ensure("docs")
    command = ["serve"] if arguments.serve else ["build"]
    if subprocess.run([sys.executable, "-m", "mkdocs", *command, "--strict"], cwd=ROOT,
                      check=False).returncode != 0:
        raise DevError("MkDocs failed; correct what its messages above name")
    if not arguments.serve:
        progress("open build/manual/index.html in a browser")
    return 0
