"""The jobs of the chart's backup schedules, with their arguments and their account, against an API
server without controllers: the cases write each status. The ids in brackets are rules of
docs/internals/csi.md."""

import json
import math
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import Any

from tests.kubernetes.support.pages import page
from tests.kubernetes.support.backup_schedule import ACCOUNT, LABEL, BackupSchedule
from tools.testbed import paths
from tools.testbed.cluster import csi_controller, installation, objects
from tools.testbed.cluster.csi_controller import NAMESPACE
from tools.testbed.cluster.logical_volume import GROUP, LogicalVolume
from tools.testbed.kube import Answer, ControlPlane
from tools.testbed.kube.servers import free_ports

_SECONDS = 240.0
_SNAPSHOTS = "/apis/snapshot.storage.k8s.io/v1"
_CONTENTS = f"{_SNAPSHOTS}/volumesnapshotcontents"
_REFUSAL = "a schedule may create and delete only snapshots of claims"


def wait(attempt: Callable[[], object], now: Callable[[], object] = str) -> None:
    deadline = time.monotonic() + _SECONDS
    while not attempt():
        assert time.monotonic() < deadline, f"not within {_SECONDS:.0f} s:\n{now()}"
        time.sleep(0.2)


class Program:
    """A process of csi-controller that ends with the case."""

    def __init__(self, case: unittest.TestCase, *arguments: str) -> None:
        self._log = Path(case.enterContext(tempfile.TemporaryDirectory())) / "log"
        with self._log.open("wb") as output:
            self.process = subprocess.Popen([paths.INSTALL_TREE / "usr/bin/csi-controller", *arguments],
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)

    def log(self) -> str:
        return self._log.read_text()

    def wait_for(self, words: str) -> None:
        wait(lambda: self.process.poll() is not None or words in self.log(), self.log)
        assert words in self.log()

    def end(self, code: int = 0) -> str:
        """Waits for the exit with this code. Returns the log."""
        wait(lambda: self.process.poll() is not None, self.log)
        assert self.process.returncode == code, self.log()
        return self.log()


