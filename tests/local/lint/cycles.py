"""Finds cycles of directories in the includes of C++ files and the imports of Python files."""

import ast
import graphlib
from collections.abc import Iterable, Iterator
from pathlib import Path

from .includes import INCLUDE
from .tree import CPP

Use = tuple[Path, Path]
"""A file, and a file that it includes or imports."""


def uses(root: Path, files: list[Path]) -> Iterator[Use]:
    """The uses between `files`, which are relative to `root`."""
    known = set(files)
    for file in files:
        used: Iterable[Path] = ()
        if file.suffix in CPP:
            used = map(Path, INCLUDE.findall((root / file).read_text(encoding="utf-8")))
        elif file.suffix == ".py":
            used = _imports(file, (root / file).read_text(encoding="utf-8"))
        yield from ((file, other) for other in used if other in known)


def find(all_uses: Iterable[Use]) -> list[str]:
    """The uses that form one cycle, or an empty list.

    A use counts at the level where the two paths part, so a/x/1 -> b/2 and b/3 -> a/y/4 form a cycle
    of a and b. The files that lie directly in a directory count as one more entry of it."""
    graph: dict[Path, dict[Path, Use]] = {}
    for user, used in all_uses:
        one, other = user.parent.parts, used.parent.parts
        if one != other:
            depth = next(n for n in range(1, len(one) + 2) if one[:n] != other[:n])
            graph.setdefault(Path(*one[:depth]), {})[Path(*other[:depth])] = user, used
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        return ["{} uses {}".format(*graph[user][used]) for used, user in zip(cycle, cycle[1:])]
    return []


def _imports(file: Path, text: str) -> Iterator[Path]:
    """The files that the imports may mean. Not all of them exist."""
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            modules = [Path(*alias.name.split(".")) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            start = file.parents[node.level - 1] if node.level else Path()
            package = start.joinpath(*(node.module or "").split("."))
            modules = [package, *(package / alias.name for alias in node.names)]
        else:
            continue
        for module in modules:
            yield from (Path(f"{module}.py"), module / "__init__.py")
