"""Rounds come in pairs. In the first, the tenants work without faults. In the second, the client
joins them while one kind of fault is injected, and then the states are compared."""

import random
import time
from contextlib import suppress
from pathlib import Path

from tools.testbed.vm import CommandFailed

from . import agreement
from .draw import draw
from .fault import Fault, NoFault
from .health import Injection, judge
from .layout import EXTENT
from .model import Finding, Model, content_findings
from .plan import Planner
from .fixture import Fixture
from .tally import Tally
from .tenancy import Tenancy

_PATIENCE_SECONDS = 150
"""The time after the last fault at which a repeated request without a final response counts as
stuck."""
_BUSY_ENTRIES = 5
_BUSY_SECONDS = 10
"""A fault waits for this number of entries in the client's journal, but not longer than the
limit."""
_GAP_SECONDS = (0.0, 1.5)
_HEALTH_SECONDS = 90
_LOOKS = 3
_BETWEEN_LOOKS_SECONDS = 2


class Round:
    _tenancy: Tenancy

    def __init__(self, fixture: Fixture, model: Model, planner: Planner, tally: Tally,
                 directory: Path) -> None:
        """Writes a file into `directory` for each round with findings."""
        self._directory = directory
        self._fixture = fixture
        self._model = model
        self._planner = planner
        self._tally = tally
        self._begin = 0

    def run(self, number: int, kind_of_fault: type[Fault]) -> list[Finding]:
        """Both rounds of a pair get the same `kind_of_fault`. The first has an odd number."""
        if number % 2:
            self._begin = self._fixture.now()
        try:
            found = (self._first if number % 2 else self._second)(number, kind_of_fault)
        except CommandFailed:
            # The node may not answer any more.
            with suppress(CommandFailed):
                self._write_evidence(number, self._begin)
            raise
        if found:
            self._write_evidence(number, self._begin)
        return found

    def _first(self, number: int, next_fault: type[Fault]) -> list[Finding]:
        combination = draw(self._tally.seed, number, self._tally.pairs.keys(),
                           may_grow=not next_fault.fills_pool)
        self._tenancy = Tenancy(self._fixture, combination, self._tally,
                                self._directory / f"tenants-{number}.log")
        return self._tenancy.begin()

    def _second(self, number: int, kind_of_fault: type[Fault]) -> list[Finding]:
        chance = random.Random(f"{self._tally.seed}/fault/{number}")
        fault = kind_of_fault(self._fixture, chance)
        kind = self._tally.kinds[fault.name]
        if fault.pools:
            self._fixture.reset_pools(fault.pools)
            for volume in self._model.present():
                if volume.thin:
                    volume.there = {False}
        fault.prepare()
        plan = self._planner.plan(number, self._model)
        self._fixture.start_client(number, plan, _PATIENCE_SECONDS)
        if kind_of_fault is not NoFault:
            self._tenancy.begin_faults(fault.masked)
        found: list[Finding] = []
        spans = self._inject(number, fault, chance, found)
        found += self._end()
        ends = [*(begin for begin, _ in spans), self._fixture.now()][1:]
        injections = [Injection(begin, healed, until)
                      for (begin, healed), until in zip(spans, ends, strict=True)]
        journal = self._fixture.journal(number)
        judge(kind, fault.told, injections, journal)
        self._tally.count_answers(journal)
        found += self._model.replay(plan, journal)
        found += self._compare()
        kind.injected += len(injections)
        self._tally.operations, self._tally.requests = self._model.operations, self._model.requests
        return found

    def _write_evidence(self, number: int, since: int) -> None:
        evidence = self._fixture.evidence(number, since)
        self._directory.mkdir(parents=True, exist_ok=True)
        (self._directory / f"round-{number}.log").write_text(evidence, encoding="utf-8")

    def _check_conditions(self, fault: Fault, healed: bool) -> list[Finding]:
        paths = self._fixture.falsely_healthy() if fault.breaks_disk else []
        texts = [f"{path} cannot be read, and is called usable" for path in paths]
        return [Finding("wrong", text) for text in texts + fault.misreported(healed)]

    def _inject(self, number: int, fault: Fault, chance: random.Random,
                found: list[Finding]) -> list[tuple[int, int]]:
        """The times at which each fault began and was healed. Adds its findings to `found`."""
        spans = []
        for _ in range(fault.times):
            if spans or not fault.pools:
                self._fixture.await_entries(number, _BUSY_ENTRIES, _BUSY_SECONDS)
                time.sleep(chance.uniform(*_GAP_SECONDS))
            begin = self._fixture.now()
            try:
                fault.inject()
                time.sleep(chance.uniform(*fault.hold))
                found += self._check_conditions(fault, healed=False)
            finally:
                fault.heal()
            spans.append((begin, self._fixture.now()))
            found += self._check_conditions(fault, healed=True)
            if fault.ends_client:
                self._fixture.resume_client(number, _PATIENCE_SECONDS)
                self._tenancy.resume()
        self._fixture.await_entries(number, _BUSY_ENTRIES, _BUSY_SECONDS)
        return spans

    def _end(self) -> list[Finding]:
        found = []
        said = self._fixture.await_health(_HEALTH_SECONDS)
        if said:
            found.append(Finding("stuck", f"{_HEALTH_SECONDS} s after the last fault: {said}"))
        self._tenancy.end_faults()
        if not self._fixture.end_client(_PATIENCE_SECONDS + 30):
            found.append(Finding("stuck", "the client did not end"))
            self._fixture.kill_client()
        found += self._tenancy.end()
        said = self._fixture.await_erasures(_PATIENCE_SECONDS)
        if said:
            found.append(Finding("stuck", f"the erasures did not end: {said}"))
        return found

    def _compare(self) -> list[Finding]:
        for _ in range(_LOOKS):
            # LVM, device-mapper and lvmd are read one after another, so a single difference can be
            # an error of timing.
            facts = self._fixture.facts()
            found = agreement.findings(self._model, facts)
            if not found:
                break
            time.sleep(_BETWEEN_LOOKS_SECONDS)
        if facts.volumes:
            agreement.adopt(self._model, facts)
        present = self._model.present()
        for volume in present:
            # Drops the slots that only a refused expansion would have made possible.
            volume.slots = {offset: blocks for offset, blocks in volume.slots.items()
                            if offset + EXTENT // 64 <= max(volume.sizes)}
        for (name, offset), read in self._fixture.read(present).items():
            volume = self._model.volumes[name]
            if read.error:
                found.append(Finding("wrong", f"{volume.group}/{name} can't be read at {offset}: "
                                     f"errno {read.error}"))
            found += content_findings(volume, offset, read.contents)
        return found
