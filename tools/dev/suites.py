"""The suites of `./dev test`, in the order in which they run.

To add cases, add a file that a pattern below matches. A case with the mark `long`, which every case
of a file long_*.py has, runs in one of the suites LONG and not in CI.
"""

from dataclasses import dataclass, replace
from pathlib import Path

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
    """Go programs to build before the time limit begins. A case builds any other when it needs it."""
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
    """The processors of a VM that `tests/kubernetes` starts. Other VMs have two. One takes
    less time, but is not enough for kubelet (ADR 15)."""
    estimate: float = 2
    """The usual minutes of one of its files on two CPUs without KVM, until a run is recorded."""
    only: tuple[str, ...] = ()
    """If set, the paths to run: some of those that `files` matches."""
    is_subset: bool = False
    """True if files were left out, so the others may have only cases of another suite."""

    @property
    def node(self) -> bool:
        """True if its VM is the node of a cluster (`tools/testbed/vm/cluster`)."""
        return "kubelet" in self.needs

    def paths(self, listing: bool = False) -> list[str]:
        """The paths that pytest collects, relative to the repository's root. To list cases, the
        default build is sufficient. Raises DevError if there is no path."""
        if self.only and not self.program:
            return list(self.only)
        if self.program:
            path = (GCC if listing else self.variant).directory / self.program
            if "vm" in self.groups and not listing:
                path = INSTALL_TREE / "usr/libexec/lvmd/tests" / path.name
            return [str(path.relative_to(ROOT))]
        others = [pattern for suite in ALL for part in suite.parts
                  if part != self and part.tag == self.tag for pattern in part.files]
        found: set[str] = set()
        for pattern in self.files:
            found |= _matches(pattern) - _matches(*(p for p in others if len(p) > len(pattern)))
        if not found:
            raise DevError(f"part {self.name}: there is no {' or '.join(self.files)}")
        return sorted(found)

    def runs(self) -> list[Part]:
        """Each file long_*.py has its own fixture, so it becomes a part of its own, such as
        cluster-swap. The other files stay together, because they share VMs."""
        paths = self.paths()
        own = [Path(path) for path in paths if Path(path).name.startswith("long_")]
        rest = tuple(path for path in paths if Path(path) not in own)
        return [replace(self, only=rest)] * bool(rest) + [
            replace(self, name=f"{path.parents[1].name}-{path.stem.removeprefix('long_')}",
                    only=(str(path),)) for path in own]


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
        return groups | built | {"base"}


_BUILD, _VM, _E2E = ("build",), ("build", "vm"), ("build", "vm", "e2e")
# The servers that tests/node/support/stores starts.
_STORES = ("rest-server", "versitygw")
_KUBERNETES = ("etcd", "kube-apiserver", "kubectl")
_SIDECARS = ("csi-provisioner", "csi-resizer", "csi-snapshotter", "snapshot-controller")
_CLUSTER = (*_KUBERNETES, "kube-controller-manager", "kube-scheduler", "kubelet", *_SIDECARS)
_UNIT, _RPC = "tests/local/unit/unit-tests", "tests/local/rpc/rpc-tests"
_NODE, _EXTERNAL = "tests/node/node-tests", "tests/node/external-tests"

CLUSTER = Suite("cluster", (
    Part("cluster", ("tests/kubernetes/cluster/*/test_*.py",), 45, _E2E, needs=_CLUSTER),
), side_by_side=True)

SUITES = (
    Suite("lint", (Part("lint", ("tests/local/lint/test_*.py",), groups=("lint",), estimate=0.05),)),
    Suite("unit", (
        Part("unit", program=_UNIT, groups=_BUILD),
        Part("simulation", program="tests/local/simulation/simulation-tests", groups=_BUILD, estimate=0.5),
        Part("unit-python", (
            "tests/node/support/*/test_*.py", "tests/kubernetes/cluster/support/test_*.py",
            "tests/support/*/test_*.py", "tools/**/test_*.py"), estimate=0.05),
    )),
    Suite("lint-built", (Part("lint-built", ("tests/local/lint/built/test_*.py",), groups=_BUILD,
                              estimate=0.1),)),
    Suite("rpc", (Part("rpc", program=_RPC, groups=_BUILD),)),
    Suite("node", (
        Part("node-python", ("tests/node/*/test_*.py",), 50, _VM, estimate=1),
        Part("node", program=_NODE, minutes=50, groups=_VM, estimate=12),
        Part("node-debian13", ("tests/node/hosts/test_life_cycle.py",), 10, _VM, host="debian13"),
    ), side_by_side=True),
    Suite("api", (
        Part("api", ("tests/kubernetes/api/*/test_*.py",), 50, _E2E, needs=_KUBERNETES, processors=1,
             estimate=0.5),
    ), side_by_side=True),
    CLUSTER,
)


