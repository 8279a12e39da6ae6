"""The test bed of the CSI drivers: a cluster of one node, whose driver is lvmd's or TopoLVM's in
turns."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass

from tools.testbed.cluster import csi_controller, daemon_pod, reconciler_unit, topolvm
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.swap_fixture import SwapFixture
from tools.testbed.vm import Machine

from . import api_audit, fixture
from .api_connection import ApiConnection
from .bench_vm import make_like_a_host
from .claim_watch import ClaimWatch
from .csi_report import PROGRAMS
from .samples import BenchError
from .fixture import Memory

_RECONCILER = f"system:serviceaccount:{daemon_pod.NAMESPACE}:{daemon_pod.ACCOUNT}"


@dataclass(frozen=True)
class Driver:
    label: str
    units: tuple[str, ...]
    """The driver's units on a node."""


OURS = Driver("lvmd", ("lvmd.service", reconciler_unit.UNIT))
PEER = Driver("TopoLVM", topolvm.UNITS)


class CsiFixture(SwapFixture):
    """TopoLVM is the driver at first. The requests of lvmd's parts to the API server are
    audited."""

    logs = "bench-csi"
    audited = (csi_controller.USER, _RECONCILER)

    def _start_machine(self) -> ClusterNode:
        own = super()._start_machine()
        make_like_a_host(own.machine)
        return own

    @property
    def machine(self) -> Machine:
        return self.nodes[0].machine

    def become(self, driver: Driver) -> None:
        """Swaps to this driver. Idempotent."""
        if driver is OURS:
            self.become_lvmd()
        else:
            self.become_topolvm()

    def api(self) -> ApiConnection:
        return ApiConnection(self.plane)

    def watch(self) -> ClaimWatch:
        return ClaimWatch(self.plane)

    def memory(self, driver: Driver) -> dict[str, Memory]:
        """The memory of each unit of the driver."""
        return {unit: fixture.memory_of(self.machine, unit) for unit in driver.units}

    def audited_bytes(self) -> int:
        """The length of the audit log until now."""
        return self.plane.audit_log.stat().st_size

    def requests_since(self, begin: int) -> dict[str, api_audit.Requests]:
        """The requests of PROGRAMS since the audit log had this length."""
        with self.plane.audit_log.open("rb") as log:
            log.seek(begin)
            return api_audit.parse(log.read().decode(), PROGRAMS)


@contextmanager
def running() -> Iterator[CsiFixture]:
    """In the context, all parts run. An error in it becomes a BenchError that describes them."""
    with closing(CsiFixture()) as made:
        try:
            yield made
        except Exception as error:
            raise BenchError(f"{error}\n{made.describe()}") from error
