"""An API server that requests its clients to slow down. The ids in brackets are rules of
docs/internals/reconciler.md."""

import threading
import time

import pytest

from tests.kubernetes.api.support.case import MIB, Case
from tools.testbed.kube.fault_proxy import FaultProxy
from tools.testbed.kube.faults import Fault, Kind, Policy, Request, Sort

_RETRY_AFTER = 1.0
"""The delay in the proxy's response 429, in seconds. Without it, a retry follows after about half
of this time."""


class _RefusesTheFirstPatch:
    """A policy of the proxy: the first patch of an object gets the response 429. Records the times
    of all patches."""

    def __init__(self, name: str) -> None:
        self._name = f"/{name}"
        self._lock = threading.Lock()
        self.patches: list[float] = []

    def __call__(self, request: Request) -> Fault | None:
        if request.method != "PATCH" or self._name not in request.path:
            return None
        with self._lock:
            self.patches.append(time.monotonic())
            return Fault(Kind.TOO_MANY) if len(self.patches) == 1 else None

    def begins(self, kind: Kind) -> bool:
        return True


class _ExpiresWatches:
    """A policy of the proxy: watches of LogicalVolumes get the response 410, until it has recorded
    `count` delays between such a response and the next list."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._expired: float | None = None
        self.delays: list[float] = []

    def __call__(self, request: Request) -> Fault | None:
        if not request.path.startswith("/apis/topolvm.io/v1/logicalvolumes?"):
            return None
        if request.sort is Sort.READ and self._expired is not None:
            self.delays.append(time.monotonic() - self._expired)
            self._expired = None
        if request.sort is not Sort.WATCH or len(self.delays) >= self._count:
            return None
        self._expired = time.monotonic()
        return Fault(Kind.GONE)

    def begins(self, kind: Kind) -> bool:
        return True


@pytest.mark.long
class Pause(Case):
    def use_proxy(self, policy: Policy) -> None:
        plane, reconciler = self.fixture.plane, self.fixture.reconciler
        proxy = self.enterContext(FaultProxy(
            plane.url, plane.ca, plane.server_certificate, plane.server_key, policy))
        self.addCleanup(reconciler.restart)
        self.addCleanup(reconciler.use_server, plane.url_for_guest)
        reconciler.use_server(proxy.url_for_guest)
        reconciler.restart()

    def test_the_list_after_an_expired_watch_has_a_random_delay(self) -> None:
        """[R-KUBE-3]"""
        policy = _ExpiresWatches(10)
        self.use_proxy(policy)
        self.eventually("ten lists", lambda: len(policy.delays) >= 10, lambda: policy.delays, 300)
        # Ten of 0 to 5 s lie closer together once in a hundred million runs.
        self.assertGreater(max(policy.delays) - min(policy.delays), 0.5, policy.delays)

    def test_retry_after_is_respected(self) -> None:
        """[R-KUBE-14]"""
        volume = self.volume()
        policy = _RefusesTheFirstPatch(volume.name)
        self.use_proxy(policy)
        uid = volume.create(self.spec("8Mi"))
        self.wait_for_size(volume, "8Mi")
        self.assert_volume(uid, 8 * MIB)
        refused, again, *_ = policy.patches
        self.assertGreaterEqual(again - refused, _RETRY_AFTER)
