"""The numbers that the benches write into a directory, and those from which
docs/reference/performance.md is made."""

import json
import re
from pathlib import Path
from typing import Any

from .samples import BenchError

NAMES = ("peer", "load", "idle", "reconcile", "csi", "transfer")


def files(directory: Path, name: str) -> list[Path]:
    """The files of a bench that has run: NAME.json, or NAME-VOLUMES.json for each number of volumes
    in the group, in ascending order."""
    form = re.compile(rf"{name}(?:-(\d+))?\.json")
    found = {int(match[1] or 0): path for path in directory.glob("*.json")
             if (match := form.fullmatch(path.name))}
    return [found[volumes] for volumes in sorted(found)]


def keep(directory: Path, kept: Path) -> None:
    """The files in `directory` replace those of the same name in `kept`. Benches take hours, and
    need not run on the same day or host."""
    kept.mkdir(exist_ok=True)
    for name in NAMES:
        for path in files(directory, name):
            _content(path)
            (kept / path.name).write_bytes(path.read_bytes())


def read(directory: Path, name: str) -> dict[str, Any] | None:
    """The contents of `files` in one: `runs` has the description of each run, and lists are joined.
    None if that bench has not run."""
    joined: dict[str, Any] = {}
    for path in files(directory, name):
        content = _content(path)
        joined.setdefault("runs", []).append(content.pop("run"))
        for key, value in content.items():
            joined[key] = joined[key] + value if key in joined else value
    return joined or None


def _content(path: Path) -> dict[str, Any]:
    try:
        content = json.loads(path.read_text(encoding="utf-8"))
    except ValueError as error:
        raise BenchError(f"{path} is not JSON ({error}): delete it, or measure again") from error
    if not isinstance(content, dict) or "run" not in content:
        raise BenchError(f"{path} has no description of the measurement: measure again")
    return content
