"""The test bed of `long_scheduled_backups.py`: two nodes that can run PostgreSQL and the chart's
CronJob, and an S3 server."""

import functools
import tempfile
from pathlib import Path

from tests.kubernetes.support.backup_schedule import BackupSchedule
from tests.kubernetes.support.online_snapshots import CLASS, NAMESPACE, SECRET, OnlineSnapshots
from tests.support.postgres import copy_postgres
from tools.image import build_image
from tools.testbed import paths
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import GROUP, lvmd_yaml
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.go.build import build
from tools.testbed.kube import NODE
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports
from tools.testbed.node import Node

from . import pod_network
from .two_nodes_fixture import TwoNodesFixture

PASSWORD = "of the repository"
_ACCESS_KEY, _SECRET_KEY = "AKIDOFTHESTORE", "the-secret-key"


class ScheduleFixture(TwoNodesFixture):
    """`schedule` is suspended, and only the first node can run its jobs. `store` keeps its bucket in
    the directory `bucket`. Both nodes have PostgreSQL's programs in `postgres`. csi-controller serves
    its metrics at `metrics_port`."""

    def _set_up(self) -> None:
        self.schedule = BackupSchedule("databases", snapshotClass=CLASS, keep={"last": 2}, suspend=True)
        [self.metrics_port] = free_ports(1)
        self.controller_flags = {"csi-controller": (
            self.schedule.metrics_flag, f"--listen-address=127.0.0.1:{self.metrics_port}")}
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            self._share = Path(folder)
            self.postgres = copy_postgres(self._share)
            build_image(paths.INSTALL_TREE, "csi-controller", self._share)
            super()._set_up()
        self.schedule.apply(self.plane)

    def _start_node(self, name: str, *flags: str) -> ClusterNode:
        made = ClusterNode(self.plane, name, say, flags=flags, logs=self.logs)
        made.start_machine(self._stack, self._share)
        made.node = Node(made.machine, GROUP, lvmd_yaml(name))
        if name == NODE:
            pod_network.set_up(made.node, self.plane)
            made.node.shell("ctr --namespace=k8s.io images import /mnt/*.oci.tar")
        made.start_kubelet()
        made.wait_until_ready()
        made.start_reconciler()
        return made

    def _start_store(self) -> None:
        [port] = free_ports(1)
        self.bucket = self._workdir / "s3/backups"
        self.bucket.mkdir(parents=True)
        self.store = ServerProcess(
            build("versitygw", paths.CACHE / "go", say),
            ["--port", f"127.0.0.1:{port}", "--quiet", "posix", str(self.bucket.parent)],
            self._workdir / "versitygw.log",
            {"ROOT_ACCESS_KEY": _ACCESS_KEY, "ROOT_SECRET_KEY": _SECRET_KEY})
        self._stack.callback(self.store.stop)
        online = OnlineSnapshots(self.plane)
        online.install_component()
        online.install_storage({"provider": "s3", "s3": {
            "endpoint": f"http://{GUEST_VIEW_OF_HOST}:{port}", "bucket": self.bucket.name,
            "secretName": SECRET}})
        self.set_password(PASSWORD)

    def set_password(self, password: str) -> None:
        """Writes the secret of the storage."""
        OnlineSnapshots(self.plane).apply({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": SECRET, "namespace": NAMESPACE},
            "stringData": {"RESTIC_PASSWORD": password, "AWS_ACCESS_KEY_ID": _ACCESS_KEY,
                           "AWS_SECRET_ACCESS_KEY": _SECRET_KEY}})


@functools.cache
def shared() -> ScheduleFixture:
    """The only fixture of this process, as `fixture.shared`."""
    return kept(ScheduleFixture)
