"""The test bed of the cases about two nodes: each in its own VM, with a store for online
snapshots."""

import functools

from tests.kubernetes.support.online_snapshots import SECRET, OnlineSnapshots
from tools.testbed import paths
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import Fixture
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.go.build import build
from tools.testbed.kube import NODE, SECOND_NODE
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports


class TwoNodesFixture(Fixture):
    """`nodes`: two, NODE and SECOND_NODE. Their reconcilers store online snapshots in `store`, a
    server on the host. Its VolumeSnapshotClass is called `online_snapshots.CLASS`."""

    store: ServerProcess
    controller_flags = {"csi-controller": ("--log-level=debug", "--deleted-node-grace-period=10s")}

    def _start_nodes(self) -> list[ClusterNode]:
        self._start_store()
        return [self._start_node(name, "--online-snapshots") for name in (NODE, SECOND_NODE)]

    def _start_store(self) -> None:
        [port] = free_ports(1)
        self.store = ServerProcess(
            build("rest-server", paths.CACHE / "go", say),
            ["--path", str(self._workdir / "repositories"), "--listen", f"127.0.0.1:{port}",
             "--no-auth"], self._workdir / "rest-server.log")
        self._stack.callback(self.store.stop)
        online = OnlineSnapshots(self.plane)
        online.install_component()
        online.install_storage({"provider": "rest", "rest": {
            "url": f"http://{GUEST_VIEW_OF_HOST}:{port}/", "secretName": SECRET}})


class OneNodeFixture(TwoNodesFixture):
    """The same with the first node only."""

    def _start_nodes(self) -> list[ClusterNode]:
        self._start_store()
        return [self._start_node(NODE, "--online-snapshots")]


@functools.cache
def shared() -> TwoNodesFixture:
    """The only fixture of this process, as `fixture.shared`."""
    return kept(TwoNodesFixture)
