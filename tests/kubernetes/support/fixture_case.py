"""The base class that the suites `api` and `cluster` share."""

import time
import unittest
from collections.abc import Callable
from typing import Any

from tools.testbed.cluster.fixtures import Fixture

LIMIT_SECONDS = 120.0
_POLL_SECONDS = 0.2


class FixtureCase(unittest.TestCase):
    """A case on a fixture."""

    fixture: Fixture
    limit_seconds = LIMIT_SECONDS
    """How long `eventually` waits."""

    def eventually(self, what: str, attempt: Callable[[], Any], now: Callable[[], object],
                   limit: float | None = None) -> Any:
        """The first true result of `attempt`. Fails after `limit` seconds, or `limit_seconds`, with
        a description of the state."""
        limit = limit or self.limit_seconds
        deadline = time.monotonic() + limit
        while not (result := attempt()):
            if time.monotonic() > deadline:
                self.fail(f"not within {limit:.0f} s: {what}\n── now\n{now()}\n"
                          f"{self.fixture.describe()}")
            time.sleep(_POLL_SECONDS)
        return result
