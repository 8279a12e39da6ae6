"""Debian's libraries for another architecture, unpacked into a directory.

Multiarch cannot install them beside the host's: the packages of LVM, yaml-cpp and prometheus-cpp
conflict. A directory also needs no root, and runs no foreign program.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

from tools.testbed import process
from tools.testbed.paths import CACHE, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm.entry import digest, entry


def ensure(architecture: str, progress: Progress) -> Path:
    """The build dependencies in the newest versions of the host's apt sources. `dpkg-query --root`
    can read the directory. Raises DevError."""
    state = CACHE / "sysroot" / f"apt-{architecture}"
    for name in ("lists", "archives"):
        (state / name / "partial").mkdir(parents=True, exist_ok=True)
    settings = {"APT::Architecture": architecture, "APT::Architectures": architecture,
                "APT::Install-Recommends": "false", "Dir::Cache": state, "Dir::State": state,
                "Dir::State::status": os.devnull, "Debug::NoLocking": "true"}
    apt = ["apt-get", "--quiet", *(f"--option={name}={value}" for name, value in settings.items())]
    libraries = re.findall(r"[\w+-]+-dev\b", (ROOT / "packaging/debian/control").read_text())
    install = [*apt, "install", "--yes", *libraries, "libc6-dev", "ca-certificates",
               "coreutils", "dash"]
    process.logged(f"looking for the libraries for {architecture}", [*apt, "update"], progress,
                   log_name="sysroot")
    # The error of a failure comes from the download.
    planned = subprocess.run([*install, "--simulate"], env=process.environment(), capture_output=True,
                             text=True, check=False).stdout

    def make(root: Path) -> None:
        process.logged(f"downloading the libraries for {architecture}", [*install, "--download-only"],
                       progress, log_name="sysroot")
        for package in sorted((state / "archives").glob("*.deb")):
            _unpack(package, root)
        _make_links_relative(root)

    try:
        return entry(state.parent, architecture,
                     digest(Path(__file__), *re.findall(r"(?m)^Inst (\S+ \S+)", planned)), make)
    finally:
        shutil.rmtree(state / "archives")


def _unpack(package: Path, root: Path) -> None:
    """As dpkg, but without the package's scripts."""
    name, database = package.name.partition("_")[0], root / "var/lib/dpkg"
    control = database / "tmp.ci"
    files = subprocess.check_output(["dpkg-deb", "--vextract", package, root], text=True)
    (database / "info").mkdir(parents=True, exist_ok=True)
    subprocess.run(["dpkg-deb", "--control", package, control], check=True)
    (database / f"info/{name}.list").write_text("".join(
        f"{line[1:].rstrip('/') or '/.'}\n" for line in files.splitlines()))
    _append(database / "status", (control / "control").read_text() + "Status: install ok installed\n\n")
    # dpkg-shlibdeps looks there for the versions of a library that the host has not installed.
    for kind in ("shlibs", "symbols"):
        if (control / kind).exists():
            _append(root / "DEBIAN" / kind, (control / kind).read_text())
    shutil.rmtree(control)


def _append(file: Path, text: str) -> None:
    file.parent.mkdir(exist_ok=True)
    with file.open("a") as opened:
        opened.write(text)


def _make_links_relative(root: Path) -> None:
    for link in [path for path in root.rglob("*") if path.is_symlink()]:
        if (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))
