"""`./dev bench report` shows the stored numbers as a judgement, as plots, and in
docs/reference/performance.md."""

import subprocess
import sys
from pathlib import Path
from typing import Any

from tools.testbed import process
from tools.testbed.errors import DevError
from tools.testbed.paths import ROOT
from tools.testbed.progress import Progress

from . import document, judgement, stored
from .samples import BenchError


def show(progress: Progress, directory: Path, write: bool) -> int:
    """Prints the judgement of the numbers in `directory` and draws the plots there. With `write`,
    stores them with the documents and updates tables and plots. A goal that is not met is not an
    error."""
    try:
        benches = _read(directory)
        if not any(benches):
            raise BenchError(f"{directory} has no numbers of a measurement: run ./dev bench first")
        draw(progress, directory)
        if write:
            stored.keep(directory, ROOT / document.NUMBERS)
            draw(progress, ROOT / document.NUMBERS)
            path = ROOT / document.DOCUMENT
            text = document.filled(path.read_text(encoding="utf-8"),
                                   *_read(ROOT / document.NUMBERS))
            path.write_text(text, encoding="utf-8")
            progress(f"{document.DOCUMENT} has the numbers")
        print(f"\n{judgement.judgement_table(judgement.judge(*benches))}\n", flush=True)
    except BenchError as error:
        raise DevError(str(error)) from error
    return 0


def _read(directory: Path) -> list[dict[str, Any] | None]:
    return [stored.read(directory, name) for name in stored.NAMES]


def draw(progress: Progress, directory: Path) -> None:
    """Draws the plots for which `directory` has numbers. Raises DevError."""
    with progress.step("drawing the plots"):
        done = subprocess.run(
            [sys.executable, "-m", "tools.bench.drawing", str(directory.resolve())], cwd=ROOT,
            env=process.environment(), check=False, capture_output=True, text=True)
    if done.returncode != 0:
        raise DevError(f"the plots could not be drawn:\n{done.stderr}")
    for line in done.stdout.splitlines():
        progress(f"drawn: {line}")
