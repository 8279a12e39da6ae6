"""Finds links in a meson.build that the table of modules does not allow.

The table is the only list of allowed dependencies. A meson.build names those that the linker needs.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

from .libraries import LIBRARIES
from .modules import Table

_LIBRARIES = {library.meson: library.name for library in LIBRARIES}
_DECLARED = re.compile(r"^(\w+) = declare_dependency(\(.*\)$|\((?s:.*?)^\))", re.MULTILINE)
_LIST = re.compile(r"^(\w+_deps?) \+?= (\[[^\]]*\].*)", re.MULTILINE)
_USES = re.compile(r"dependencies:\s*(\[[^\]]*\][^,)]*|[^,)]+)")


@dataclass
class Build:
    """The declarations of the meson.build files of a tree, by the names of variables."""

    directories: dict[str, set[str]] = field(default_factory=dict)
    """The `dependencies:` of all targets of a directory."""
    owners: dict[str, str] = field(default_factory=dict)
    """The directory that declares a dependency."""
    brings: dict[str, set[str]] = field(default_factory=dict)
    """The parts of a dependency, or of a list of dependencies."""

    def reached(self, directory: str) -> set[str]:
        """The directories and libraries that the targets of a directory link, directly or not."""
        seen: set[str] = set()
        todo = set(self.directories[directory])
        while todo:
            variable = todo.pop()
            seen.add(variable)
            todo |= self.brings.get(variable, set()) - seen
        return ({self.owners[name] for name in seen if name in self.owners} - {directory}
                | {_LIBRARIES[name] for name in seen if name in _LIBRARIES})


def read(texts: dict[str, str]) -> Build:
    """Reads the text of the meson.build of each directory."""
    build = Build()
    for directory, text in texts.items():
        text = re.sub(r"#.*", "", text)
        build.directories[directory] = _used(text)
        for name, block in _DECLARED.findall(text):
            build.owners[name] = directory
            build.brings[name] = _used(block)
        for name, value in _LIST.findall(text):
            build.brings.setdefault(name, set()).update(_variables(value))
    return build


def findings(table: Table, build: Build) -> list[str]:
    known = table.modules.keys() | _LIBRARIES.values()
    return [f"{directory}/meson.build links {name}: the table does not let it use that"
            for directory in table.modules if directory in build.directories
            for name in sorted(build.reached(directory) & known - table.reached(directory))]


def meson_files(root: Path, files: list[Path]) -> dict[str, str]:
    return {str(file.parent): (root / file).read_text(encoding="utf-8") for file in files
            if file.name == "meson.build"}


def _used(text: str) -> set[str]:
    return {name for use in _USES.findall(text) for name in _variables(use)}


def _variables(text: str) -> set[str]:
    return set(re.findall(r"\b\w+_deps?\b", text))
