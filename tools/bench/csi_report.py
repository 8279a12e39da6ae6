"""The content of csi.json and its table: pure functions of the measured values."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from statistics import median
from typing import Any, NamedTuple

from .report import figure_rows, megabytes
from .fixture import Memory

Stored = Mapping[str, Any]

CLAIM = "claim to running pod"
AT_ONCE = "50 claims at once"
MEMORY = "memory on a node"
FIGURES = (CLAIM, AT_ONCE, MEMORY)

REGISTRAR = "driver-registrar.service"
"""Replaces node-driver-registrar. lvmd registers itself."""


class Steps(NamedTuple):
    """The seconds from the creation of a claim and its pod until the container runs."""

    request: float
    """The scheduler selects a node, and the controller creates the LogicalVolume."""
    creation: float
    """The node creates the volume, and reports that."""
    binding: float
    """The claim gets its PersistentVolume, and the scheduler binds the pod."""
    mounts: float
    """kubelet waits for NodeStageVolume and NodePublishVolume, which include mkfs."""
    start: float
    """All other time of kubelet and containerd."""


@dataclass
class Taken:
    """What has been measured of a driver."""

    rounds: list[list[Steps]] = field(default_factory=list)
    """The pods of each round."""
    encrypted: list[Steps] = field(default_factory=list)
    """The pods with an encrypted claim."""
    at_once: list[tuple[int, float, float]] = field(default_factory=list)
    """The number of claims, and the seconds until all were bound, and until all were gone."""
    memory: list[dict[str, Memory]] = field(default_factory=list)
    """The memory of each unit, after the work of each round."""


def content(ours: Taken, peer: Taken) -> dict[str, Any]:
    """The content of csi.json, without the description of the run. A ratio is the factor by which
    lvmd is faster, and `ratio` is the median of those of the rounds."""
    ratios = [round(_total(theirs) / _total(own), 3) for own, theirs in zip(ours.rounds, peer.rounds)]
    pods = {"lvmd": sum(ours.rounds, []), "TopoLVM": sum(peer.rounds, []), "lvmd, encrypted": ours.encrypted}
    return {CLAIM: {"ratio": round(median(ratios), 3), "ratios": ratios,
                    "seconds": {label: _seconds(each) for label, each in pods.items()}},
            AT_ONCE: {"ours": _at_once(ours), "peer": _at_once(peer)},
            MEMORY: _memory(ours, peer)}


def _total(pods: Sequence[Steps]) -> float:
    return median(map(sum, pods))


def _seconds(pods: Sequence[Steps]) -> dict[str, list[float]]:
    """The times of all pods, in total and for each step."""
    times = {"total": map(sum, pods), **dict(zip(Steps._fields, zip(*pods)))}
    return {step: [round(each, 2) for each in seconds] for step, seconds in times.items()}


def _at_once(taken: Taken) -> dict[str, Any]:
    """The result of the first batch of claims."""
    count, bound, gone = taken.at_once[0]
    return {"count": count, "bound_s": round(bound, 2), "gone_s": round(gone, 2)}


def _memory(ours: Taken, peer: Taken) -> dict[str, Any]:
    """The PSS of each unit, the largest one of the rounds."""
    units = {name: {unit: max(turn[unit].pss_kb for turn in taken.memory)
                    for unit in taken.memory[0]}
             for name, taken in (("ours", ours), ("peer", peer))}
    return {"ours_kb": sum(units["ours"].values()),
            "peer_kb": sum(kb for unit, kb in units["peer"].items() if unit != REGISTRAR),
            "units_kb": units}


def rows(stored: Stored) -> list[list[str]]:
    """The rows of the table; see `figure_rows`."""
    return figure_rows(stored, _TOLD)


def _told_claim(claim: Stored) -> list[str]:
    ratios = claim["ratios"]
    return [f"speedup {claim['ratio']:.2f}, from {min(ratios):.2f} to {max(ratios):.2f} in {len(ratios)} rounds",
            *(f"{label}, in s: " + ", ".join(f"{step} {median(each):.1f}" for step, each in steps.items())
              for label, steps in claim["seconds"].items())]


def _told_at_once(figure: Stored) -> list[str]:
    return [f"{label}: {each['count']} claims bound after {each['bound_s']:.1f} s, gone after "
            f"{each['gone_s']:.1f} s"
            for label, each in (("lvmd", figure["ours"]), ("TopoLVM", figure["peer"]))]


def _told_memory(size: Stored) -> list[str]:
    return [f"{megabytes(size['ours_kb']):.1f} MB, TopoLVM {megabytes(size['peer_kb']):.1f} MB"]


_TOLD = {CLAIM: _told_claim, AT_ONCE: _told_at_once, MEMORY: _told_memory}
