"""The content of load.json and idle.json, and their tables: pure functions of the measured values."""

from collections.abc import Mapping, Sequence
from typing import Any

from .report import megabytes
from .fixture import Memory

CALLS = "memory after 10,000 calls"
IDLE = "idle"
PEER_IDLE = "idle TopoLVM"
FIGURES = (CALLS, IDLE, PEER_IDLE)


def memory(volumes: int, calls: int, samples: Sequence[Memory]) -> dict[str, Any]:
    """From the memory before and after each block of calls. If memory grows with every call, it is
    larger in the second half than it ever was in the first."""
    dirty = [sample.private_dirty_kb for sample in samples]
    half = len(samples) // 2 + 1
    return {
        CALLS: {"volumes": volumes, "calls": [calls * number for number in range(len(samples))],
                "private_dirty_kb": dirty, "pss_kb": [sample.pss_kb for sample in samples],
                "growth": round(max(dirty[half:]) / max(dirty[:half]) - 1, 4)},
    }


def rows(stored: Mapping[str, Any]) -> list[list[str]]:
    """A heading, and a line for each measured figure."""
    told = {
        CALLS: lambda memory: f"{megabytes(memory['private_dirty_kb'][-1]):.1f} MB private dirty, "
                              f"second half {memory['growth'] * 100:+.1f} %",
        IDLE: lambda idle: f"{'some' if idle['lvm_commands'] else 'no'} LVM "
                           f"command, {_activity(idle)}",
        PEER_IDLE: _activity,
    }
    return [["", "measured"]] + [[name, told[name](stored[name])] for name in FIGURES
                                 if name in stored]


def wakeups(idle: Mapping[str, Any]) -> float:
    """Of all threads, in a second."""
    return float(sum(idle["wakeups"].values()) / idle["seconds"])


def _activity(idle: Mapping[str, Any]) -> str:
    return f"{idle['processor_percent']:.3f} % of a processor, {wakeups(idle):.2f} wake-ups a second"
