"""Prometheus scrapes lvmd-reconciler, which runs with lvmd and the real LVM in the test VM. The
reconciler reads a directory of manifests, so the cases need no Kubernetes. The ids in brackets are
rules of docs/internals/reconciler.md."""

import json
import unittest

from tests.node.support.prometheus import Prometheus, scraping
from tools.testbed import paths
from tools.testbed.kube.servers import free_ports
from tools.testbed.node import Node
from tools.testbed.vm import Machine, ensure_snapshot

_GROUP = """
set -e
vgcreate -q vg_n /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 32M -n pool vg_n
lvcreate -q -y -L 4M -n 0f8c1a52-3b9d-4e6f-a1b2-0123456789ab vg_n
mkdir -p /etc/topolvm /run/case/manifests
echo secret >/root/password
chmod 600 /root/password
"""
_CONFIG = """\
device-classes:
  - {name: thick, volume-group: vg_n, default: true, spare-gb: 0}
  - {name: absent, volume-group: vg_absent}
  - name: thin
    volume-group: vg_n
    type: thin
    spare-gb: 0
    thin-pool: {name: pool, overprovision-ratio: 5.0}
"""
_RECONCILER = ("systemd-run --quiet --unit=reconciler lvmd-reconciler --node-name here "
               "--manifests /run/case/manifests --state-dir /run/case/state --online-snapshots "
               "--listen-address :8081")
_SPACE = '{__name__=~"topolvm_.*"}'


class Monitoring(unittest.TestCase):
    node: Node
    prometheus: Prometheus

    @classmethod
    def setUpClass(cls) -> None:
        port, = free_ports(1)
        machine = Machine(ensure_snapshot(paths.CACHE / "vm"), build_tree=paths.INSTALL_TREE,
                          forward_ports={port: 8081}, processors=1)
        cls.node = Node(cls.enterClassContext(machine), _GROUP, _CONFIG)
        cls.node.shell(_RECONCILER)
        cls.prometheus = cls.enterClassContext(scraping(port, node="here"))

    def setUp(self) -> None:
        self.prometheus.wait_for("lvmd_reconciler_lvmd_connected == 1")

    def put(self, name: str, **spec: object) -> None:
        self.node.write("/run/case/next", json.dumps({
            "apiVersion": "topolvm.io/v1", "kind": "LogicalVolume", "metadata": {"name": name},
            "spec": {"size": "4Mi", "deviceClass": "thin", **spec}}))
        self.node.shell(f"mv /run/case/next /run/case/manifests/{name}.yaml")

    def test_a_filled_pool_fires_its_alert_until_it_is_extended(self) -> None:
        """[R-SERVE-5]"""
        alert = 'ALERTS{alertname="LvmdThinPoolDataFilling", node="here", device_class="thin"}'
        self.prometheus.wait_for("topolvm_thinpool_data_percent < 80")
        self.assertEqual(self.prometheus.query(alert), [])
        self.node.must("CreateLV", name="filled", device_class="thin", size_bytes=32 << 20)
        self.node.shell("udevadm settle && dd if=/dev/zero of=/dev/vg_n/filled bs=1M count=30 "
                        "oflag=direct conv=nocreat,fsync")
        self.prometheus.wait_for(f'{alert} and ALERTS{{alertstate="firing", severity="critical"}}')
        self.node.shell("lvextend --size +32M vg_n/pool")
        self.prometheus.wait_for(f"topolvm_thinpool_data_percent < 80 unless on () {alert}")

    def test_each_query_of_the_dashboard_returns_data(self) -> None:
        """[R-SERVE-4..6, R-SERVE-8]"""
        self.put("timed")
        text = (paths.ROOT / "packaging/monitoring/dashboard.json").read_text(encoding="utf-8")
        dashboard = json.loads(text.replace("$node", "here").replace("$__rate_interval", "1h"))
        queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
        self.assertTrue(queries)
        for query in queries:
            self.prometheus.wait_for(query)
        nodes, = (entry for entry in dashboard["templating"]["list"] if entry["name"] == "node")
        metric, label = nodes["query"].removeprefix("label_values(").removesuffix(")").split(", ")
        self.prometheus.wait_for(f'{metric}{{{label}="here"}}')

    def test_failures_start_their_alerts(self) -> None:
        """[R-SERVE-6, R-SERVE-8] alert_cases.yaml checks when a pending alert fires."""
        self.put("classless", deviceClass="gold")
        self.put("origin")
        # lvmd refuses a repository outside transfers.local-roots.
        self.put("nightly", source="origin", accessType="ro",
                 backup={"repository": "/srv/elsewhere", "passwordFile": "/root/password"})
        for alert in ('"LvmdVolumeGroupUnavailable", volume_group="vg_absent"',
                      '"LvmdOrphanedVolumes"', '"LvmdVolumeFailed"',
                      '"LvmdBackupFailed", operation="Backup"'):
            self.prometheus.wait_for(f'ALERTS{{node="here", alertname={alert}}}')
        self.prometheus.wait_for('lvmd_reconciler_volume_group_healthy{volume_group="vg_n"} == 1')

    def test_no_value_outlives_lvmd(self) -> None:
        """[R-SERVE-7]"""
        self.prometheus.wait_for(_SPACE)
        self.node.shell("systemctl stop 'lvmd*.socket' lvmd.service")
        self.prometheus.wait_for('ALERTS{alertname="LvmdUnreachable", node="here"}')
        for stale in (_SPACE, "lvmd_reconciler_volume_group_healthy"):
            self.assertEqual(self.prometheus.query(stale), [])
        self.node.shell("systemctl start lvmd.socket lvmd.service")
        self.prometheus.wait_for(_SPACE)
