"""The test bed of the CSI drivers: a cluster of one node, whose driver is lvmd's or TopoLVM's in
turns."""

import re
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass

from tools.testbed.cluster import reconciler_unit, topolvm
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.swap_fixture import SwapFixture
from tools.testbed.vm import Machine

from . import fixture
from .api_connection import ApiConnection
from .bench_vm import make_like_a_host
from .claim_watch import ClaimWatch
from .samples import BenchError
from .fixture import Memory

_MOUNT_SECONDS = re.compile(
    r'(?m)^csi_operations_seconds_sum\{.*/Node(?:Stage|Publish)Volume".*\} (\S+)$')


@dataclass(frozen=True)
class Driver:
    label: str
    units: tuple[str, ...]
    """The driver's units on a node."""


OURS = Driver("lvmd", ("lvmd.service", reconciler_unit.UNIT))
PEER = Driver("TopoLVM", topolvm.UNITS)


class CsiFixture(SwapFixture):
    """TopoLVM is the driver at first."""

    logs = "bench-csi"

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

    def seconds_in_mounts(self) -> float:
        """How long kubelet has waited for the calls that stage and publish volumes, since its start."""
        return sum(map(float, _MOUNT_SECONDS.findall(self.nodes[0].kubelet_metrics())))


@contextmanager
def running() -> Iterator[CsiFixture]:
    """In the context, all parts run. An error in it becomes a BenchError that describes them."""
    with closing(CsiFixture()) as made:
        try:
            yield made
        except Exception as error:
            raise BenchError(f"{error}\n{made.describe()}") from error
