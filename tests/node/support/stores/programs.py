"""The servers' programs, in a directory that is shared with a node."""

import shutil
from pathlib import Path

from tools.testbed.go import build as go_tools
from tools.testbed.paths import CACHE

NAMES = ("rest-server", "versitygw")


def put_programs(folder: Path) -> None:
    """Copies them into `directory`. Builds those that are missing."""
    for name in NAMES:
        shutil.copy2(go_tools.build(name, CACHE / "go", lambda text: None), folder)
