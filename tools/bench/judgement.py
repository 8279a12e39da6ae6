"""The goals for lvmd's speed and size, and whether a run of the benches meets them."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from . import csi_report, load_report, reconcile_report, report, transfer_report
from .report import megabytes, milliseconds, table

Stored = Mapping[str, Any]

# By the number of volumes in the group: how many times as fast as TopoLVM's lvmd a change is.
FEW, MANY = 12, 1010
PEER_TIMES = {FEW: 3.0, MANY: 2.0}
GROWTH_PERCENT = 2.0
IDLE_WAKEUPS = 5.0
# For the reconciler, with at least these numbers of CRs.
OWN, FOREIGN = 100, 10_000
RECONCILER_RSS_MB = 32.0
# A resource version, or a TLS record, can be slightly longer.
FOREIGN_BYTES_TIMES = 1.05
CLAIM_TIMES = 2.0
# For transfers of at least so many bytes: relative to restic alone.
TRANSFER_TIMES = {transfer_report.BACKUP: 1.15, transfer_report.RESTORE: 1.25}
TRANSFER_BYTES = 1_000_000_000
_NOT_MEASURED = "not measured"


@dataclass(frozen=True)
class Verdict:
    target: str
    wanted: str
    measured: str
    met: bool
    ratio: float | None = None
    """The measured value divided by the wanted one, if both are numbers."""
    commit: str = ""
    """The commit that was measured."""

    @property
    def outcome(self) -> str:
        if self.measured == _NOT_MEASURED:
            return "open"
        if self.met:
            return "met"
        return "missed" if self.ratio is None else f"missed: {self.ratio:.2f}× the goal"


def judge(peer: Stored | None, load: Stored | None, idle: Stored | None, reconcile: Stored | None,
          csi: Stored | None, transfer: Stored | None) -> list[Verdict]:
    """Every goal, in the order of docs/reference/performance.md. A goal without a measurement is
    not met."""
    verdicts = list(_of_peer(peer))
    for judged, stored in ((_of_load, load), (_of_idle, idle), (_of_reconcile, reconcile),
                           (_of_csi, csi), (_of_transfer, transfer)):
        commit = stored["runs"][0]["commit"] if stored else ""
        verdicts += [replace(each, commit=commit) for each in judged(stored)]
    return verdicts


def judgement_table(verdicts: list[Verdict]) -> str:
    rows = [["target", "wanted", "measured", ""]]
    rows += [[each.target, each.wanted, each.measured, each.outcome] for each in verdicts]
    met = sum(each.met for each in verdicts)
    return table(f"{met} of {len(verdicts)} targets met", rows)


def at_most(target: str, value: float, limit: float, unit: str) -> Verdict:
    return Verdict(target, f"≤ {_number(limit)}{unit}", f"{_number(value)}{unit}", value <= limit,
                   value / limit)


def at_least(target: str, value: float, limit: float, unit: str) -> Verdict:
    return Verdict(target, f"≥ {_number(limit)}{unit}", f"{_number(value)}{unit}", value >= limit,
                   value / limit)


def _missing(target: str) -> Verdict:
    return Verdict(target, "", _NOT_MEASURED, met=False)


def _of_peer(peer: Stored | None) -> Iterator[Verdict]:
    peer = peer or {"runs": [], "calls": [], "memory": []}
    ratios = {(entry["call"], entry["volumes"]): entry["ratio"] for entry in peer["calls"]}
    memory = {entry["volumes"]: entry for entry in peer["memory"]}
    # Each number of volumes is a run of its own.
    commits = {volumes: run["commit"] for volumes, run in zip(memory, peer["runs"], strict=True)}
    for volumes, times in PEER_TIMES.items():
        for call in report.CHANGES:
            target = f"{call} at {volumes:,}: speedup"
            ratio = ratios.get((call, volumes))
            yield (_missing(target) if ratio is None else
                   replace(at_least(target, ratio, times, "×"), commit=commits[volumes]))
    target = f"memory at {MANY:,}, below TopoLVM's"
    if MANY not in memory:
        yield _missing(target)
        return
    ours, theirs = (megabytes(memory[MANY][key]) for key in ("ours_pss_kb", "peer_pss_kb"))
    yield replace(at_most(target, ours, theirs, " MB"), commit=commits[MANY])


def _limited(bound: Callable[..., Verdict], key: str, limit: float, unit: str,
             convert: Callable[[float], float] = float) -> Callable[[str, Stored], Verdict]:
    return lambda target, figure: bound(target, convert(figure[key]), limit, unit)


def _verdict(target: str, stored: Stored | None, name: str,
             judged: Callable[[str, Stored], Verdict],
             enough: Callable[[Stored], bool] = bool) -> Verdict:
    """Judges the figure `name`, if a run that was large enough has measured it."""
    figure = (stored or {}).get(name)
    return judged(target, figure) if figure and enough(figure) else _missing(target)


def _of_load(stored: Stored | None) -> Iterator[Verdict]:
    yield _verdict("memory growth over 10,000 calls", stored, load_report.CALLS,
                   _limited(at_most, "growth", GROWTH_PERCENT, " %", lambda share: share * 100))


def _of_idle(stored: Stored | None) -> Iterator[Verdict]:
    yield _verdict("idle: LVM commands", stored, load_report.IDLE, _no_lvm_command)
    yield _verdict("idle: wake-ups", stored, load_report.IDLE, lambda target, idle: at_most(
        target, load_report.wakeups(idle), IDLE_WAKEUPS, " a second"))


def _of_reconcile(stored: Stored | None) -> Iterator[Verdict]:
    yield _verdict("reconciler: memory", stored, reconcile_report.MEMORY,
                   _limited(at_most, "rss_kb", RECONCILER_RSS_MB, " MB", megabytes), _is_large)
    yield _verdict("reconciler: bytes with foreign CRs, relative to none", stored,
                   reconcile_report.STARTS,
                   _limited(at_most, "bytes_ratio", FOREIGN_BYTES_TIMES, "×"), _is_large)


def _of_csi(stored: Stored | None) -> Iterator[Verdict]:
    yield _verdict("claim to running pod: speedup", stored, csi_report.CLAIM,
                   _limited(at_least, "ratio", CLAIM_TIMES, "×"))
    yield _verdict("memory on a node, below TopoLVM's", stored, csi_report.MEMORY,
                   lambda target, figure: at_most(target, megabytes(figure["ours_kb"]),
                                                  megabytes(figure["peer_kb"]), " MB"))


def _of_transfer(stored: Stored | None) -> Iterator[Verdict]:
    """The worse one of the two kinds of data counts."""
    figures = [(stored or {}).get(kind, {}) for kind in transfer_report.KINDS]
    enough = all(figure.get("bytes", 0) >= TRANSFER_BYTES for figure in figures)
    for step, times in TRANSFER_TIMES.items():
        target = f"{step}, relative to restic alone"
        yield (at_most(target, max(figure[step]["ratio"] for figure in figures), times, "×")
               if enough else _missing(target))


def _is_large(figure: Stored) -> bool:
    return bool(figure["own"] >= OWN and figure["foreign"] >= FOREIGN)


def _no_lvm_command(target: str, idle: Stored) -> Verdict:
    some = idle["lvm_commands"]
    return Verdict(target, "none", "some" if some else "none", met=not some)


def _number(value: float) -> str:
    """Enough digits to distinguish a value from its limit."""
    return milliseconds(value) if abs(value) >= 0.2 else f"{value:.3f}"
