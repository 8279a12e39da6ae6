"""The suites of `./dev test`, in the order in which they run.

To add cases, add a file that a pattern below matches. To add a suite, add an entry to SUITES; a
suite that cannot run counts as failed, so add it with its first cases. Cases that take many minutes
are parts of LONG, which runs on demand.
"""

from __future__ import annotations

from dataclasses import dataclass

from tools.testbed.build import ADDRESS, FUZZ, GCC, THREAD, Variant
from tools.testbed.errors import DevError
from tools.testbed.paths import INSTALL_TREE, ROOT


@dataclass(frozen=True)
class Part:
    """One run of pytest. Parts of suites that are `side_by_side` run two at a time."""

    name: str
    files: tuple[str, ...] = ()
    """Patterns relative to the repository's root: Python files, or sources of fuzzers. If several
    parts with the same tag match a file, it belongs to the part with the longest pattern."""
    minutes: float = 5
    """The time limit of its cases, without compilation."""
    groups: tuple[str, ...] = ()
    """Package groups of `./dev setup`. With `build`, the project is first built and installed into
    a directory; with `vm`, so are the other programs of the VM."""
    needs: tuple[str, ...] = ()
    """Go programs that the cases use."""
    program: str = ""
    """Instead of files: a Catch2 program below the build directory. With the group `vm` it runs in
    a VM, where it is installed."""
    tag: str = ""
    """Runs only the cases that have this tag of Catch2 or this marker of pytest. Without it, runs
    those that are neither hidden nor marked `long`."""
    variant: Variant = GCC
    host: str = ""
    """The distribution of its VM (`tools/testbed/vm/hosts.py`), if not that of `--host`."""
    processors: int = 2
    """The processors of a VM that `tests/e2e` or `tests/cluster` starts. Other VMs have two. One takes
    less time (ADR 15)."""

    @property
    def node(self) -> bool:
        """True if its VM is the node of a cluster (`tools/testbed/vm/cluster`)."""
        return "kubelet" in self.needs

    def paths(self, listing: bool = False) -> list[str]:
        """The paths that pytest collects, relative to the repository's root. To list cases, the
        default build is sufficient. Raises DevError if there is no path."""
        if self.program:
            path = (GCC if listing else self.variant).directory / self.program
            if "vm" in self.groups and not listing:
                path = INSTALL_TREE / "usr/lib/lvmd/tests" / path.name
            return [str(path.relative_to(ROOT))]
        others = [pattern for suite in ALL for part in suite.parts
                  if part != self and part.tag == self.tag for pattern in part.files]
        found: set[str] = set()
        for pattern in self.files:
            found |= _matches(pattern) - _matches(*(p for p in others if len(p) > len(pattern)))
        if not found:
            raise DevError(f"part {self.name}: there is no {' or '.join(self.files)}")
        return sorted(found)


def _matches(*patterns: str) -> set[str]:
    return {str(path.relative_to(ROOT)) for pattern in patterns for path in ROOT.glob(pattern)}


@dataclass(frozen=True)
class Suite:
    name: str
    parts: tuple[Part, ...]
    side_by_side: bool = False

    @property
    def groups(self) -> set[str]:
        """All package groups that the suite needs."""
        groups = {group for part in self.parts for group in part.groups}
        built = {group for part in self.parts if "build" in part.groups
                 for group in part.variant.groups}
        return groups | built | {"base", "test"}


_BUILD, _VM, _E2E = ("build",), ("build", "vm"), ("build", "vm", "e2e")
# The servers that tests/system/stores starts.
_STORES = ("rest-server", "versitygw")
_KUBERNETES = ("etcd", "kube-apiserver", "kubectl")
_SIDECARS = ("csi-provisioner", "csi-resizer", "csi-snapshotter", "snapshot-controller")
_CLUSTER = (*_KUBERNETES, "kube-controller-manager", "kube-scheduler", "kubelet", *_SIDECARS)
_UNIT, _RPC, _SYSTEM, _EXTERNAL = (
    "tests/unit/unit-tests", "tests/rpc/rpc-tests", "tests/system/system-tests",
    "tests/system/external-tests")

CLUSTER = Suite("cluster", (
    Part("cluster", ("tests/cluster/test_*.py",), 30, _E2E, needs=_CLUSTER, processors=1),
), side_by_side=True)

SUITES = (
    Suite("lint", (Part("lint", ("tests/lint/test_*.py",), groups=("lint",)),)),
    Suite("unit", (
        Part("unit", program=_UNIT, groups=_BUILD),
        Part("unit-python", (
            "tests/system/*/test_*.py", "tests/differential/test_*.py", "tests/torture/test_*.py",
            "tools/**/test_*.py", "tests/cluster/test_mounts.py")),
    )),
    Suite("lint-built", (Part("lint-built", ("tests/lint/built/test_*.py",), groups=_BUILD),)),
    Suite("rpc", (Part("rpc", program=_RPC, groups=_BUILD),)),
    Suite("system", (
        Part("system", program=_SYSTEM, minutes=60, groups=_VM),
        Part("system-node", ("tests/system/test_*.py",), 50, _VM),
        Part("system-debian13", ("tests/system/test_life_cycle.py",), 10, _VM, host="debian13"),
    ), side_by_side=True),
    Suite("e2e", (
        Part("e2e", ("tests/e2e/test_*.py",), 50, _E2E, needs=_KUBERNETES, processors=1),
    ), side_by_side=True),
    CLUSTER,
)

