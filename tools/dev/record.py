"""The record of `./dev test`: the latest result of each test file or program.

It is a text file with one line for each result, and names only paths within the repository, so a
run can continue on another machine. Processes append to it, and the last line for a file counts.
"""

from __future__ import annotations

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
    def git(*words: str) -> bytes:
        return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, check=False).stdout

    new = git("ls-files", "-z", "--others", "--exclude-standard").decode().split("\0")[:-1]
    changes = git("diff", "HEAD") + git("hash-object", "--", *new)
    head = git("rev-parse", "HEAD").decode()[:10] or "unknown"
    return f"{head}+{hashlib.sha256(changes).hexdigest()[:6]}" if changes else head