class Schedules(unittest.TestCase):
    """Each case has a namespace with the claim `data`, and its own schedule `nightly` for it."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.plane = cls.enterClassContext(ControlPlane(paths.CACHE / "go", cls.folder / "plane"))
        cls.admin = cls.plane.admin_token.read_text()
        cls.controller_token = installation.install(cls.plane, paths.CACHE / "go",
                                                    csi_controller.MANIFESTS)
        BackupSchedule("nightly", snapshotClass="stored", keep={"last": 1}).apply(cls.plane)
        for name, parameters in (("stored", {"topolvm.io/snapshotMode": "online"}), ("on-the-node", {})):
            cls.plane.kubectl("apply", "--filename=-", input=json.dumps({
                "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotClass",
                "metadata": {"name": name}, "driver": "topolvm.io", "deletionPolicy": "Delete",
                "parameters": parameters}))
        cls.token = cls.plane.kubectl("create", "token", ACCOUNT, f"--namespace={NAMESPACE}").strip()
        cls.kubeconfig = csi_controller.write_kubeconfig(cls.plane, cls.token, cls.folder / "job")
        wait(lambda: _REFUSAL in cls.plane.call(
            "POST", f"{_SNAPSHOTS}/namespaces/default/volumesnapshots?dryRun=All", cls.token,
            objects.snapshot("probe", "data")).message)

    def setUp(self) -> None:
        self.namespace = self._testMethodName.removeprefix("test_").replace("_", "-")
        self.path = f"{_SNAPSHOTS}/namespaces/{self.namespace}/volumesnapshots"
        self.plane.kubectl("create", "namespace", self.namespace)
        self.configure()
        self.claim("data")
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": self.namespace}})

    def configure(self, **values: Any) -> None:
        self.schedule = BackupSchedule("nightly", **{
            "snapshotClass": "stored", "keep": {"last": 2}, "namespaces": [self.namespace],
            "claimLabels": {"backup": self.namespace}, **values})

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> None:
        answer = self.plane.call(method, path, self.admin, body)
        self.assertLess(answer.status, 300, answer.message)

    def claim(self, name: str, phase: str = "Bound", label: str = "", namespace: str = "") -> str:
        """Returns its path."""
        path = f"/api/v1/namespaces/{namespace or self.namespace}/persistentvolumeclaims"
        claim = objects.claim(name, "thick", "1Gi")
        claim["spec"]["volumeName"] = "pv" if name == "data" else name[:9]
        self.call("POST", path, claim | {
            "metadata": {"name": name, "labels": {"backup": label or self.namespace}}})
        self.call("PATCH", f"{path}/{name}/status", {"status": {"phase": phase}})
        return f"{path}/{name}"

    def snapshot(self, name: str, schedule: str = "nightly", claim: str = "data",
                 ready: bool = True, snapshot_class: str = "stored") -> None:
        """Without a `schedule`, it is made by hand."""
        self.call("POST", self.path, objects.snapshot(name, claim, snapshot_class) | {
            "metadata": {"name": name, "labels": {LABEL: schedule} if schedule else {}}})
        if snapshot_class != "stored":
            self.set_status(name, readyToUse=True)
        elif ready:
            self.store(name)

    def set_status(self, name: str, **status: Any) -> None:
        self.call("PATCH", f"{self.path}/{name}/status", {"status": status})

    def report(self, name: str, **backup: Any) -> None:
        """Creates the content and the LogicalVolume of the snapshot, and reports on its backup."""
        uid = self.snapshots()[name]["metadata"]["uid"]
        volume = LogicalVolume(self.plane, f"snapshot-{uid}")
        if not volume.read():
            self.call("POST", _CONTENTS, {
                "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent",
                "metadata": {"name": f"snapcontent-{uid}"},
                "spec": {"driver": GROUP, "deletionPolicy": "Delete", "source": {"volumeHandle": "h"},
                         "volumeSnapshotRef": {"namespace": self.namespace, "name": name, "uid": uid}}})
            volume.create({"nodeName": self.namespace, "size": "1Gi", "source": "pv", "accessType": "ro"})
        self.call("PATCH", f"/apis/{GROUP}/v1/logicalvolumes/{volume.name}/status", {"status": {
            "snapshot": {"operation": "Backup", "version": "lvmd.v1", "attempts": 1, **backup}}})

    def store(self, name: str) -> None:
        self.report(name, phase="Succeeded", repository="/srv/shop/data", snapshotID="1", backupID="2")
        self.set_status(name, readyToUse=True)

    def fail_backup(self, name: str, transient: bool = False) -> None:
        self.report(name, phase="Failed", message="the store is full", error={"transient": transient})

    def contents(self) -> dict[str, dict[str, Any]]:
        """By the name of the snapshot."""
        return {each["spec"]["volumeSnapshotRef"]["name"]: each
                for each in (self.plane.read(_CONTENTS) or {})["items"]
                if each["spec"]["volumeSnapshotRef"]["namespace"] == self.namespace}

    def snapshots(self) -> dict[str, dict[str, Any]]:
        return {each["metadata"]["name"]: each for each in (self.plane.read(self.path) or {})["items"]}

    def job(self, creates: str = "") -> Program:
        job = Program(self, *self.schedule.arguments, f"--kubeconfig={self.kubeconfig}")
        if creates:
            job.wait_for(f"created {creates}")
        return job

    def back_up(self, name: str) -> None:
        """A job that creates this snapshot, which succeeds."""
        job = self.job(creates=name)
        self.store(name)
        job.end()

    def test_selection(self) -> None:
        """[C-SCHED-1]"""
        self.claim("unbound", phase="Pending")
        self.claim("other", label="other")
        self.call("DELETE", self.claim("deleted"))  # Its finalizer keeps it.
        self.claim("elsewhere", namespace="default")
        self.back_up("data-nightly-1")
        [made] = (self.plane.read(f"{_SNAPSHOTS}/namespaces/default/volumesnapshots") or {})[
            "items"] + list(self.snapshots().values())
        self.assertEqual((made["metadata"]["labels"], made["spec"]), (
            {LABEL: "nightly"}, objects.snapshot("", "data", "stored")["spec"]))
        self.configure(namespaces=[])
        self.job(creates="elsewhere-nightly-1")

    def test_no_claim(self) -> None:
        """[C-SCHED-1]"""
        self.configure(claimLabels={"backup": self.namespace, "tier": "gold"})
        self.assertIn("no bound claim", self.job().end())

    def test_a_class_without_backups(self) -> None:
        """Its snapshots would displace the backups, and count as backups in the metric. [C-SCHED-4]"""
        for number in (1, 2, 3):
            self.snapshot(f"data-nightly-{number}")
        before = self.snapshots()
        for name, words in (("on-the-node", "snapshotMode: online"), ("missing", "does not exist")):
            self.configure(snapshotClass=name)
            job = self.job()
            wait(job.log)
            self.assertEqual(self.snapshots(), before)
            self.assertRegex(job.end(1), f"VolumeSnapshotClass {name} .*{words}")
        self.assertEqual(self.snapshots(), before)

    def test_the_longest_names(self) -> None:
        """Both claims have the same first 170 characters. [C-SCHED-1]"""
        self.configure(claimLabels={"backup": "long"})
        for last in "bc":
            self.claim(f"{'a' * 169}.{last * 83}", label="long")
        self.job(creates=f"{'a' * 169}-nightly-2")
        self.assertEqual(len({str(each["spec"]) for each in self.snapshots().values()}), 2)

    def test_no_overlap(self) -> None:
        """Also after a kill of the job, and while the reconciler retries. [C-SCHED-1]"""
        first = self.job(creates="data-nightly-1")
        first.process.terminate()
        first.end(1)
        self.assertIn("skipped", self.job().end())
        self.fail_backup("data-nightly-1", transient=True)
        self.assertIn("skipped", self.job().end())
        self.assertEqual(set(self.snapshots()), {"data-nightly-1"})
        self.store("data-nightly-1")
        self.back_up("data-nightly-2")

    def test_concurrent_jobs(self) -> None:
        """[C-SCHED-1]"""
        claims = ["data", *(f"data{number}" for number in range(20))]
        for name in claims[1:]:
            self.claim(name)
        jobs = [self.job() for _ in range(2)]
        # Each job has read the objects once it has logged something, or has ended.
        wait(lambda: len(self.snapshots()) >= len(claims)
             and all(job.log() or job.process.poll() is not None for job in jobs), self.snapshots)
        for name in claims:
            self.store(f"{name}-nightly-1")
        self.assertEqual("".join(job.end() for job in jobs).count(": created "), len(claims))
        self.assertEqual(set(self.snapshots()), {f"{name}-nightly-1" for name in claims})

    def test_a_name_is_taken(self) -> None:
        """[C-SCHED-1]"""
        self.snapshot("data-nightly-1", schedule="", ready=False)
        self.snapshot("data-nightly-2", claim="another")
        before = self.snapshots()
        self.back_up("data-nightly-3")
        self.assertEqual({name: self.snapshots()[name] for name in before}, before)

    def test_a_failed_backup(self) -> None:
        """It fails the job, but not the other claim, and displaces no complete backup.
        [C-SCHED-1, C-SCHED-2]"""
        self.configure(keep={"last": 1})
        self.snapshot("data-nightly-1")
        other = self.claim("other")
        job = self.job(creates="other-nightly-1")
        self.fail_backup("data-nightly-2")
        self.store("other-nightly-1")
        log = job.end(1)
        self.assertIn("the store is full", log)
        self.assertIn("other-nightly-1 is complete", log)
        self.assertEqual(set(self.snapshots()), {"data-nightly-1", "data-nightly-2", "other-nightly-1"})
        self.call("DELETE", other)
        self.back_up("data-nightly-3")
        self.assertEqual(set(self.snapshots()), {"data-nightly-3", "other-nightly-1"})

    def test_a_failed_backup_does_not_hold_a_deleted_claim(self) -> None:
        """[C-SCHED-1, C-SCHED-2]"""
        self.configure(keep={"last": 1})
        for number in (1, 2, 3):
            self.snapshot(f"data-nightly-{number}", ready=number != 3)
        self.fail_backup("data-nightly-3")
        self.call("DELETE", f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/data")
        self.job().end()
        self.assertEqual(set(self.snapshots()), {"data-nightly-1", "data-nightly-2"})

    def test_an_error_without_a_volume(self) -> None:
        """[C-SCHED-1]"""
        job = self.job(creates="data-nightly-1")
        self.set_status("data-nightly-1", error={"message": "there is no such class"})
        self.assertIn("there is no such class", job.end(1))
        self.back_up("data-nightly-2")
        self.assertEqual(set(self.snapshots()), {"data-nightly-2"})

    def test_failed_backups_do_not_pile_up(self) -> None:
        """[C-SCHED-1]"""
        for name in (f"data-nightly-{number}" for number in (1, 2, 3)):
            self.snapshot(name, ready=False)
            self.call("PATCH", f"{self.path}/{name}", {"metadata": {"finalizers": ["example.com/a"]}})
            self.call("DELETE", f"{self.path}/{name}")
        self.assertIn("still being deleted", self.job().end(1))
        self.assertEqual(len(self.snapshots()), 3)

    def test_retention(self) -> None:
        """[C-SCHED-2]"""
        others = {"by-hand": ("", "data"), "data-weekly-1": ("weekly", "data"),
                  **{f"gone-nightly-{number}": ("nightly", "gone") for number in (1, 2, 3)}}
        for name, (schedule, claim) in others.items():
            self.snapshot(name, schedule, claim)
        for number in (8, 9, 10):
            self.snapshot(f"data-nightly-{number}")
        self.snapshot("data-nightly-11", ready=False)
        self.job().end()
        self.assertEqual(set(self.snapshots()),
                         {*others, "data-nightly-9", "data-nightly-10", "data-nightly-11"})
        self.store("data-nightly-11")
        self.configure(keep={"weekly": 1})
        self.back_up("data-nightly-12")
        self.assertEqual(set(self.snapshots()), {*others, "data-nightly-12"})
        self.assertEqual(set(self.contents()), set(self.snapshots()))

    def test_local_snapshots_with_the_label(self) -> None:
        """[C-SCHED-2]"""
        for number in (1, 2, 3, 4):
            self.snapshot(f"data-nightly-{number}", snapshot_class="stored" if number < 3 else "on-the-node")
        job = self.job(creates="data-nightly-5")
        self.fail_backup("data-nightly-5")
        job.end(1)
        self.assertEqual(len(self.snapshots()), 5)

    def test_a_dead_node(self) -> None:
        """The content stays, because the store may have the whole backup. [C-SCHED-8]"""
        self.snapshot("data-nightly-1", ready=False)
        self.report("data-nightly-1", phase="Running")
        self.call("PATCH", f"/api/v1/nodes/{self.namespace}/status", {"status": {"conditions": [
            {"type": "Ready", "status": "Unknown", "lastTransitionTime": "2020-01-01T00:00:00Z"}]}})
        for _ in range(2):
            self.assertIn(f"node {self.namespace} is down", self.job().end(1))
            self.assertEqual((set(self.snapshots()), set(self.contents())), (set(), {"data-nightly-1"}))

    def test_rights_on_contents(self) -> None:
        """[C-SCHED-5]"""
        def ask(name: str, patch: dict[str, Any] | None = None) -> int:
            path = f"{_CONTENTS}/{self.contents()[name]['metadata']['name']}?dryRun=All"
            return self.plane.call("PATCH" if patch else "DELETE", path, self.token, patch).status

        for name in ("of-a-user", "data-nightly-1"):
            self.snapshot(name)
        self.call("PATCH", f"{_CONTENTS}/{self.contents()['of-a-user']['metadata']['name']}",
                  {"spec": {"deletionPolicy": "Retain"}})
        self.snapshot("by-hand", schedule="")
        self.configure(keep={"last": 9})
        self.back_up("data-nightly-2")
        delete = {"spec": {"deletionPolicy": "Delete"}}
        own = {"metadata": {"annotations": {"lvmd.io/retained-by-schedule": "true"}}}
        self.assertEqual([ask("data-nightly-1", delete), ask("data-nightly-1")], [200, 200])
        self.assertEqual({ask("of-a-user"), ask("of-a-user", delete), ask("of-a-user", own), ask("by-hand"),
                          ask("data-nightly-1", {"spec": {"volumeSnapshotClassName": "other"}}),
                          ask("data-nightly-1", {"metadata": {"finalizers": ["example.com/a"]}})}, {403})

    def test_a_claim_with_a_former_name(self) -> None:
        """[C-SCHED-2]"""
        self.configure(keep={"last": 1}, claimLabels={"backup": "again"})
        self.snapshot("again-nightly-1", claim="again")
        made = self.snapshots()["again-nightly-1"]["metadata"]["creationTimestamp"]
        wait(lambda: time.time() > datetime.fromisoformat(made).timestamp() + 1)
        self.claim("again", label="again")
        self.back_up("again-nightly-2")
        self.back_up("again-nightly-3")
        self.assertEqual(set(self.snapshots()), {"again-nightly-1", "again-nightly-3"})

    def test_rights(self) -> None:
        """[C-SCHED-1]"""
        def ask(method: str, path: str, body: dict[str, Any] | None = None) -> Answer:
            return self.plane.call(method, path, self.token, body)

        self.snapshot("by-hand", schedule="")
        content = objects.snapshot("", "") | {
            "metadata": {"name": "bound", "labels": {LABEL: "nightly"}},
            "spec": {"source": {"volumeSnapshotContentName": "of-another-claim"}}}
        for answer in (ask("DELETE", f"{self.path}/by-hand"), ask("POST", self.path, content),
                       ask("POST", self.path, objects.snapshot("unlabelled", "data"))):
            self.assertEqual((answer.status, _REFUSAL in answer.message), (403, True), answer)
        for method, path in (
                ("PATCH", f"{self.path}/by-hand"), ("DELETE", self.path), ("GET", "/api/v1/secrets"),
                ("DELETE", _CONTENTS),
                ("DELETE", f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/data"),
                ("PATCH", f"/apis/{GROUP}/v1/logicalvolumes/any")):
            self.assertIn(f'{ACCOUNT}" cannot', ask(method, path).message)

    def test_metrics(self) -> None:
        """With the rights of the Deployment. [C-SCHED-3]"""
        self.configure(maxAge="90m")
        self.claim("never")
        self.snapshot("never-by-hand", schedule="", claim="never")
        self.snapshot("never-nightly-1", claim="never", ready=False)
        self.snapshot("data-nightly-1")
        created = datetime.fromisoformat(
            self.snapshots()["data-nightly-1"]["metadata"]["creationTimestamp"]).timestamp()
        [port] = free_ports(1)
        kubeconfig = csi_controller.write_kubeconfig(self.plane, self.controller_token,
                                                     self.folder / "controller")
        controller = Program(self, self.schedule.metrics_flag, f"--kubeconfig={kubeconfig}",
                             f"--listen-address=127.0.0.1:{port}", f"--csi-socket={self.folder}/csi")
        data, never = f"{self.namespace}/data", f"{self.namespace}/never"
        wait(lambda: self.schedule.ages(port).get(data, 0) > 0, controller.log)
        ages = self.schedule.ages(port)
        self.assertLessEqual(ages.pop(data), time.time() - created)
        self.assertEqual(ages, {never: math.inf})
        self.assertIn('lvmd_csi_controller_backup_max_age_seconds{schedule="nightly"} 5400\n',
                      page(f"http://127.0.0.1:{port}/metrics"))
        self.store("never-nightly-1")
        wait(lambda: self.schedule.ages(port)[never] < math.inf, controller.log)
        controller.process.terminate()
        controller.end()

    def test_a_wrong_schedule(self) -> None:
        right = json.loads(self.schedule.metrics_flag.partition("=")[2])
        for key, value in (("name", "A b"), ("selector", ""), ("snapshotClass", ""), ("maxAge", "1"),
                           ("keep", {"last": 0}), ("keep", {"last": 1, "daily": -1})):
            self.assertIn(f'"{key}" of the schedule', Program(
                self, f"--run-backup-schedule={json.dumps(right | {key: value})}").end(105))
