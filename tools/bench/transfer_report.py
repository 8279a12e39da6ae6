"""The content of transfer.json and its table: pure functions of the measured values."""

from collections.abc import Mapping, Sequence
from statistics import median
from typing import Any


def name(size: int, files: int) -> str:
    """The name of a tree of `size` bytes in tables and messages."""
    if files > 1:
        return f"files: {files:,} of {size // files // 1000} kB"
    return f"files: one of {size / 1e9:g} GB"


# Keys of transfer.json, whatever the size, and the names of the trees whose transfers have targets.
MANY, ONE = name(1_000_000_000, 10_000), name(1_000_000_000, 1)
SPARSE_BACKUP, SPARSE_RESTORE = "thin, 200 MiB of blocks, backup", "thin, 200 MiB of blocks, restore"
THICK_BACKUP, WRITER = "thick, 200 MiB of files, backup", "thick, 2,000 first writes of 8 KiB"
RATIOS = (SPARSE_BACKUP, SPARSE_RESTORE, THICK_BACKUP, WRITER)
FIGURES = (f"{MANY}, backup", f"{MANY}, restore", f"{MANY}, second backup", f"{ONE}, backup",
           f"{ONE}, restore", f"{ONE}, second backup", *RATIOS)
KINDS = (MANY, ONE)
BACKUP, RESTORE, AGAIN = "backup", "restore", "second backup"
STEPS = (BACKUP, RESTORE, AGAIN)
OURS, PLAIN = "ours", "restic"

Seconds = Mapping[str, Mapping[str, Sequence[float]]]
"""For each of STEPS: the times of OURS and of PLAIN."""


def of_kind(size: int, files: int, seconds: Seconds) -> dict[str, Any]:
    """For one tree of `size` bytes. `ratio` is the factor by which lvmd takes longer than restic
    alone; `of_first` is lvmd's second backup relative to its first."""
    figure: dict[str, Any] = {"bytes": size, "files": files}
    for step in STEPS:
        ours, plain = median(seconds[step][OURS]), median(seconds[step][PLAIN])
        figure[step] = {"ours_s": list(seconds[step][OURS]),
                        "restic_s": list(seconds[step][PLAIN]),
                        "ours_median_s": round(ours, 2), "restic_median_s": round(plain, 2),
                        "ratio": round(ours / plain, 3)}
    first, second = (figure[step]["ours_median_s"] for step in (BACKUP, AGAIN))
    figure["of_first"] = round(second / first, 3)
    return figure


def rows(stored: Mapping[str, Any]) -> list[list[str]]:
    """A heading, and a line for each measured figure."""
    told = [["", "measured"]]
    for kind in KINDS:
        if kind in stored:
            named = name(stored[kind]["bytes"], stored[kind]["files"])
            told += [[f"{named}, {step}", _told(stored[kind], step)] for step in STEPS]
    for figure in RATIOS:
        if figure in stored:
            times = ", ".join(f"{what}: {median(seconds):.1f} s"
                              for what, seconds in stored[figure]["seconds"].items())
            told.append([figure, f"{times}; ratio {stored[figure]['ratio']:.2f}"])
    return told


def _told(figure: Mapping[str, Any], step: str) -> str:
    each = figure[step]
    told = f"{each['ours_median_s']:.1f} s, restic alone {each['restic_median_s']:.1f} s"
    return f"{told}, {figure['of_first']:.2f} of the first" if step == AGAIN else told
