"""Runs the tenants of one combination. After a power cut, the host starts this program again."""

from __future__ import annotations

import threading
from collections.abc import Callable
from pathlib import Path

from .client import Client, Relay
from .combination import DIRECTORY, Profile, device_class, loads
from .journal import Clock, Journal
from .neighbour import PREFIX, Neighbour
from .pool import QUEUE_SECONDS, Pool, read_usage
from .tenant import Tenant

_FAULTS, _MASKED, _STOP, _BEGUN = (Path(DIRECTORY, name)
                                   for name in ("faults", "masked", "stop", "begun"))
_NO_SPACE_TIMEOUT = Path("/sys/module/dm_thin_pool/parameters/no_space_timeout")
# To wait for a pool that gets no space only costs time.
_SHORT_QUEUE_SECONDS = 5


class Program:
    def __init__(self) -> None:
        self._combination = loads(Path(DIRECTORY, "combination").read_text(encoding="utf-8"))
        self._clock, self._journal = Clock(), Journal(f"{DIRECTORY}/journal")
        self._pool = Pool(self._combination.pool_bytes, self._combination.most_pool_bytes,
                          self._clock, self._journal)
        self._client = Client(Relay(), self._pool, self._clock, self._journal)
        self._neighbour = Neighbour(self._client)

    def run(self) -> None:
        self._start("pool", self._watch_pool)
        self._start("health", self._watch_health)
        self._start("kept", self._watch_kept)
        with self._journal.findings():
            self._prepare()
            for thread in [self._start(profile.name, self._run_tenant, profile)
                           for profile in self._combination.tenants]:
                thread.join()
        self._journal.write("finished")

    def _start(self, name: str, function: Callable[..., None], *words: object) -> threading.Thread:
        thread = threading.Thread(name=name, target=self._journal.findings()(function), args=words,
                                  daemon=True)
        thread.start()
        return thread

    def _watch_pool(self) -> None:
        expects_space = None
        while True:
            if _FAULTS.exists() and not _MASKED.exists():
                self._clock.disturbed = self._clock.now()
            if usage := read_usage():
                self._pool.observe(usage)
            if expects_space != (self._pool.can_grow or bool(self._pool.kept)):
                expects_space = self._pool.can_grow or bool(self._pool.kept)
                _NO_SPACE_TIMEOUT.write_text(
                    str(QUEUE_SECONDS if expects_space else _SHORT_QUEUE_SECONDS), encoding="ascii")
            self._clock.sleep(0.25)

    def _watch_kept(self) -> None:
        while True:
            self._pool.observe_kept([each["id"] for each in self._client.kept() if each["volume"]["thin_pool"]])
            self._clock.sleep(1)

    def _watch_health(self) -> None:
        while True:
            self._pool.check_health(self._client.healthy)
            self._clock.sleep(5)

    def _prepare(self) -> None:
        for name, thin in self._client.volumes(PREFIX).items():
            self._client.remove(name, thin)
        if self._combination.erasing_group and not _BEGUN.exists():
            free = self._client.call("proto.VGService.GetFreeBytes",
                                     device_class=device_class(False))["free_bytes"]
            self._client.create(f"{PREFIX}thick", False, int(free))
            self._client.remove(f"{PREFIX}thick", False)
        _BEGUN.touch()

    def _run_tenant(self, profile: Profile) -> None:
        tenant = Tenant(self._combination, profile, self._client, self._neighbour, DIRECTORY)
        waiting = Path(DIRECTORY, f"{profile.name}.waiting")
        with self._journal.findings():
            tenant.start()
            for step in profile.steps[tenant.state.steps:]:
                tenant.take(step)
            waiting.touch()
            while not (_FAULTS.exists() or _STOP.exists()):
                self._clock.sleep(1)
            for step in profile.further_steps[tenant.state.steps - len(profile.steps):]:
                if not _STOP.exists():
                    tenant.take(step)
            while not _STOP.exists():
                self._clock.sleep(1)
            tenant.finish()
        waiting.touch()
        tenant.leave()


if __name__ == "__main__":
    Program().run()
