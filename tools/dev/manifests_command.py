"""`./dev manifests` generates the plain manifests from the Helm chart."""

import argparse

from tools.package import manifests
from tools.testbed.progress import Progress


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "manifests",
        help="generate the plain manifests from the Helm chart",
        description="Writes the objects in packaging/kubernetes from packaging/helm/lvmd. Uses the "
        "helm on PATH, or builds one.",
    )
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    with progress.step("generating packaging/kubernetes"):
        manifests.write()
    return 0
