"""Debian's information about the files of this host or of a sysroot: the package of a file, and its
version."""

import functools
import os
import platform
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from .errors import ImageError

HOST = Path("/")
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
"""The architectures of a release: Debian's name, and that of the GNU tools."""


@dataclass(frozen=True)
class Package:
    name: str
    version: str
    architecture: str
    source: str | None
    """The name of the source package. None: it is a part of GCC, and does not come from Debian."""


def below(root: Path, path: Path) -> Path:
    """The place on this host of the absolute `path` of `root`."""
    return root / path.relative_to("/")


def architecture(root: Path = HOST) -> str:
    return described("libc6", root).architecture


def owners(paths: Sequence[Path], root: Path = HOST) -> dict[Path, str]:
    """The packages of files. Raises ImageError if a file belongs to no package."""
    real = {path: f"/{below(root, path).resolve().relative_to(root.resolve())}" for path in paths}
    # Packages use /lib or /usr/lib, which are the same directory on a host.
    names = {path: (name, name.removeprefix("/usr")) for path, name in real.items()}
    # Not all of these files exist, which is an error for dpkg-query.
    listed = _done(["dpkg-query", f"--root={root}", "--search",
                    *(name for both in names.values() for name in both)])
    found = {}
    for line in listed.stdout.splitlines():
        package, _, path = line.partition(": ")
        found[path] = package.split(",")[0].split(":")[0]
    owned = {}
    for path, both in names.items():
        package = found.get(both[0]) or found.get(both[1])
        if package is None:
            raise ImageError(
                f"no Debian package has {path}, but every file of the image must come from one")
        owned[path] = package
    return owned


def described(name: str, root: Path = HOST) -> Package:
    """An installed package by its name. Raises ImageError if it is not installed."""
    fields = "${Version}\t${Architecture}\t${source:Package}\n"
    found = run(["dpkg-query", f"--root={root}", "--show", f"--showformat={fields}", name])
    if not found:
        raise ImageError(f"the Debian package {name} is not installed: run ./dev setup")
    return Package(name, *found.splitlines()[0].split("\t"))


def files(name: str, root: Path = HOST) -> list[Path]:
    """The places on this host of the files of an installed package."""
    listed = run(["dpkg-query", f"--root={root}", "--listfiles", name])
    if listed is None:
        raise ImageError(f"the Debian package {name} is not installed: run ./dev setup")
    paths = (below(root, Path(line)) for line in listed.splitlines() if line.startswith("/"))
    return [path for path in paths if path.is_file()]


@functools.cache
def codename() -> str:
    """The code name of the release, such as `bookworm`."""
    return platform.freedesktop_os_release().get("VERSION_CODENAME", "")


def run(command: Sequence[str | Path]) -> str | None:
    """The command's output; None if it fails."""
    done = _done(command)
    return done.stdout if done.returncode == 0 else None


def _done(command: Sequence[str | Path]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, env={**os.environ, "LC_ALL": "C"})
