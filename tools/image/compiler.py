"""The runtime libraries of the compiler. They are newer than Debian's, so a program needs these."""

import subprocess
import tempfile
from pathlib import Path

from . import debian

PACKAGE = "gcc"
LIBRARIES = ("libstdc++.so.6", "libgcc_s.so.1")


def command(root: Path = debian.HOST) -> str:
    """The compiler for the architecture of `root`."""
    return "g++" if root == debian.HOST else f"{_triplet(root)}-g++"


def package(root: Path = debian.HOST) -> debian.Package:
    """Describes the libraries for a list of contents."""
    return debian.Package(PACKAGE, _ask(root, "-dumpfullversion"), debian.architecture(root), None)


def directory(root: Path = debian.HOST) -> Path:
    """The compiler's own directory, which has the headers of libstdc++."""
    return Path(_ask(root, "-print-libgcc-file-name")).resolve().parent


def library(name: str, root: Path = debian.HOST) -> Path:
    """The place on this host of one of LIBRARIES."""
    return Path(_ask(root, f"-print-file-name={name}")).resolve(strict=True)


def stripped_library(name: str, root: Path = debian.HOST) -> bytes:
    """Its content without the debug information, which can be nine tenths of it."""
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run([f"{_triplet(root)}-strip", "--strip-unneeded", "-o", output.name,
                        library(name, root)], check=True)
        return Path(output.name).read_bytes()


def _triplet(root: Path) -> str:
    return debian.TRIPLETS[debian.architecture(root)]


def _ask(root: Path, option: str) -> str:
    return subprocess.check_output([command(root), option], text=True).strip()