LONG = Suite("long", (
    Part("long-vm", ("tools/testbed/vm/test_machine.py",), 10, ("vm",)),
    Part("long-external", program=_EXTERNAL, minutes=20, groups=_VM),
    Part("long-node", ("tools/testbed/vm/long_*.py", "tests/system/long_*.py"), 60, _VM,
         needs=_STORES),
    Part("long-setups", ("tests/system/long_setups*.py",), 60, _VM),
    Part("long-attributes", ("tests/system/long_attributes*.py",), 150, _VM),
    Part("long-guides", ("tests/system/long_guides.py",), 60, _VM),
    Part("long-lvmctl", ("tests/system/long_lvmctl*.py",), 75, (*_VM, "shells"), needs=_STORES),
    Part("long-packages", ("tests/system/long_packages.py",), 240, ("vm", "e2e", "package"),
         needs=("topolvm-lvmd",)),
    Part("long-hostile", ("tests/system/long_hostile.py",), 60, _VM),
    Part("long-hostile-cluster", ("tests/cluster/long_hostile.py",), 40, _E2E,
         needs=(*_CLUSTER, "rest-server")),
    # It is short, but Debian 12 starts a server with the package of promtool.
    Part("long-alerts", ("tests/monitoring/test_*.py",), groups=("alerts",)),
    Part("long-monitoring", ("tests/monitoring/long_*.py",), 20, (*_VM, "prometheus")),
    Part("long-recovery", ("tests/system/long_recovery.py",), 90, _VM),
    Part("long-transfers", ("tests/system/long_transfer*.py", "tests/system/long_stores.py"), 240,
         _VM, needs=_STORES),
    Part("long-torture", ("tests/torture/long_*.py",), 90, _VM),
    Part("long-node-variations", ("tests/system/test_*.py",), 150, _VM, needs=_STORES, tag="long"),
    Part("long-e2e-variations", ("tests/e2e/test_*.py",), 80, _E2E, needs=_KUBERNETES, tag="long"),
    Part("long-cluster-variations", ("tests/cluster/test_*.py",), 70, _E2E, needs=_CLUSTER,
         tag="long"),
    Part("long-e2e", ("tests/e2e/long_*.py",), 30, _E2E, needs=_KUBERNETES),
    Part("long-cluster", tuple(
        f"tests/cluster/long_{name}.py" for name in ("kills", "many", "reboot")), 60, _E2E,
        needs=_CLUSTER),
    Part("long-cluster-recovery", ("tests/cluster/long_recovery.py",), 60, _E2E, needs=_CLUSTER),
    Part("long-attach", ("tests/cluster/long_attach.py",), 15, _E2E,
         needs=(*_CLUSTER, "csi-attacher")),
    Part("long-attributes-cluster", ("tests/cluster/long_attributes.py",), 30, _E2E,
         needs=_CLUSTER),
    Part("long-pods", ("tests/cluster/long_pods.py",), 60, _E2E,
         needs=(*_CLUSTER, "csi-attacher")),
    Part("long-chart", ("tests/chart/long_*.py",), 30, ("e2e", "chart", "push"), needs=_KUBERNETES),
    Part("long-helm", ("tests/cluster/long_helm.py",), 90, ("vm", "e2e", "package"), needs=_CLUSTER),
    Part("long-swap", ("tests/cluster/long_swap.py",), 20, _E2E,
         needs=(*_CLUSTER, "hypertopolvm", "driver-registrar")),
    Part("long-sanity", ("tests/cluster/long_sanity.py",), 40, _E2E,
         needs=(*_KUBERNETES, "csi-sanity")),
    Part("long-sanity-topolvm", ("tests/cluster/long_sanity_topolvm.py",), 40, _E2E,
         needs=(*_KUBERNETES, "csi-sanity", "hypertopolvm")),
    Part("long-two-nodes",
         ("tests/cluster/long_two_nodes.py", "tests/cluster/long_lost_node.py"), 45, _E2E,
         needs=(*_CLUSTER, "rest-server")),
    Part("long-simulated", ("tests/cluster/long_simulated.py",), 30, ("build", "e2e"),
         needs=(*_KUBERNETES, "kube-controller-manager", "kube-scheduler", *_SIDECARS)),
    Part("fuzz", ("tests/fuzz/fuzz_*.cpp",), 10, _BUILD, variant=FUZZ),
    Part("asan-unit", program=_UNIT, minutes=15, groups=_BUILD, variant=ADDRESS),
    Part("asan-rpc", program=_RPC, minutes=15, groups=_BUILD, variant=ADDRESS),
    Part("tsan-server", program=_UNIT, minutes=15, groups=_BUILD, tag="server", variant=THREAD),
    Part("tsan-reconciler", program=_UNIT, minutes=15, groups=_BUILD, tag="reconciler",
         variant=THREAD),
    Part("tsan-rpc", program=_RPC, minutes=20, groups=_BUILD, variant=THREAD),
    Part("long-system", program=_SYSTEM, minutes=120, groups=_VM, tag="long"),
    Part("long-differential", ("tests/differential/test_differential.py",), 25, _E2E,
         needs=("topolvm-lvmd",)),
    Part("long-external-storage", ("tests/cluster/long_external_storage.py",), 150, _E2E,
         needs=(*_CLUSTER, "storage-e2e", "agnhost", "ginkgo")),
))

ALL = (*SUITES, LONG)
DEFAULT = ("lint", "unit", "lint-built", "rpc", "system")
"""The suites of `./dev test` without options. They need no Kubernetes."""
