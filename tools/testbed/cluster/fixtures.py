"""A fixture is the VMs and servers that all cases of a run share. These functions serve every fixture."""

import atexit
import sys
from collections.abc import Callable
from typing import Protocol

from tools.testbed import paths
from tools.testbed.process import end_normally_on_sigterm
from tools.testbed.vm import Machine


class Fixture(Protocol):
    """What a suite sets up for its cases."""

    def describe(self) -> str:
        """Returns the state and the end of each log, for a failure message."""

    def close(self) -> None:
        """Ends everything."""


def kept[AnyFixture: Fixture](make: Callable[[], AnyFixture]) -> AnyFixture:
    """Creates a fixture, and closes it when the process exits.

    Call it on the main thread: a VM ends with the thread that started it.
    """
    end_normally_on_sigterm()
    fixture = make()
    atexit.register(fixture.close)
    return fixture


def save_journal(machine: Machine, name: str = paths.SUITE) -> None:
    """Saves the VM's journal in the log directory."""
    journal = machine.run("journalctl --boot --no-pager --output=short-precise")
    (paths.LOGS / f"{name}.journal").write_bytes(journal.data)


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)
