"""The state of the tenants' thin pool, from the kernel. It decides which errors are permitted."""

from __future__ import annotations

import errno
import fcntl
import struct
from collections.abc import Callable
from dataclasses import dataclass

from .combination import CHUNK_BYTES, GROUP, POOL
from .journal import HEALTH_SECONDS, NEVER, Clock, Journal

QUEUE_SECONDS = 60
"""The kernel's default for the time that writes wait in a full pool."""
# From linux/dm-ioctl.h.
_TABLE_STATUS, _NOFLUSH, _HEADER_BYTES, _TARGET_BYTES = 0xC138FD0C, 1 << 11, 312, 40


@dataclass(frozen=True)
class Usage:
    size: int
    used: int
    out_of_space: bool = False
    failing: bool = False
    """Writes that need space fail instead of waiting."""

    @property
    def free(self) -> int:
        return self.size - self.used


def read_usage() -> Usage | None:
    """None while the pool is inactive. Starts no process, and does not commit the pool's metadata,
    which would do a part of lvmd's work."""
    buffer = bytearray(1024)
    struct.pack_into("=10IQ128s", buffer, 0, 4, 0, 0, len(buffer), _HEADER_BYTES, 0, 0, _NOFLUSH,
                     0, 0, 0, f"{GROUP}-{POOL}-tpool".encode())
    try:
        with open("/dev/mapper/control", "rb", buffering=0) as control:
            fcntl.ioctl(control, _TABLE_STATUS, buffer)
    except OSError as error:
        if error.errno == errno.ENXIO:
            return None
        raise
    words = buffer[_HEADER_BYTES + _TARGET_BYTES:].partition(b"\0")[0].decode().split()
    if len(words) < 3:
        return None
    used, chunks = map(int, words[2].split("/"))
    return Usage(chunks * CHUNK_BYTES, used * CHUNK_BYTES,
                 "out_of_data_space" in words, "error_if_no_space" in words)


class Pool:
    """One thread calls `observe` several times a second. All threads read the attributes."""

    def __init__(self, size: int, most_bytes: int, clock: Clock, journal: Journal) -> None:
        self._clock, self._journal = clock, journal
        self._full_since = clock.now()
        self._reported: set[str] = set()
        self.most_bytes = most_bytes
        self.usage = Usage(size, 0)
        self.exhausted = NEVER
        """The last moment at which the pool was full and could not grow."""
        self.kept: dict[str, float] = {}
        """Since when each removed volume has been kept in the pool."""

    @property
    def can_grow(self) -> bool:
        return self.usage.size < self.most_bytes

    def observe(self, usage: Usage) -> None:
        before, self.usage, now = self.usage, usage, self._clock.now()
        if (before.size, before.out_of_space) != (usage.size, usage.out_of_space):
            self._full_since = now
            self._reported.clear()
        overdue = usage.out_of_space and now - self._full_since > QUEUE_SECONDS - 10
        # Faults can keep lvmd from running for as long as the kernel waits.
        if ((usage.out_of_space or usage.free == 0) and not self.can_grow
                or overdue and self._clock.disturbed >= self._full_since):
            self.exhausted = now
        elif overdue and usage.failing:
            self._find(f"the pool fails writes at {usage.size} bytes, although it could grow")
        if self._full_since == now or before.failing != usage.failing:
            self._journal.write("pool", **vars(usage))

    def observe_kept(self, ids: list[str]) -> None:
        self.kept = {each: self.kept.get(each, self._clock.now()) for each in ids}
        # The kernel reads its time limit when the pool fills, which depends on `kept` then.
        if (self.usage.failing and self._clock.disturbed < self._full_since
                and any(since < self._full_since - 2 for since in self.kept.values())):
            self._find("the pool fails writes while it holds a removed volume")

    def check_health(self, healthy: Callable[[], bool]) -> None:
        def long_full() -> bool:
            return (self.usage.out_of_space
                    and self._clock.calm_seconds(self._full_since) > HEALTH_SECONDS)
        if long_full() and healthy() and long_full():
            self._find(f"the pool has been full for {HEALTH_SECONDS} s, and lvmd reports nothing")

    def _find(self, text: str) -> None:
        if text not in self._reported:
            self._reported.add(text)
            self._journal.find("wrong", text)
