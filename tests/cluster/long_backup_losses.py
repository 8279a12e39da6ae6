"""Scheduled backups outlive mistakes, with the real snapshot controller, sidecars and stores. The ids
in brackets are rules of docs/internals/csi.md, protocol.md (P-) and reconciler.md (R-)."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml

from tests import documents
from tests.e2e.backup_schedule import ACCOUNT, BackupSchedule
from tests.e2e.online_snapshots import CLASS, NAMESPACE, SECRET, STORAGE, OnlineSnapshots
from tools.testbed import paths
from tools.testbed.cluster import csi_controller, objects
from tools.testbed.cluster.fixtures import say
from tools.testbed.cluster.installation import THIN
from tools.testbed.go.build import build
from tools.testbed.kube import NODE
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports

from .recovery_case import OBJECTS, THIN_AT_ONCE, RecoveryCase

_KEYS = {"RESTIC_PASSWORD": "of the tests", "AWS_ACCESS_KEY_ID": "AKIDOFTHESTORE",
         "AWS_SECRET_ACCESS_KEY": "the-secret-key"}
_CHECKSUMS = f"sha256sum /files/file; head -c 1048576 {objects.DEVICE} | sha256sum"
_NOBODY = 65534


class BackupLosses(RecoveryCase):
    """Each case has a new store, whose files are below `store`."""

    flags = ("--online-snapshots",)
    limit_seconds = 900.0

    def setUp(self) -> None:
        super().setUp()
        self.store = self.directory / "store"
        (self.store / "bucket").mkdir(parents=True)
        self.schedule = BackupSchedule("nightly", snapshotClass=CLASS, keep={"last": 2}, suspend=True)
        self.schedule.apply(self.fixture.plane)
        self.addCleanup(self.remove_backups)

    def serve(self, program: str, path: str = "") -> dict[str, Any]:
        """Starts a server for the store at a new address, and returns the storage that names it."""
        [self.port] = free_ports(1)
        address, url = f"127.0.0.1:{self.port}", f"http://{GUEST_VIEW_OF_HOST}:{self.port}"
        is_s3 = program == "versitygw"
        arguments = (["--port", address, "--quiet", "posix", str(self.store)] if is_s3
                     else ["--listen", address, "--no-auth", "--path", str(self.store)])
        self.server = ServerProcess(
            build(program, paths.CACHE / "go", say), arguments, self.directory / f"{self.port}.log",
            {"ROOT_ACCESS_KEY": _KEYS["AWS_ACCESS_KEY_ID"], "ROOT_SECRET_KEY": _KEYS["AWS_SECRET_ACCESS_KEY"]})
        self.addClassCleanup(self.server.stop)
        storage = ({"provider": "s3", "s3": {"endpoint": url, "bucket": "bucket", "secretName": SECRET}}
                   if is_s3 else {"provider": "rest", "rest": {"url": f"{url}/{path}", "secretName": SECRET}})
        self.use(storage)
        return storage

    def use(self, storage: dict[str, Any]) -> None:
        online = OnlineSnapshots(self.fixture.plane)
        online.apply({"apiVersion": "v1", "kind": "Secret",
                      "metadata": {"name": SECRET, "namespace": NAMESPACE}, "stringData": _KEYS})
        online.apply(online.storage(storage))

    def start_job(self) -> subprocess.Popen[str]:
        """With the account of the chart."""
        token = self.kubectl("create", "token", ACCOUNT, f"--namespace={csi_controller.NAMESPACE}").strip()
        kubeconfig = csi_controller.write_kubeconfig(self.fixture.plane, token, self.directory / "job")
        return subprocess.Popen([paths.INSTALL_TREE / "usr/bin/csi-controller", *self.schedule.arguments,
                                 f"--kubeconfig={kubeconfig}"], stderr=subprocess.PIPE, text=True)

    def run_job(self, code: int = 0) -> str:
        """Returns the log."""
        with self.start_job() as job:
            _, log = job.communicate()
        say(log)
        self.assertEqual(job.returncode, code, log)
        return log

    def lvmctl(self, command: str, location: str, **variables: str) -> str:
        """Runs a command without root, on a machine that has no lvmd."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder.chmod(0o777)
        shutil.copy(paths.INSTALL_TREE / "usr/bin/lvmctl", folder / "program")
        shutil.copy(build("restic", paths.CACHE / "go", say), folder / "restic")
        (folder / "lvmd.yaml").write_text(f"transfers: {{restic: {folder}/restic}}\n")
        output = subprocess.run(
            ["bash", "-ec", f'lvmctl() {{ ./program --config lvmd.yaml "$@"; }}\n{command}'],
            cwd=folder, env=_KEYS | variables | {"PATH": f"{folder}:{os.defpath}", "LOCATION": location,
                                                   "HOME": str(folder)},
            user=_NOBODY if os.geteuid() == 0 else None, stdout=subprocess.PIPE, text=True, check=True)
        for file in folder.glob("backups.yaml"):
            shutil.copy(file, self.directory)
        return output.stdout

    def stored(self, path: str) -> set[str]:
        return {file.name for file in (self.store / path / "snapshots").iterdir()}

    def scheduled_claim(self, name: str = "data") -> str:
        """Returns the checksum of the claim in the namespace `default`."""
        claim = objects.claim(name, THIN_AT_ONCE, "8Mi", "Block")
        claim["metadata"]["labels"] = {"backup": "nightly"}
        self.create(claim)
        self.kubectl("wait", "pvc", name, "--for=jsonpath={.status.phase}=Bound", "--timeout=300s")
        handle = self.get(OBJECTS, self.get("pvc", name)["spec"]["volumeName"])["status"]["volumeID"]
        self.fixture.node.shell(f"dd if=/dev/urandom of=$(ls /dev/*/{handle}) bs=1M count=1 conv=fsync")
        return self.checksum(handle)

    def assert_restores(self, snapshot: str, checksum: str) -> None:
        claim = self.make_claim(THIN_AT_ONCE, "8Mi", "-restored", objects.of_snapshot(snapshot))
        self.wait_until_bound(claim)
        self.kubectl("wait", OBJECTS, claim.volume_name, "--for=condition=RestoreReady", "--timeout=300s")
        self.assertEqual(self.checksum(claim.handle()), checksum)

    def remove_backups(self) -> None:
        self.kubectl("delete", "pods", "--all", "--namespace=shop", "--timeout=300s")
        self.remove_objects_of_backups()
        self.kubectl("delete", "pvc", "--all", "--all-namespaces", "--timeout=300s")
        self.wait_for_volumes({})

    def remove_objects_of_backups(self) -> None:
        """The store keeps the backups, as if etcd had gone back."""
        for each in self.get(OBJECTS)["items"]:
            if each["spec"].get("accessType") == "ro" and "deletionTimestamp" not in each["metadata"]:
                self.kubectl("annotate", OBJECTS, each["metadata"]["name"], "lvmd.io/abandon=true")
                self.kubectl("delete", OBJECTS, each["metadata"]["name"])
        for kind in ("volumesnapshots", "volumesnapshotcontents"):
            self.kubectl("delete", kind, "--all", "--all-namespaces", "--timeout=300s")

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

    def test_z_a_namespace_and_etcd_are_deleted(self) -> None:
        """[C-SCHED-5, C-SNAP-6, C-NODE-5, P-XFER-33]"""
        def start_pod() -> None:
            self.kubectl("create", "serviceaccount", "reader", "--namespace=shop")
            pod = objects.pod("reader", "sleep infinity", {"/files": "data"})
            pod["spec"]["serviceAccountName"] = "reader"
            pod["spec"]["volumes"].append({"name": "raw", "persistentVolumeClaim": {"claimName": "raw"}})
            pod["spec"]["containers"][0]["volumeDevices"] = [{"name": "raw", "devicePath": objects.DEVICE}]
            self.kubectl("create", "--namespace=shop", "--filename=-", input=json.dumps(pod))
            self.kubectl("wait", "--namespace=shop", "pod/reader", "--for=condition=Ready", "--timeout=600s")

        def in_pod(script: str) -> str:
            return self.kubectl("exec", "--namespace=shop", "reader", "--", "sh", "-ec", script)

        def count() -> list[int]:
            return [len(self.stored(f"bucket/shop/{name}")) for name in ("data", "raw")]

        def check_recovery() -> str:
            warnings = self.lvmctl(f"exec 2>&1\n{documents.block('restore-export')}",
                                   f"s3:http://127.0.0.1:{self.port}/bucket", STORAGE=STORAGE)
            self.follow("restore-apply")
            start_pod()
            self.assertEqual(in_pod(_CHECKSUMS), checksums)
            self.run_job()
            return warnings

        def delete_namespace() -> None:
            self.kubectl("delete", "namespace", "shop", "--timeout=600s")
            self.wait_for_volumes({})

        storage = self.serve("versitygw")
        self.kubectl("create", "namespace", "shop")
        for claim in (objects.claim("data", THIN, "64Mi"), objects.claim("raw", THIN, "8Mi", "Block")):
            claim["metadata"]["labels"] = {"backup": "nightly"}
            self.kubectl("create", "--namespace=shop", "--filename=-", input=json.dumps(claim))
        start_pod()
        in_pod(f"for file in /files/file {objects.DEVICE}; do "
               "dd if=/dev/urandom of=$file bs=4096 count=256 conv=fsync; done")
        checksums = in_pod(_CHECKSUMS)
        self.run_job()
        delete_namespace()
        self.assertEqual(count(), [1, 1])
        check_recovery()
        delete_namespace()
        self.follow("restore-again")
        self.assertIn("has replaced another one", check_recovery())
        self.kubectl("delete", "crd", "volumesnapshots.snapshot.storage.k8s.io", "--timeout=600s")
        delete_namespace()

        self.rebuild_cluster()
        self.use(storage)
        self.schedule.apply(self.fixture.plane)
        check_recovery()
        self.assertEqual(count(), [4, 4])
