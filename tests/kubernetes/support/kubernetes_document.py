"""Runs commands of the manual against a cluster."""

import os
import subprocess
from pathlib import Path

from tools.testbed import paths
from tools.testbed.kube import ControlPlane

# Longer than any `--timeout` in the manual.
_LIMIT_SECONDS = 600


def run_block(plane: ControlPlane, block: str, folder: Path = paths.ROOT,
              **variables: str) -> subprocess.CompletedProcess[str]:
    """Runs a block unchanged as the cluster's administrator, with these variables of the shell, in
    a directory that has the manifests. The output has both streams."""
    kubectl = plane.kubectl_program
    environment = {**os.environ, "KUBECONFIG": str(plane.kubeconfig),
                   "PATH": f"{kubectl.parent}:{os.environ['PATH']}", **variables}
    return subprocess.run(["bash", "-euo", "pipefail", "-c", block], cwd=folder,
                          env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False,
                          timeout=_LIMIT_SECONDS)
