"""Helm, with lvmd's chart."""

import functools
import os
import re
import shutil
import subprocess
from pathlib import Path

from . import paths, vm_session
from .errors import DevError
from .progress import Progress

CHART = paths.ROOT / "packaging/helm/lvmd"
_OLDEST = (3, 19)
_LIMIT_SECONDS = 600


class HelmError(DevError):
    """Helm has failed. The message has its standard error."""


@functools.cache
def program() -> Path:
    """The helm on PATH if it is new enough, or else the pinned one, which takes minutes to build.
    Raises DevError."""
    if found := shutil.which("helm"):
        shown = subprocess.run([found, "version", "--short"], capture_output=True, text=True,
                               check=False).stdout
        if tuple(map(int, re.findall(r"\d+", shown)[:2])) >= _OLDEST:
            return Path(found)
    return vm_session.go_program("helm", Progress())


def environment(kubeconfig: Path = Path(os.devnull), home: Path = paths.CACHE / "helm") -> dict[str, str]:
    """The variables with which a shell finds helm, and helm finds only this cluster and none of
    the user's settings. `home` has its list of repositories."""
    return {"PATH": f"{program().parent}:{os.environ['PATH']}", "KUBECONFIG": str(kubeconfig),
            "KUBECACHEDIR": str(home / "kube"),
            **{f"HELM_{kind}_HOME": str(home) for kind in ("CACHE", "CONFIG", "DATA")}}


def run(*arguments: str | Path, kubeconfig: Path = Path(os.devnull)) -> str:
    """Helm's standard output. Raises HelmError."""
    others = {name: value for name, value in os.environ.items() if not name.startswith("HELM_")}
    done = subprocess.run([program(), *arguments], env=others | environment(kubeconfig),
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                          timeout=_LIMIT_SECONDS)
    if done.returncode != 0:
        raise HelmError(f"helm {' '.join(map(str, arguments))} failed:\n{done.stderr.strip()}")
    return done.stdout
