"""The content of reconcile.json and its table: pure functions of the measured values."""

from collections.abc import Mapping, Sequence
from typing import Any

from .report import figure_rows, megabytes, milliseconds

Stored = Mapping[str, Any]

STARTS = "bytes at start"
MEMORY = "memory at 10,000 CRs"
RESTART = "restart with 1,000 CRs"
FIGURES = (STARTS, MEMORY, RESTART)


def starts(own: int, foreign: int, alone: int, among_foreign: int) -> dict[str, Any]:
    """From the bytes of a start without foreign CRs, and of a start with them."""
    return {"own": own, "foreign": foreign, "bytes": among_foreign,
            "bytes_ratio": round(among_foreign / alone, 4)}


def memory(own: int, foreign: int, samples: Sequence[tuple[int, int]]) -> dict[str, Any]:
    """The largest of each (private dirty, RSS), in kB."""
    return {"own": own, "foreign": foreign,
            "private_dirty_kb": max(dirty for dirty, _ in samples),
            "rss_kb": max(rss for _, rss in samples)}


def restart(own: int, foreign: int, first_writes: Sequence[float]) -> dict[str, Any]:
    """From the milliseconds between each start with one new CR and its first write."""
    return {"own": own, "foreign": foreign,
            "first_write_ms": [_rounded(each) for each in first_writes],
            "slowest_ms": _rounded(max(first_writes))}


def rows(stored: Stored) -> list[list[str]]:
    """The rows of the table; see `figure_rows`."""
    return figure_rows(stored, _TOLD)


def _told_starts(found: Stored) -> list[str]:
    return [f"{found['bytes'] / 1000:.1f} kB {_scale(found)}"]


def _told_memory(size: Stored) -> list[str]:
    return [f"{megabytes(size['private_dirty_kb']):.1f} MB private dirty, "
            f"{megabytes(size['rss_kb']):.1f} MB RSS {_scale(size)}"]


def _told_restart(again: Stored) -> list[str]:
    return [f"first write after {milliseconds(again['slowest_ms'])} ms {_scale(again)}"]


def _scale(entry: Stored) -> str:
    return f"with {entry['own']:,} own and {entry['foreign']:,} foreign CRs"


def _rounded(value: float) -> float:
    return round(value, 3)


_TOLD = {STARTS: _told_starts, MEMORY: _told_memory, RESTART: _told_restart}
