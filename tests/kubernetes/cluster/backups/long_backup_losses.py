"""Scheduled backups outlive mistakes, with the real snapshot controller, sidecars and stores. The ids
in brackets are rules of docs/internals/csi.md, protocol.md (P-) and reconciler.md (R-)."""

import json
import os
import shutil
import signal
from typing import Any

import yaml

from tests.kubernetes.cluster.support.backup_store_case import BackupStoreCase
from tests.kubernetes.cluster.support.recovery_case import OBJECTS
from tests.kubernetes.support.online_snapshots import NAMESPACE, SECRET, STORAGE, OnlineSnapshots
from tests.support import documents
from tools.testbed.kube import NODE


class BackupLosses(BackupStoreCase):
    def test_a_rest_server(self) -> None:
        """It reserves the name `data`, and has two levels of directories.
        [R-ONLINE-9, R-STORE-3, C-SCHED-2, P-XFER-33]"""
        def await_phase(phase: str) -> None:
            self.eventually(f"the storage is {phase}", lambda: (status := storage().get("status", {}))
                            and (status["phase"], status["observedGeneration"])
                            == (phase, storage()["metadata"]["generation"]), storage)

        def storage() -> dict[str, Any]:
            return OnlineSnapshots(self.fixture.plane).read(STORAGE)

        self.scheduled_claim()
        self.serve("rest-server")
        await_phase("Ready")
        self.run_job()
        [first] = self.stored("default_data")
        for _ in range(2):
            self.run_job()
        self.eventually("the first backup has expired", lambda: first not in self.stored("default_data"), str)
        catalog = self.lvmctl('lvmctl backup catalog -r "$LOCATION" -o json', f"rest:http://127.0.0.1:{self.port}")
        self.assertEqual([(each["claim"], len(each["backups"])) for each in json.loads(catalog)],
                         [("default/data", 2)])
        newest = self.get(OBJECTS, f"snapshot-{self.get('volumesnapshot', 'data-nightly-3')['metadata']['uid']}")
        self.assertIn(newest["metadata"]["creationTimestamp"], catalog)
        self.serve("rest-server", "user/cluster")
        await_phase("Error")

    def test_another_address_and_password(self) -> None:
        """[R-ONLINE-9]"""
        checksum = self.scheduled_claim()
        self.serve("versitygw")
        self.run_job()
        self.server.stop()
        self.serve("versitygw")
        self.assert_restores("data-nightly-1", checksum)
        self.kubectl("delete", "pvc", f"{self.name}-restored")
        self.lvmctl(f"echo changed >new-password\n{documents.block('backup-password')}",
                    f"s3:http://127.0.0.1:{self.port}/bucket")
        self.kubectl("patch", "secret", SECRET, f"--namespace={NAMESPACE}",
                     '--patch={"stringData":{"RESTIC_PASSWORD":"changed"}}')
        self.assertNotIn("catalog may lack", self.run_job())
        self.assert_restores("data-nightly-1", checksum)

    def test_an_object_without_status_on_a_dead_node(self) -> None:
        """[C-NODE-5]"""
        checksum = self.scheduled_claim()
        self.serve("versitygw")
        self.run_job()
        saved = self.get(OBJECTS, f"snapshot-{self.get('volumesnapshot', 'data-nightly-1')['metadata']['uid']}")
        self.kubectl("annotate", OBJECTS, saved["metadata"]["name"], "lvmd.io/abandon=true")
        self.kubectl("delete", OBJECTS, saved["metadata"]["name"])
        self.create({"apiVersion": "v1", "kind": "Node", "metadata": {
            "name": "dead", "labels": {"topology.topolvm.io/node": "dead"}}})
        saved["spec"]["nodeName"] = "dead"
        self.kubectl("create", "--filename=-", input=json.dumps(saved))
        self.assert_restores("data-nightly-1", checksum)
        self.assertEqual(self.get(OBJECTS, saved["metadata"]["name"])["spec"]["nodeName"], NODE)

    def test_a_move_to_a_rest_server(self) -> None:
        """[R-ONLINE-9, C-SCHED-6]"""
        checksum = self.scheduled_claim()
        self.serve("versitygw")
        self.run_job()
        (self.store / "bucket/default/data").rename(self.store / "bucket/default_data")
        self.serve("rest-server", "bucket")
        self.assertNotIn("not compared", self.run_job())
        self.assert_restores("data-nightly-1", checksum)
        self.assertEqual(self.lvmctl('lvmctl backup catalog -r "$LOCATION" -o name',
                                     f"rest:http://127.0.0.1:{self.port}/bucket"), "default/data\n")

    def test_a_node_dies_during_a_backup(self) -> None:
        """The job fails, and the claim can be deleted. [C-SCHED-8, C-SNAP-4]"""
        def phases() -> list[str]:
            return [each.get("status", {}).get("snapshot", {}).get("phase") for each in self.get(OBJECTS)["items"]]

        def revive() -> None:
            os.kill(self.server.pid, signal.SIGCONT)
            node.power_on()
            self.run_with(*self.flags)
            # The snapshot of the released object is an orphan.
            node.node.shell("until lvremove -qy --select 'lv_permissions=read-only'; do sleep 1; done")

        [node] = self.fixture.nodes
        self.scheduled_claim()
        self.serve("versitygw")
        os.kill(self.server.pid, signal.SIGSTOP)
        with self.start_job() as job:
            self.eventually("the backup runs", lambda: "Running" in phases(), phases)
            job.kill()
        node.power_off()
        self.addCleanup(revive)
        self.patch("node", NODE, status={"conditions": [
            {"type": "Ready", "status": "Unknown", "lastTransitionTime": "2020-01-01T00:00:00Z"}]})
        self.kubectl("delete", "pvc", "data", "--wait=false")
        self.assertIn(f"node {NODE} is down", self.run_job(1))
        self.kubectl("wait", "pvc/data", "--for=delete", "--timeout=300s")

        # As an export would, if the node had died just before its report.
        [unfinished] = [each for each in self.get(OBJECTS)["items"] if "snapshot" in each.get("status", {})]
        metadata = unfinished["metadata"]
        self.kubectl("create", "--filename=-", input=json.dumps(unfinished | {
            "spec": unfinished["spec"] | {"name": "imported", "nodeName": "any-node"},
            "metadata": {"name": "imported", "labels": metadata["labels"], "annotations": {
                "lvmd.io/backup": f"{NAMESPACE}/{STORAGE},default/data"} | metadata["annotations"]}}))
        self.kubectl("wait", OBJECTS, metadata["name"], "--for=delete", "--timeout=300s")
        self.kubectl("delete", OBJECTS, "imported")

    def test_the_store_differs(self) -> None:
        """[C-SCHED-6, R-ONLINE-18, P-XFER-33]"""
        self.scheduled_claim()
        self.serve("versitygw")
        self.run_job()
        shutil.rmtree(self.store / "bucket/default")
        for key in self.store.glob("bucket/.lvmd-index/keys/*"):
            key.unlink()
        log = self.run_job(1)
        self.assertRegex(log, "(?s)catalog may lack it.*data-nightly-1 is lost")
        self.assertEqual([each["metadata"]["name"] for each in self.get("volumesnapshots")["items"]],
                         ["data-nightly-2"])
        self.run_commands(log.rpartition("give the backup up: `")[2].partition("`")[0])

        [unknown] = self.stored("bucket/default/data")
        self.remove_objects_of_backups()
        for _ in range(3):
            self.assertIn("without an object", self.run_job(1))
        self.eventually("a backup has expired", lambda: len(self.get("volumesnapshotcontents")["items"]) == 2, str)
        self.assertIn(unknown, self.stored("bucket/default/data"))
        self.lvmctl(documents.block("recover-export-backups"), f"s3:http://127.0.0.1:{self.port}/bucket",
                    STORAGE=STORAGE, CLAIM="default/data")
        self.follow("recover-create-backups")
        self.kubectl("wait", "volumesnapshots", "--all", "--for=jsonpath={.status.readyToUse}=true",
                     "--timeout=300s")
        self.run_job()
        handles = [each["status"]["volumeID"] for each in self.get(OBJECTS)["items"]]
        self.assertEqual(len(handles), len(set(handles)))

    def test_an_exported_claim_has_its_labels(self) -> None:
        """[C-SNAP-6]"""
        self.scheduled_claim()
        self.serve("versitygw")
        self.run_job()

        def labels() -> dict[str, str]:
            *_, claim = yaml.safe_load(self.fixture.node.shell("lvmctl export --claims"))["items"]
            return dict(claim["metadata"].get("labels", {}))

        self.eventually("the claim has its label", lambda: labels() == {"backup": "nightly"}, labels)
