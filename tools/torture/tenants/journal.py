"""What the tenants report to the host, and how long they wait."""

from __future__ import annotations

import json
import os
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

PATIENCE_SECONDS = 240
"""The time without faults after which a call or a writer counts as stuck."""
HEALTH_SECONDS = 30
"""Twice the time in which lvmd must report a condition, because the VM can be emulated."""
NEVER = float("-inf")


class Violation(Exception):
    """A finding that ends the work of a tenant. `kind` is lost, leaked, wrong or stuck."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(text)
        self.kind = kind


class Journal:
    """A file of JSON lines that survives a power cut. Thread-safe."""

    def __init__(self, path: str) -> None:
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_DSYNC)

    def write(self, event: str, **fields: Any) -> None:
        entry = {"t": round(time.time(), 1), "by": threading.current_thread().name, "event": event}
        os.write(self._file, json.dumps(entry | fields).encode() + b"\n")

    def find(self, kind: str, text: str) -> None:
        self.write("finding", kind=kind, text=text)

    @contextmanager
    def findings(self) -> Iterator[None]:
        """Turns every exception into a finding, so that no thread ends unnoticed."""
        try:
            yield
        except Violation as violation:
            self.find(violation.kind, str(violation))
        except Exception:
            self.find("stuck", traceback.format_exc())


class Clock:
    """Measures time limits, which begin again after faults."""

    now = staticmethod(time.monotonic)
    sleep = staticmethod(time.sleep)
    disturbed = NEVER
    """The last moment at which the host injected faults."""

    def calm_seconds(self, since: float) -> float:
        return self.now() - max(since, self.disturbed)

    def wait(self, condition: Callable[[], Any], seconds: float = PATIENCE_SECONDS) -> bool:
        """False if the condition is still false after this time without faults."""
        begin = self.now()
        while not condition():
            if self.calm_seconds(begin) > seconds:
                return False
            self.sleep(0.2)
        return True
