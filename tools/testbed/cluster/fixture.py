"""A cluster with lvmd's driver. The control plane and csi-controller run on the host. lvmd, its
reconciler and kubelet run on a node in the VM."""

import functools
import shutil
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

from tools.testbed import paths
from tools.testbed.kube import NODE, ControlPlane
from tools.testbed.node import Node
from tools.testbed.vm import Variant

from . import installation
from .cluster_node import ClusterNode
from .controller import Controller
from .csi_controller import MANIFESTS
from .reconciler_unit import ReconcilerUnit
from .fixtures import kept, say
from .states import States

VOLUME_GROUP = "vg_c"
_METRICS = "/run/topolvm/metrics.sock"
_SHOWN = ("nodes,csinodes,pods,persistentvolumes,persistentvolumeclaims,volumesnapshots,"
          "volumesnapshotcontents,volumeattachments,logicalvolumes.topolvm.io,"
          "csistoragecapacities,events")
GROUP = f"""
set -e
vgcreate -q {VOLUME_GROUP} /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 2G -n pool {VOLUME_GROUP}
"""


def lvmd_yaml(node: str = NODE) -> str:
    """The lvmd.yaml of the node with this name."""
    return f"""\
metrics-address: unix:{_METRICS}
csi: {{node-name: {node}}}
device-classes:
  - {{name: thick, volume-group: {VOLUME_GROUP}, default: true, spare-gb: 0}}
  - name: thin
    volume-group: {VOLUME_GROUP}
    type: thin
    spare-gb: 0
    thin-pool: {{name: pool, overprovision-ratio: 5.0}}
"""


class Fixture:
    """`plane` is the control plane with its controllers and the objects of `installation`. `nodes`
    has one node, named NODE, whose kubelet has registered lvmd. `node` and `reconciler` belong to
    the first node. `controller` runs csi-controller and its sidecars as the directory `manifests`
    describes them. `states` records the CSI states of all LogicalVolumes.

    `close` ends everything.
    """

    plane: ControlPlane
    nodes: list[ClusterNode]
    node: Node
    reconciler: ReconcilerUnit
    controller: Controller
    states: States
    shown = _SHOWN
    """The kinds that `describe` shows."""
    logs = paths.SUITE
    """Part of the names of its logs."""
    controller_flags: Mapping[str, Sequence[str]] = {}
    """The `flags` of Controller."""
    share: Path | None = None
    """The nodes have this directory at /mnt."""

    def __init__(self, manifests: Path = MANIFESTS) -> None:
        self._manifests = manifests
        self._workdir = paths.LOGS / f"{self.logs}.kubernetes"
        self._stack = ExitStack()
        try:
            self._set_up()
        except BaseException:
            self._stack.close()
            raise

    @staticmethod
    def adapt(variant: Variant) -> Variant:
        """The VM of the nodes."""
        return variant

    def _set_up(self) -> None:
        self._start_plane()
        token = installation.install(self.plane, paths.CACHE / "go", self._manifests)
        self.controller = Controller(self.plane, token, self._workdir, say, self.controller_flags)
        self.states = self._stack.enter_context(
            States(self.plane, self._workdir / "csi-states.log"))
        self.nodes = self._start_nodes()
        self.node, self.reconciler = self.nodes[0].node, self.nodes[0].reconciler
        self._stack.enter_context(self.controller)

    def _start_plane(self) -> None:
        shutil.rmtree(self._workdir, ignore_errors=True)
        self.plane = self._stack.enter_context(
            ControlPlane(paths.CACHE / "go", self._workdir, say, controllers=True))

    def _start_nodes(self) -> list[ClusterNode]:
        return [self._start_node(NODE)]

    def _start_node(self, name: str, *flags: str) -> ClusterNode:
        """Starts a node with all its services. `flags` are additional flags of lvmd-reconciler."""
        made = ClusterNode(self.plane, name, say, flags=flags, logs=self.logs)
        made.start_machine(self._stack, self.share, adapt=self.adapt)
        made.node = Node(made.machine, GROUP, lvmd_yaml(name))
        made.start_kubelet()
        made.wait_until_ready()
        made.start_reconciler()
        return made

    def calls(self, method: str, code: str = "OK") -> int:
        """How often lvmd has answered calls of this method with this code, since its server
        started."""
        text = self.node.shell(f"curl --silent --fail --unix-socket {_METRICS} "
                               "http://localhost/metrics")
        counter = f'lvmd_rpc_total{{code="{code}",method="{method}"}} '
        return sum(int(float(line.removeprefix(counter))) for line in text.splitlines()
                   if line.startswith(counter))

    def wait_until_ready(self) -> None:
        """Waits until the first node is ready and kubelet has registered lvmd. Raises
        KubeError."""
        self.nodes[0].wait_until_ready()

    def cut_power(self) -> None:
        """Cuts the power of the first node after the guest has flushed its writes, and boots it
        again. Returns when kubelet and lvmd-reconciler run."""
        self.nodes[0].power_off()
        self.nodes[0].power_on()

    def describe(self) -> str:
        """Returns objects, events, mounts of volumes and all logs, for a failure message."""
        objects = self.plane.kubectl("get", self.shown, "--all-namespaces", "--output=wide")
        nodes = "".join(node.describe() for node in self.nodes)
        return f"── the cluster\n{objects}\n{nodes}{self._describe_driver()}"

    def _describe_driver(self) -> str:
        """The logs of csi-controller and of the sidecars."""
        return self.controller.describe()

    def close(self) -> None:
        self._stack.close()


def shared(manifests: Path = MANIFESTS) -> Fixture:
    """The only fixture of this process. All calls must pass the same argument. The first call sets it
    up, and the end of the process closes it.

    Call it on the main thread: the VM ends with the thread that started it.
    """
    return _shared(manifests)


# A cache on `shared` itself would treat `shared()` and `shared(MANIFESTS)` as different calls.
@functools.cache
def _shared(manifests: Path) -> Fixture:
    return kept(lambda: Fixture(manifests))
