"""A move through the pods of the Helm chart, on two nodes. The ids in brackets are rules of
docs/internals/csi.md, docs/internals/protocol.md (P-) and docs/internals/reconciler.md (R-)."""

import tempfile
from pathlib import Path

from tests.kubernetes.cluster.support import pod_images
from tests.kubernetes.cluster.support.pod_fixture import PodFixture
from tests.kubernetes.cluster.support.two_nodes_case import CHECK, WRITE, TwoNodesCase
from tests.node.support.disk_host import DISKS, DiskHost
from tools.testbed import helm, paths
from tools.testbed.cluster import daemon_pod, installation, objects
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import GROUP, lvmd_yaml
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.moves import Move, wait_for_feature
from tools.testbed.cluster.objects import PATH
from tools.testbed.cluster.states import States
from tools.testbed.kube import NODE, SECOND_NODE
from tools.testbed.node import Node

_MIRRORS = f"""
set -e
vgcreate -q mirrors {DISKS[1]} {DISKS[2]}
lvcreate -qy --type raid1 -L 128M -n pool mirrors
lvcreate -qy --type raid1 -L 8M -n metadata mirrors
lvconvert -qy --type thin-pool --poolmetadata metadata --poolmetadataspare n mirrors/pool
"""
_MIRRORED_CLASSES = """\
  - {name: thick-mirror, volume-group: mirrors, spare-gb: 0, lvcreate-options: [--type=raid1]}
  - {name: thin-mirror, volume-group: mirrors, spare-gb: 0, type: thin,
      thin-pool: {name: pool, overprovision-ratio: 5}}
"""


class ChartFixture(PodFixture):
    """Two nodes, and the chart with moves. Nothing enforces its NetworkPolicy."""

    controller_namespace = daemon_pod.NAMESPACE
    values = "moves.enabled=true,controller.replicas=1,snapshots.enabled=false"

    def _set_up(self) -> None:
        self._start_plane()
        nodes = [ClusterNode(self.plane, name, say, logs=self.logs) for name in (NODE, SECOND_NODE)]
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            pod_images.pack(pod_images.names_in_text(
                helm.run("template", helm.CHART, "--set", self.values)), Path(folder))
            for own in nodes:
                own.start_machine(self._stack, Path(folder))
                own.node = Node(own.machine, GROUP, lvmd_yaml(own.name))
        self._join(*nodes)
        for own in nodes:
            own.wait_until_ready()
        helm.run("install", "lvmd", helm.CHART, "--namespace", daemon_pod.NAMESPACE, "--create-namespace",
                 "--set", self.values, "--wait", "--timeout=9m", kubeconfig=self.plane.kubeconfig)
        self.states = self._stack.enter_context(States(self.plane, self._workdir / "csi-states.log"))
        installation.install_storage_classes(self.plane)
        for own in nodes:
            wait_for_feature(self.plane, own.name)


class Pods(TwoNodesCase):
    fixture: ChartFixture
    limit_seconds = 600.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(ChartFixture)

    def test_two_claims_leave_mirrors_that_have_lost_a_disk(self) -> None:
        """The disk fails between the rounds, and there is no spare one. [C-MOVE-2, P-MOVE-1, P-MOVE-2,
        R-MOVE-2]"""
        plane, host = self.fixture.plane, DiskHost(self.first.machine)
        host.shell(_MIRRORS)
        host.write("/etc/topolvm/lvmd.yaml", lvmd_yaml() + _MIRRORED_CLASSES)
        host.shell("systemctl reload lvmd.service")
        claims = {}
        # The status says why the last claim has no rounds.
        for path, name in (("/thick", "thick-mirror"), (PATH, "thin-mirror")):
            self.create(*objects.storage_class(name, {"device-class": name}))
            claims[path] = self.make_claim(name, "32Mi", f"-{name}")
        mounts = {path: claim.name for path, claim in claims.items()}
        self.run_pod(objects.pod("writer", WRITE, mounts))
        sums = self.write("writer")
        move = Move(plane, self.name).create(list(mounts.values()), self.second.name, deviceClass="thin")
        self.addCleanup(move.delete)
        move.wait("Synced")

        host.until("! dmsetup status --target raid | grep -v ' 2 AA '")
        host.pull(DISKS[1])
        self.in_pod(f"cp {PATH}/[0-9] {PATH}/sums /thick && date >{PATH}/last && sync", "writer")
        move.wait("Synced", "is incomplete")
        self.cordon(self.first)
        plane.kubectl("delete", "pod", "writer")
        move.wait("Done")
        for claim in claims.values():
            claim.follow_move()
        self.run_pod(objects.pod("reader", f"cd /thick && sha256sum -cs sums && ls {PATH}/last && {CHECK}", mounts))
        self.assert_has("reader", sums)
        self.assertEqual(self.pod("reader")["spec"]["nodeName"], self.second.name)
        self.assertEqual([pod["status"]["containerStatuses"][0]["restartCount"]
                          for pod in self.fixture.reconcilers()], [0, 0])
        with self.assertRaisesRegex(helm.HelmError, "nothing could end VolumeMove"):
            helm.run("upgrade", "lvmd", helm.CHART, "--namespace", daemon_pod.NAMESPACE, "--dry-run=server",
                     "--reset-values", kubeconfig=plane.kubeconfig)
        move.delete()
        host.until("test \"$(lvs --noheadings -o name mirrors | xargs)\" = pool")
