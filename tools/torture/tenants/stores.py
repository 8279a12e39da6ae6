"""The ways in which tenants store records. `path` is a mount point or a block device."""

from __future__ import annotations

import mmap
import os
import shutil
import sqlite3
import tempfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from .combination import KIB
from .contents import SLOTS
from .journal import Violation

ERRORS = (OSError, sqlite3.Error)


@dataclass(frozen=True)
class Style:
    record_bytes: int
    distance: int
    """The bytes from one slot to the next."""
    sync_interval: int
    """The number of writes from one fsync to the next."""
    burst: int
    flags: int = 0


class File:
    def __init__(self, path: str, style: Style) -> None:
        self._style = style
        # O_DIRECT needs aligned memory.
        self._buffer = mmap.mmap(-1, style.record_bytes)
        if os.path.isdir(path):
            Path(path, "data").touch()
            sync(f"{path}/data")
            sync(path)
            path += "/data"
        self._file = os.open(path, os.O_WRONLY | style.flags)

    def write(self, slot: int, data: bytes) -> None:
        self._buffer[:] = data
        if os.pwrite(self._file, self._buffer, slot * self._style.distance) != len(data):
            raise OSError("a write was incomplete")

    def sync(self) -> None:
        os.fsync(self._file)

    def close(self) -> None:
        os.close(self._file)

    @staticmethod
    def read(path: str, style: Style) -> list[bytes]:
        """The record of each slot, from the disk. What is missing reads as zeros."""
        path += "/data" if os.path.isdir(path) else ""
        size = style.record_bytes
        if not os.path.exists(path):
            return [bytes(size)] * SLOTS
        with open(path, "rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            return [os.pread(file.fileno(), size, slot * style.distance).ljust(size, b"\0")
                    for slot in range(SLOTS)]


class Database:
    """The writes between two calls of `sync` are one transaction."""

    def __init__(self, path: str, _style: Style) -> None:
        self._connection = sqlite3.connect(f"{path}/db")
        try:
            # With the exclusive lock SQLite maps no file, so an IO error causes no SIGBUS.
            self._connection.executescript("""
                PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = EXTRA;
                PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 100;
                CREATE TABLE IF NOT EXISTS records (slot INTEGER PRIMARY KEY, word, data);
                CREATE INDEX IF NOT EXISTS words ON records (word);""")
        except sqlite3.Error:
            self.close()
            raise

    def write(self, slot: int, data: bytes) -> None:
        self._connection.execute("REPLACE INTO records VALUES (?, ?, ?)", (slot, data[:8], data))

    def sync(self) -> None:
        self._connection.commit()

    def close(self) -> None:
        self._connection.close()

    @staticmethod
    def read(path: str, style: Style) -> list[bytes]:
        """As `File.read`. Raises Violation if the integrity check fails."""
        # SQLite's recovery writes, and the pool may be full.
        with tempfile.TemporaryDirectory(dir="/dev/shm") as copy:
            for name in os.listdir(path):
                if name.startswith("db"):
                    shutil.copyfile(f"{path}/{name}", f"{copy}/{name}")
            try:
                with closing(Database(copy, style)) as database:
                    said, = database._connection.execute("PRAGMA integrity_check").fetchone()
                    rows = dict(database._connection.execute("SELECT slot, data FROM records"))
            except sqlite3.DatabaseError as error:
                said = str(error)
        if said != "ok":
            raise Violation("wrong", f"the database in {path} fails its integrity check: {said}")
        return [rows.get(slot, bytes(style.record_bytes)) for slot in range(SLOTS)]


STORES: dict[str, tuple[type[File] | type[Database], Style]] = {
    "buffered": (File, Style(16 * KIB, 16 * KIB, 4 * SLOTS, SLOTS)),
    # Each record is in another chunk of the pool.
    "scattered": (File, Style(4 * KIB, 64 * KIB, 4 * SLOTS, SLOTS)),
    "direct": (File, Style(4 * KIB, 16 * KIB, 32, 128, os.O_DIRECT)),
    "fsync": (File, Style(4 * KIB, 4 * KIB, 2, 32)),
    "sqlite": (Database, Style(KIB, 0, 2, 32)),
}


def sync(path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    try:
        os.fsync(file)
    finally:
        os.close(file)
