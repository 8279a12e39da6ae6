"""The content of the plots: pure functions of the stored numbers. drawing.py draws them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from . import load_report, report
from .report import megabytes

Stored = Mapping[str, Any]

SERIES = ("lvmd", "TopoLVM's lvmd")
_MEDIANS = ("ours_p50_ms", "peer_p50_ms")
_MIDDLES = ("ours_middle_ms", "peer_middle_ms")


@dataclass(frozen=True)
class Bars:
    """One panel: for each call, a bar of each of SERIES, in milliseconds."""

    volumes: int
    title: str
    calls: tuple[str, ...]
    heights: tuple[tuple[float, ...], ...]
    """For each of SERIES, one number for each call."""
    middles: tuple[tuple[tuple[float, float], ...], ...]
    """Likewise, the range without the lowest tenth and the highest tenth."""


@dataclass(frozen=True)
class Memory:
    """In MB (of 1,000,000 bytes) after this number of calls."""

    volumes: int
    calls: tuple[int, ...]
    private_dirty: tuple[float, ...]
    pss: tuple[float, ...]


def bars(peer: Stored) -> list[Bars]:
    """Two panels for each number of volumes: changes and reads. A call that was not measured, because
    the numbers are older than it, is left out."""
    panels = []
    for volumes in sorted({entry["volumes"] for entry in peer["calls"]}):
        entries = {entry["call"]: entry for entry in peer["calls"] if entry["volumes"] == volumes}
        for title, known in (("changes", report.CHANGES), ("reads", report.READS)):
            calls = tuple(call for call in known if call in entries)
            heights = tuple(tuple(entries[call][key] for call in calls)
                            for key in _MEDIANS)
            middles = tuple(tuple(tuple(entries[call][key]) for call in calls) for key in _MIDDLES)
            panels.append(Bars(volumes, title, calls, heights, middles))
    return panels


def memory(load: Stored) -> Memory:
    stored = load[load_report.CALLS]
    return Memory(
        volumes=stored["volumes"], calls=tuple(stored["calls"]),
        private_dirty=tuple(megabytes(kb) for kb in stored["private_dirty_kb"]),
        pss=tuple(megabytes(kb) for kb in stored["pss_kb"]))
