"""A restored test VM with this build installed. Its errors are DevErrors."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from tools.image import compiler

from . import build, packages, process, vm
from .build import Tree
from .errors import DevError
from .go import build as go_tools
from .paths import CACHE
from .progress import Progress
from .vm import cluster, hardware, hosts

# The Go programs of the VM. restic is where lvmd expects it.
_PROGRAMS = {"grpcurl": "/usr/local/bin/grpcurl", "restic": "/usr/bin/restic"}
_OWN_LIBRARY = re.compile(
    r"\t(lib(?:absl_|address_sorting|cares|fmt|gpr|grpc|prometheus|protobuf|re2|upb|yaml-cpp)\S*)"
    r" => (\S+)")
_ERRORS = (vm.AgentError, vm.BuildError, vm.QemuError, vm.CommandFailed)


@contextmanager
def installed_vm(progress: Progress, share: Path | None = None, tree: Tree = Tree(),
                 processors: int = hardware.PROCESSORS) -> Iterator[vm.Machine]:
    """A machine with the files of `tree`, restored from the snapshot. `share` is readable at /mnt.

    Makes the snapshot while the compiler runs.
    """
    packages.ensure(*tree.variant.groups, "vm", "e2e")
    with process.thread_pool(1) as meanwhile:
        saving = meanwhile.submit(snapshot, progress)
        installed = install_tree(progress, tree)
        saved = saving.result()
    try:
        with vm.Machine(saved, build_tree=installed, share=share, progress=progress,
                        processors=processors) as machine:
            yield machine
    except _ERRORS as error:
        raise DevError(f"the test VM: {error}") from error


def select_host(name: str) -> None:
    """Selects the distribution of the VMs of this process and its children."""
    if hosts.native().suite not in ("bookworm", hosts.HOSTS[name].suite):
        raise DevError(f"programs that are built here do not run on {name}: use Debian 12")
    os.environ[hosts.VARIABLE] = name


def snapshot(progress: Progress, node: bool = False, host: str = "") -> vm.Snapshot:
    """The saved VM, or with `node` the saved node of a cluster. Makes it if there is no current
    one. `host`: a name of `hosts.HOSTS`; by default the selected one."""
    packages.ensure("vm")
    variant = cluster.variant(go_program("kubelet", progress)) if node else vm.Variant()
    if host:
        variant = replace(variant, host=hosts.HOSTS[host])
    try:
        with progress.step("looking for the node of a cluster" if node else
                           "looking for the test VM"):
            return vm.ensure_snapshot(CACHE / "vm", progress, variant)
    except _ERRORS as error:
        raise DevError(f"the test VM could not be made: {error}") from error


def go_program(name: str, progress: Progress, architecture: str = "") -> Path:
    """The path of a pinned Go program. Builds the program if necessary."""
    packages.ensure("e2e")
    try:
        return go_tools.build(name, CACHE / "go", progress, architecture)
    except go_tools.GoToolsError as error:
        raise DevError(str(error)) from error


def prepare_programs(progress: Progress) -> None:
    """Builds the other programs of `install_tree`."""
    for name in _PROGRAMS:
        go_program(name, progress)


def install_tree(progress: Progress, tree: Tree = Tree()) -> Path:
    """As `build.install_tree`, with the programs that a host gets from other sources."""
    def complete(path: Path) -> None:
        for name, place in _PROGRAMS.items():
            if tree.has(place):
                installed = path / place.lstrip("/")
                installed.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(go_program(name, progress), installed)
        _add_libraries(path)

    return build.install_tree(progress, tree, complete)


def _add_libraries(tree: Path) -> None:
    """Adds the libraries that a package has linked in, so that the build runs on every host."""
    programs = [path for path in tree.rglob("*") if path.is_file() and os.access(path, os.X_OK)]
    # ldd fails for scripts and static programs.
    listed = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=False).stdout
    directory = tree / "usr/local/lib"
    directory.mkdir(parents=True, exist_ok=True)
    for name, path in set(_OWN_LIBRARY.findall(listed)):
        shutil.copyfile(path, directory / name)
    for name in compiler.LIBRARIES:
        (directory / name).write_bytes(compiler.stripped_library(name))
