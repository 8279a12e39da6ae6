"""A torture run: rounds until the time limit."""

import random
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tools.testbed.vm import CommandFailed, Machine

from . import faults_disks, faults_members, faults_processes, tenancy
from .fault import Fault, NoFault
from .model import Finding, Model
from .plan import Planner
from .round import Round
from .fixture import Fixture
from .tally import Kind, Tally

ALL: dict[str, type[Fault]] = {
    fault.name: fault
    for fault in (*faults_members.FAULTS, *faults_processes.FAULTS, *faults_disks.FAULTS)}


class UnknownFault(Exception):
    """There is no kind of fault with this name."""


@dataclass(frozen=True)
class Options:
    seed: str
    minutes: float
    """No pair of rounds begins after this time."""
    faults: tuple[type[Fault], ...]
    result: Path
    """The path of the result, which is written after each round. A round with findings also writes
    a file beside it."""
    rounds: int | None = None


def chosen(words: str) -> tuple[type[Fault], ...]:
    """The kinds of faults for a list of names or prefixes; for "", all that run by default."""
    if not words:
        return tuple(fault for fault in ALL.values() if not fault.off)
    if words == NoFault.name:
        return (NoFault,)
    found: dict[str, type[Fault]] = {}
    for word in words.split(","):
        named = {name: fault for name, fault in ALL.items()
                 if name == word or name.startswith(f"{word}-")}
        if not named:
            raise UnknownFault(f"no fault is called '{word}'; there are: {', '.join(ALL)}")
        found |= named
    return tuple(found.values())


def least_tried(faults: tuple[type[Fault], ...], tally: Tally, order: random.Random) -> type[Fault]:
    """The kind that is furthest below its wanted count, so that the counts stay even in a run of
    any length."""
    def share(fault: type[Fault]) -> float:
        kind = tally.kinds.get(fault.name)
        return kind.injected / fault.wanted if kind else 0.0
    for fault in faults:
        if fault.early and fault.name not in tally.kinds:
            return fault
    least = min(map(share, faults))
    return order.choice([fault for fault in faults if share(fault) == least])


def run(machine: Machine, options: Options, report: Callable[[str], None]) -> Tally:
    """Pairs of rounds: one without faults, and one with the kind that has the fewest injections."""
    tally = Tally(options.seed)
    model = Model()
    fixture = Fixture(machine)
    tenancy.install(fixture)
    report("the node is ready")
    until = time.monotonic() + options.minutes * 60
    one_round = Round(fixture, model, Planner(options.seed), tally, options.result.parent)
    order = random.Random(f"{options.seed}/order")
    while time.monotonic() < until and (options.rounds is None or tally.rounds < options.rounds):
        fault = least_tried(options.faults, tally, order)
        for present in (NoFault, fault):
            kind = tally.kinds.setdefault(present.name, Kind(present.how))
            kind.rounds += 1
            tally.rounds += 1
            begin, failed = time.monotonic(), False
            try:
                found = one_round.run(tally.rounds, fault)
            except CommandFailed as error:
                found, failed = [Finding("stuck", f"the round could not continue: {error}")], True
            tally.add(kind, present.name, tally.rounds, found)
            report(f"round {tally.rounds}: {present.name}; {time.monotonic() - begin:.0f} s; "
                   f"{tally.operations + tally.tenant_operations} operations and "
                   f"{len(tally.pairs)} pairs so far; {tally.summary()}")
            tally.write(options.result)
            for finding in found:
                report(f"  {finding.kind}: {finding.text}")
            if failed:
                # The state of the node is unknown.
                return tally
    return tally
