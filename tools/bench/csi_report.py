"""The content of csi.json and its table: pure functions of the measured values."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from statistics import median
from typing import Any

from .report import figure_rows, megabytes
from .fixture import Memory

Stored = Mapping[str, Any]

CLAIM = "claim to running pod"
AT_ONCE = "50 claims at once"
MEMORY = "memory on a node"
IDLE = "idle driver"
FIGURES = (CLAIM, AT_ONCE, MEMORY, IDLE)

PROGRAMS = ("csi-controller", "lvmd-reconciler")
"""The programs of lvmd's driver that use the API, by their user agents."""
REGISTRAR = "driver-registrar.service"
"""Replaces node-driver-registrar. lvmd registers itself."""


@dataclass
class Taken:
    """What has been measured of a driver. Times without a unit are in milliseconds."""

    claims: list[float] = field(default_factory=list)
    """From the creation of each claim until its pod runs."""
    at_once: list[tuple[int, float, float]] = field(default_factory=list)
    """The number of claims, and the seconds until all were bound, and until all were gone."""
    memory: list[dict[str, Memory]] = field(default_factory=list)
    """The memory of each unit, after the work of each turn."""
    idle: tuple[int, Mapping[str, Mapping[str, int]]] | None = None
    """The seconds, and the requests of each program in them."""
    encrypted: list[float] = field(default_factory=list)
    """Like `claims`, with encrypted claims."""


def content(ours: Taken, peer: Taken) -> dict[str, Any]:
    """The content of csi.json, without the description of the run."""
    found = {CLAIM: _times(ours.claims, peer.claims),
             AT_ONCE: {"ours": _at_once(ours), "peer": _at_once(peer)},
             MEMORY: _memory(ours, peer)}
    if ours.encrypted:
        found[CLAIM]["encrypted"] = _times(ours.encrypted, peer.claims)
    if ours.idle is not None:
        seconds, requests = ours.idle
        found[IDLE] = {"seconds": seconds, "requests": {
            program: dict(each) for program, each in requests.items()}}
    return found


def _times(ours: Sequence[float], peer: Sequence[float]) -> dict[str, Any]:
    """A ratio is the factor by which lvmd is faster."""
    return {"ours_median_ms": _rounded(median(ours)), "peer_median_ms": _rounded(median(peer)),
            "ratio": round(median(peer) / median(ours), 3),
            "ours_ms": _all_rounded(ours), "peer_ms": _all_rounded(peer)}


def _at_once(taken: Taken) -> dict[str, Any]:
    """The result of the first batch of claims."""
    count, bound, gone = taken.at_once[0]
    return {"count": count, "bound_s": round(bound, 2), "gone_s": round(gone, 2)}


def _memory(ours: Taken, peer: Taken) -> dict[str, Any]:
    """The PSS of each unit, the larger one of the turns."""
    units = {name: {unit: max(turn[unit].pss_kb for turn in taken.memory)
                    for unit in taken.memory[0]}
             for name, taken in (("ours", ours), ("peer", peer))}
    return {"ours_kb": sum(units["ours"].values()),
            "peer_kb": sum(kb for unit, kb in units["peer"].items() if unit != REGISTRAR),
            "units_kb": units}


def idle_requests(figure: Stored, program: str) -> int:
    return int(sum(figure["requests"][program].values()))


def rows(stored: Stored) -> list[list[str]]:
    """The rows of the table; see `figure_rows`."""
    return figure_rows(stored, _TOLD)


def _told_claim(claim: Stored) -> list[str]:
    lines = [f"median {claim['ours_median_ms'] / 1000:.2f} s, TopoLVM "
            f"{claim['peer_median_ms'] / 1000:.2f} s ({len(claim['ours_ms'])} pods of each)"]
    if encrypted := claim.get("encrypted"):
        lines.append(f"encrypted: median {encrypted['ours_median_ms'] / 1000:.2f} s; speedup "
                     f"{encrypted['ratio']:.2f}, and {claim['ratio']:.2f} without encryption")
    return lines


def _told_at_once(figure: Stored) -> list[str]:
    return [f"{label}: {each['count']} claims bound after {each['bound_s']:.1f} s, gone after "
            f"{each['gone_s']:.1f} s"
            for label, each in (("lvmd", figure["ours"]), ("TopoLVM", figure["peer"]))]


def _told_memory(size: Stored) -> list[str]:
    return [f"{megabytes(size['ours_kb']):.1f} MB, TopoLVM {megabytes(size['peer_kb']):.1f} MB"]


def _told_idle(idle: Stored) -> list[str]:
    counts = ", ".join(f"{program} {idle_requests(idle, program)}" for program in idle["requests"])
    return [f"requests in {idle['seconds']} s: {counts}"]


def _all_rounded(values: Sequence[float]) -> list[float]:
    return [_rounded(each) for each in values]


def _rounded(value: float) -> float:
    return round(value, 3)


_TOLD = {CLAIM: _told_claim, AT_ONCE: _told_at_once, MEMORY: _told_memory, IDLE: _told_idle}
