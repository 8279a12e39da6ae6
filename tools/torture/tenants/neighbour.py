"""The neighbour that fills the tenants' pool, and the administrator who extends a full one."""

from __future__ import annotations

import mmap
import os
import subprocess
import threading
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from .client import Client, NoSpace
from .combination import GROUP, MIB, POOL, Filling
from .journal import Violation
from .pool import read_usage

PREFIX = "neighbour-"
RELIEF_SECONDS = 45
"""The time in which the space of a removed thin volume must be free."""
_ROOM = 96 * MIB
_MOST_BYTES = 512 * MIB


class Neighbour:
    """One tenant at a time decides whether the pool is full or has room."""

    def __init__(self, client: Client) -> None:
        self._client, self._pool, self._clock = client, client.pool, client.clock
        self._lock = threading.RLock()

    @contextmanager
    def room(self) -> Iterator[None]:
        """Extends by hand a pool that the tenants' own data fills."""
        with self._lock:
            if not self._pool.can_grow and self._pool.usage.free < _ROOM:
                size = self._pool.usage.size + _ROOM
                _lvm("lvextend", "-L", f"{size}b", f"{GROUP}/{POOL}")
                self._clock.wait(lambda: self._pool.usage.size >= size)
            if not self._clock.wait(lambda: not self._pool.usage.out_of_space
                                    or self._pool.usage.free == 0 and not self._pool.can_grow):
                raise Violation("stuck", f"the pool stays out of space: {self._pool.usage}")
            yield

    @contextmanager
    def filling(self, filling: Filling) -> Iterator[None]:
        with self._lock:
            name = f"{PREFIX}{uuid.uuid4().hex[:8]}"
            # The bytes that the removal of each volume frees.
            owned: dict[str, int] = {}
            try:
                with suppress(NoSpace):
                    self._fill(name, filling, owned)
                yield
            finally:
                for volume in reversed(owned):
                    self.remove(volume, owned[volume])

    def _fill(self, name: str, filling: Filling, owned: dict[str, int]) -> None:
        # A pool whose maximum is far away is filled to its present size.
        near = self._pool.most_bytes if self._pool.most_bytes <= _MOST_BYTES else 0
        goal = min(max(self._pool.usage.size, near) - filling.left,
                   self._pool.usage.used + _MOST_BYTES)
        self._client.create(name, True, filling.size)
        owned[name] = 0
        if filling.snapshot:
            begin = self._clock.now()
            owned[name] = self._write(name, filling.offset, (self._pool.usage.used + goal) // 2)
            self._client.copy(name, f"{name}-s", "ro", begin)
            owned[f"{name}-s"] = 0
        written = self._write(name, filling.offset, goal)
        if filling.snapshot:
            owned[f"{name}-s"] = min(owned[name], written)
        owned[name] = max(owned[name], written)

    def _write(self, name: str, offset: int, goal: int) -> int:
        """Writes until `goal` bytes of the pool are used. Returns the number of bytes."""
        begin, written = self._clock.now(), 0
        buffer = mmap.mmap(-1, MIB)
        buffer.write(b"\xa5" * MIB)
        self._clock.wait(lambda: os.path.exists(f"/dev/{GROUP}/{name}"))
        file = os.open(f"/dev/{GROUP}/{name}", os.O_WRONLY | os.O_DIRECT)
        try:
            while (read_usage() or self._pool.usage).used + MIB <= goal and written < _MOST_BYTES:
                written += os.pwrite(file, buffer, offset + written)
        except OSError as error:
            if not self._clock.wait(lambda: self._pool.exhausted >= begin, 2):
                raise Violation("wrong", f"{name} gets {error}, although its pool has space or "
                                "could grow") from None
        finally:
            os.close(file)
        return written

    def remove(self, name: str, owned: int) -> None:
        """Removes a volume, and checks that the pool gets its `owned` bytes back, or stays below
        the threshold at which lvmd releases removed volumes."""
        before, identity = self._pool.usage.used, _identity(name)
        self._client.remove(name, True)
        if owned < 4 * MIB or self._clock.wait(
                lambda: not self._pool.usage.out_of_space
                and self._pool.usage.used <= max(before - owned // 4, self._pool.usage.size * 0.7), RELIEF_SECONDS):
            return
        # The tenants may have taken the space at once.
        usage = self._pool.usage
        if (usage.out_of_space and usage.free >= owned // 4
                or identity in _lvm("lvs", "-o", "lv_uuid", GROUP).replace("-", "")):
            self._client.journal.find(
                "stuck", f"{RELIEF_SECONDS} s after the removal of {name}, the pool cannot use its "
                f"{owned // MIB} MiB: {usage}")


def _identity(name: str) -> str:
    """The UUID of an active LV, without dashes."""
    device = os.path.basename(os.path.realpath(f"/dev/{GROUP}/{name}"))
    with open(f"/sys/block/{device}/dm/uuid", encoding="ascii") as file:
        return file.read().strip()[-32:]


def _lvm(*words: str) -> str:
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Violation("stuck", f"{' '.join(words)} has failed: {done.stderr}")
    return done.stdout
