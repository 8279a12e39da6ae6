"""etcd goes back or is lost, and a node is renamed. The ids in brackets are rules of
docs/internals/csi.md and docs/internals/reconciler.md (R-)."""

import json
import shutil

from tests.kubernetes.cluster.support.claim_case import MIB
from tests.kubernetes.cluster.support.recovery_case import RecoveryCase
from tests.kubernetes.support.online_snapshots import REPOSITORIES, STORAGE
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.installation import AT_ONCE, THIN
from tools.testbed.cluster.objects import DEVICE
from tools.testbed.kube import NODE, SECOND_NODE
from tools.testbed.kube.client import Client

_BLOCK = [{"block": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}]
_CHECKSUMS = f"sha256sum /plain/file /secret/file; head -c 1048576 {DEVICE} | sha256sum"


class Clusters(RecoveryCase):
    def test_a_restored_etcd(self) -> None:
        """[R-KUBE-16]"""
        plane, saved = self.fixture.plane, self.directory / "etcd"
        self.written_claim()
        plane.restart(lambda data: shutil.copytree(data, saved))
        client = Client(plane)
        for number in range(1000):
            client.must("PATCH", "/api/v1/namespaces/default",
                        {"metadata": {"labels": {"revision": str(number)}}})
        newer = self.create_volume("newer", 240)
        plane.restart(lambda data: (shutil.rmtree(data), shutil.copytree(saved, data)))
        self.addCleanup(self.fixture.controller.restart)
        self.addCleanup(self.fixture.node.shell, "systemctl restart kubelet")
        served = self.create_volume("served", 60)

        self.kubectl("create", "--filename=-",
                     input=self.fixture.node.shell(f"lvmctl export --objects-only {newer}"))
        for handle in (newer, served):
            self.assertEqual(self.fixture.controller.call("DeleteVolume", volume_id=handle), "{}")
            self.assertNotIn(handle, self.volumes())

    def create_volume(self, name: str, limit: float) -> str:
        """Calls csi-controller directly, because the sidecars do not notice a restore."""
        def attempt() -> str:
            return self.fixture.controller.call("CreateVolume", name=name, volume_capabilities=_BLOCK,
                                              capacity_range={"required_bytes": 8 * MIB})

        self.eventually("a volume is created", lambda: "volumeId" in attempt(), attempt, limit)
        return str(json.loads(attempt())["volume"]["volumeId"])

    def test_a_lost_etcd(self) -> None:
        """[R-IMPORT-2, R-IMPORT-5, C-KEEP-2]"""
        encrypted = objects.storage_class("encrypted", {"device-class": "thin"}, key="of the case")
        claims = [objects.claim("plain", THIN, "64Mi"), objects.claim("secret", "encrypted", "64Mi"),
                  objects.claim("raw", THIN, "64Mi", "Block")]
        pod = objects.pod(self.name, "sleep infinity", {"/plain": "plain", "/secret": "secret"})
        pod["spec"]["volumes"].append({"name": "raw", "persistentVolumeClaim": {"claimName": "raw"}})
        pod["spec"]["containers"][0]["volumeDevices"] = [{"name": "raw", "devicePath": DEVICE}]
        for manifest in (*encrypted, *claims):
            self.create(manifest)
        self.run_pod(pod)
        self.in_pod(f"for file in /plain/file /secret/file {DEVICE}; do "
                    "dd if=/dev/urandom of=$file bs=4096 count=256 conv=fsync; done")
        checksums = self.in_pod(_CHECKSUMS)
        self.back_up("plain")
        volumes = self.volumes()

        self.rebuild_cluster()
        for manifest in encrypted:
            self.create(manifest)
        self.follow_on_node("recover-export")
        self.follow("recover-create")
        self.follow_on_node("recover-export-backups", LOCATION=REPOSITORIES, STORAGE=STORAGE,
                            CLAIM="default/plain", RESTIC_PASSWORD="of the tests")
        self.follow("recover-create-backups")
        self.run_pod(pod)
        self.assertEqual((self.in_pod(_CHECKSUMS), self.volumes()), (checksums, volumes))

        [backup] = (each["metadata"]["name"] for each in self.get("volumesnapshots")["items"])
        self.wait_for_snapshot(backup)
        self.create(objects.claim("restored", THIN, "64Mi", source=objects.of_snapshot(backup)))
        found = [Claim(self.fixture.plane, each["metadata"]["name"]) for each in claims]
        for claim in found:
            self.follow("recover-policy", PV=claim.read()["spec"]["volumeName"])
            claim.request("128Mi")
            self.create(objects.snapshot(claim.name, claim.name))
        self.run_pod(objects.pod("reader", "sleep infinity", {"/plain": "restored"}))
        self.assertIn(self.in_pod("sha256sum /plain/file", "reader"), checksums)
        for claim in found:
            self.wait_for_snapshot(claim.name)
            self.eventually(f"{claim} has grown",
                            lambda: claim.read()["status"]["capacity"]["storage"] == "128Mi", claim.read)
        self.assertEqual(self.in_pod(_CHECKSUMS), checksums)
        self.kubectl("delete", "pods,volumesnapshots,pvc", "--all", "--timeout=170s")
        self.wait_for_volumes({})
        self.assertEqual(len(self.backups("plain")), 1)

    def test_the_node_is_renamed(self) -> None:
        """[C-KUBE-3]"""
        claim = self.written_claim()
        handle = claim.handle()
        checksum = self.checksum(handle)
        for old, new in ((NODE, SECOND_NODE), (SECOND_NODE, NODE)):
            self.assertIn("availableCapacity", self.fixture.controller.call("GetCapacity"))
            self.join(new)
            self.assertEqual(json.loads(self.fixture.controller.call("GetCapacity")),
                             {"maximumVolumeSize": "0"})
            self.assertIn(f"Node {new} has the label", self.fixture.controller.call(
                "CreateVolume", name="refused", volume_capabilities=_BLOCK))

            self.fixture.node.shell(f"sed -i 's/node-name: {old}/node-name: {new}/' /etc/topolvm/lvmd.yaml")
            self.follow_on_node("recover-export")
            self.follow("recover-rename", OLD=old, NEW=new)
            self.fixture.node.shell("systemctl restart lvmd kubelet")
            self.start_pod("sleep infinity")
            self.assertEqual(self.in_pod(f"head -c 1048576 {DEVICE} | sha256sum"), checksum)
            self.delete_pod()
            fresh = self.make_claim(AT_ONCE, suffix=f"-{new}")
            self.wait_until_bound(fresh)
            fresh.delete()
            self.wait_until_removed(fresh)
        self.follow("recover-policy", PV=claim.volume_name)
        claim.delete()
        self.wait_for_volumes({})
