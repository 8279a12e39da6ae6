"""Finds every shared library of an installed program that the table of modules does not allow."""

import re
import subprocess
from pathlib import Path

from . import libraries
from .modules import Table

# The modules that each program consists of.
_MODULES = {
    "lvmd": ("lvmd/volumes/launcher", "lvmd/mounts/launcher", "lvmd/transfers/launcher"),
    "lvmd-server": ("lvmd/server", "lvmd/csi_node", "lvmd/transfers/service"),
    "lvmd-health": ("lib/client",),
    "lvmd-admin": ("lvmd/admin",),
    "lvmd-worker": ("lvmd/volumes/worker",),
    "lvmd-observer": ("lvmd/volumes/observer",),
    "lvmd-mounter": ("lvmd/mounts/mounter",),
    "lvmd-release-staging": ("lvmd/mounts/mounter",),
    "lvmd-mover": ("lvmd/transfers/mover",),
    "lvmctl": ("lvmctl",),
    "lvmd-reconciler": ("reconciler/app",),
    "csi-controller": ("csi_controller/app",),
}


def programs(tree: Path) -> list[Path]:
    """The installed programs of the project, without those of the tests."""
    directories = (tree / "usr/bin", tree / "usr/sbin", tree / "usr/libexec/lvmd")
    return sorted(
        path for directory in directories if directory.is_dir() for path in directory.iterdir()
        if path.is_file() and path.read_bytes()[:4] == b"\x7fELF"
    )


def violations(table: Table, program: Path) -> list[str]:
    """One line for each shared object that the program itself needs and its module may not use."""
    own = [name for name in _MODULES.get(program.name, ()) if name in table.modules]
    if not own:
        return [f"{program.name}: the table has no module of it"]
    allowed = set().union(*map(table.reached, own))
    found = []
    for soname in needed(program):
        library = libraries.of_object(soname)
        if library is None:
            found.append(f"{program.name} links {soname}: not in tests/local/lint/libraries.py")
        elif library and library not in allowed:
            found.append(f"{program.name} links {soname}: "
                         f"the table does not let {' or '.join(own)} use {library}")
    return found


def needed(program: Path) -> list[str]:
    listed = subprocess.run(
        ["readelf", "--dynamic", "--wide", program], check=True, capture_output=True, text=True
    ).stdout
    return re.findall(r"\(NEEDED\)\s+Shared library: \[([^\]]+)\]", listed)
