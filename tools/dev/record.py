"""The record of `./dev test`: the latest result of each test file or program.

It is a text file with one line for each result, and names only paths within the repository, so a
run can continue on another machine. Processes append to it, and the last line for a file counts.
"""

import functools
import hashlib
import subprocess
from pathlib import Path
from typing import NamedTuple

from tools.testbed.paths import ROOT


class Entry(NamedTuple):
    part: str
    path: str
    passed: int
    failed: int
    minutes: float
    commit: str

    def line(self) -> str:
        return "\t".join(map(str, self)) + "\n"


def read(file: Path) -> dict[tuple[str, str], Entry]:
    """The entries by part and path. Ignores a line that an interruption has cut off."""
    entries = {}
    for line in file.read_text(errors="replace").split("\n")[:-1] if file.exists() else ():
        try:
            part, path, passed, failed, minutes, commit = line.split("\t")
            entries[part, path] = Entry(part, path, int(passed), int(failed), float(minutes), commit)
        except ValueError:
            continue
    return entries


def append(file: Path, entry: Entry) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a") as opened:
        opened.write(entry.line())


def current_commit() -> str:
    """HEAD, followed by "+" and a hash of the changes if the working tree differs from it."""
    changes = _git("diff", "HEAD") + _git("hash-object", "--", *_untracked())
    head = _git("rev-parse", "HEAD")[:10] or "unknown"
    return f"{head}+{hashlib.sha256(changes.encode()).hexdigest()[:6]}" if changes else head


@functools.cache
def changed_since(commit: str) -> set[str]:
    """The paths that differ from a result of `current_commit`, as far as Git knows that commit."""
    differing = _git("diff", "--name-only", "--end-of-options", commit.partition("+")[0], "--")
    return {*differing.splitlines(), *_untracked()}


def _untracked() -> list[str]:
    return _git("ls-files", "--others", "--exclude-standard", "--exclude=*.tsv").splitlines()


def _git(*words: str) -> str:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, errors="replace",
                          check=False).stdout
