"""Finds every #include that the table of modules does not allow."""

import re
from collections.abc import Iterable
from pathlib import Path

from . import libraries
from .modules import Module, Table

INCLUDE = re.compile(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.MULTILINE)
_OURS = ("lib/", "lvmd/", "reconciler/", "csi_controller/", "lvmctl/", "tests/")


def violations(table: Table, root: Path, files: Iterable[Path]) -> list[str]:
    """One line per forbidden include in `files` (relative to `root`). Ignores files outside of all
    modules of the table."""
    found = []
    for file in files:
        module = table.module_of(file)
        if module is None:
            continue
        text = (root / file).read_text(encoding="utf-8")
        for match in INCLUDE.finditer(text):
            reason = _forbidden(table, module, match[1])
            if reason:
                line = text.count("\n", 0, match.start(1)) + 1
                found.append(f"{file}:{line}: {module.directory} includes {match[1]}: {reason}")
    return found


def _forbidden(table: Table, module: Module, header: str) -> str:
    # Generated headers of protos/lvmd/ belong to no module: they count as their library.
    if header.startswith(_OURS) and not header.endswith(".pb.h"):
        other = table.module_of(Path(header))
        if other is None:
            return "that is in no module of the table"
        if other is not module and other.directory not in module.modules:
            return f"the table does not let it use {other.directory}"
        return ""
    library = libraries.of_header(header)
    if library is None:
        return "of no library in tests/local/lint/libraries.py (own headers: from the repository's root)"
    if library and library not in module.libraries:
        return f"the table does not let it use {library}"
    return ""