def _long(name: str, files: str, minutes: float, estimate: float, groups: tuple[str, ...],
          needs: tuple[str, ...] = ()) -> Part:
    return Part(name, tuple(files.split()), minutes, groups, needs, tag="long", estimate=estimate)


_PACKAGE = ("vm", "e2e", "package")
LONG = (
    Suite("long-node", (
        Part("node-long", program=_NODE, minutes=120, groups=_VM, tag="long", estimate=40),
        Part("node-external", program=_EXTERNAL, minutes=30, groups=_VM, estimate=8),
        _long("node-variations", "tests/node/*/test_*.py tests/node/*/long_*.py", 240, 12,
              (*_VM, "shells"), _STORES),
        _long("vm", "tools/testbed/vm/test_*.py tools/testbed/vm/long_*.py", 20, 1, ("vm",)),
    ), side_by_side=True),
    Suite("long-api", (
        _long("api-variations", "tests/kubernetes/api/*/test_*.py tests/kubernetes/api/*/long_*.py", 80, 1.2, _E2E,
              _KUBERNETES),
    ), side_by_side=True),
    Suite("long-cluster", (
        _long("cluster-variations",
              "tests/kubernetes/cluster/*/test_*.py tests/kubernetes/cluster/*/long_*.py", 150, 12,
              _E2E, _CLUSTER),
    ), side_by_side=True),
    # These nodes need both CPUs. Beside a second VM, kubelet misses heartbeats and probes time out.
    Suite("long-cluster-load", (
        _long("cluster-load", "tests/kubernetes/cluster/claims/long_many.py "
              "tests/kubernetes/cluster/driver/long_*.py "
              "tests/kubernetes/cluster/moves/long_move_pods.py", 150, 40, _E2E, _CLUSTER),
    )),
    # The programs of others have timeouts that a second VM makes them miss.
    Suite("long-conformance", (
        _long("differential", "tests/node/topolvm/test_differential.py", 25, 8, _E2E,
              ("topolvm-lvmd",)),
        _long("sanity", "tests/kubernetes/cluster/conformance/long_*.py", 90, 25, _E2E,
              (*_CLUSTER, "csi-sanity", "hypertopolvm")),
        _long("external-storage", "tests/kubernetes/cluster/conformance/long_external_storage.py",
              150, 60, _E2E,
              (*_CLUSTER, "storage-e2e", "agnhost", "ginkgo")),
    )),
    # These cases compile the packages.
    Suite("long-packaging", (
        _long("chart", "tests/kubernetes/api/chart/long_*.py", 30, 3, ("e2e", "push"), _KUBERNETES),
        _long("packages", "tests/release/packages/long_packages.py", 240, 80, _PACKAGE, ("topolvm-lvmd",)),
        _long("release", "tests/release/packages/long_*.py", 180, 20,
              (*_PACKAGE, "release", "push", "fleet")),
        _long("helm", "tests/release/helm/long_*.py", 180, 25, _PACKAGE, _CLUSTER),
    )),
    Suite("long-torture", (_long("torture", "tests/node/torture/long_*.py", 180, 45, _VM),),
          side_by_side=True),
    # Debian 12 starts a server with the package of promtool, so even the short cases are here.
    Suite("long-monitoring", (
        _long("alerts", "tests/local/alerts/test_*.py", 5, 0.5, ("alerts",)),
        _long("prometheus", "tests/node/monitoring/long_*.py", 20, 5, (*_VM, "prometheus")),
    ), side_by_side=True),
    Suite("long-sanitizers", (
        Part("asan-unit", program=_UNIT, minutes=15, groups=_BUILD, variant=ADDRESS),
        Part("asan-rpc", program=_RPC, minutes=15, groups=_BUILD, variant=ADDRESS),
        Part("tsan-server", program=_UNIT, minutes=15, groups=_BUILD, tag="server", variant=THREAD),
        Part("tsan-reconciler", program=_UNIT, minutes=15, groups=_BUILD, tag="reconciler",
             variant=THREAD),
        Part("tsan-rpc", program=_RPC, minutes=20, groups=_BUILD, variant=THREAD),
        Part("fuzz", ("tests/local/fuzz/fuzz_*.cpp",), 10, _BUILD, variant=FUZZ, estimate=0.4),
    )),
)

ALL = (*SUITES, *LONG)
DEFAULT = ("lint", "unit", "lint-built", "rpc", "node")
"""The suites of `./dev test` without options. They need no Kubernetes."""
