"""A thread that writes to a volume until it is stopped or gets an error."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import closing

from .contents import SLOTS, Expected, record
from .stores import ERRORS, STORES, File

_PAUSE_SECONDS = 0.4


class Writer(threading.Thread):
    """`begun`, `ended` and `synced` count writes. The writer continues after the writes that
    `start` requires, and calls `on_sync` with the count after each fsync."""

    def __init__(self, kind: str, path: str, start: Expected,
                 on_sync: Callable[[int], None]) -> None:
        super().__init__(daemon=True)
        self._store, self._style = STORES[kind]
        self._path, self._data_set, self._on_sync = path, start.data_set, on_sync
        self._stopping = threading.Event()
        self._pauses_from = 0
        self.begun = start.begun
        self.ended = self.synced = start.required
        self.error: Exception | None = None

    def burst(self) -> int:
        """Makes many writes without a pause. Returns the count in the middle of them."""
        self._pauses_from = self.ended + self._style.burst
        return self._pauses_from - self._style.burst // 2

    def hurry(self, count: int) -> None:
        """Makes no pause until it has made this number of writes."""
        self._pauses_from = max(self._pauses_from, count)

    def stop(self) -> None:
        """The thread then closes the store without an fsync."""
        self._stopping.set()

    def promised(self) -> int:
        """The writes on which the tenant can rely. An error revokes those without an fsync."""
        return self.synced if self.error else self.ended

    def run(self) -> None:
        try:
            with closing(self._store(self._path, self._style)) as store:
                number = self.ended
                while not self._stopping.wait(0 if number < self._pauses_from else _PAUSE_SECONDS):
                    self.begun = max(self.begun, number + 1)
                    store.write(number % SLOTS,
                                record(self._data_set, number, self._style.record_bytes))
                    number += 1
                    # A write to a database ends with its transaction.
                    if self._store is File:
                        self.ended = number
                    if number % self._style.sync_interval == 1:
                        store.sync()
                        self.ended = self.synced = number
                        self._on_sync(number)
        except ERRORS as error:
            self.error = error
