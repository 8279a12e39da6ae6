"""The chart's CronJob backs up a database. The ids in brackets are rules of docs/internals/csi.md and
docs/internals/reconciler.md (R-)."""

import json
import math
import time
from collections.abc import Callable
from datetime import datetime
from typing import Any

from tests.kubernetes.cluster.support import postgres, schedule_fixture
from tests.kubernetes.cluster.support.two_nodes_case import TwoNodesCase
from tests.kubernetes.support.backup_schedule import delete_scheduled_backups
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.csi_controller import NAMESPACE
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.fixtures import say
from tools.testbed.cluster.installation import DRIVER
from tools.testbed.cluster.objects import PATH

_BALANCED = ("select (select sum(delta) from pgbench_history) = all (values "
             "((select sum(abalance) from pgbench_accounts)), "
             "((select sum(bbalance) from pgbench_branches)))")


class ScheduledBackups(TwoNodesCase):
    fixture: schedule_fixture.ScheduleFixture
    limit_seconds = 900.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = schedule_fixture.shared()

    def test_postgres(self) -> None:
        """Under pgbench, on an encrypted thick claim. [C-SCHED-1, C-SCHED-2, C-SCHED-3, R-ONLINE-17]"""
        self.kubectl = self.fixture.plane.kubectl
        for each in objects.storage_class(self.name, {"device-class": "thick"}, "the passphrase"):
            self.create(each)
        self.cordon(self.second)
        claim = self.make_claim(self.name, "128Mi")
        self.kubectl("label", "pvc", claim.name, "backup=databases")
        self.start_postgres(claim)
        self.addCleanup(delete_scheduled_backups, self.fixture.plane)
        self.in_pod("pgbench --initialize --init-steps=dtGp")
        self.in_pod("pgbench --no-vacuum --client 2 --rate 3 --time 86400 >/tmp/pgbench 2>&1 &")
        self.eventually("the claim has no backup", lambda: self.age(claim) == math.inf, str)

        self.run_job("Complete", lambda: self.expand_during_backup(claim))
        self.eventually("the claim is expanded",
                        lambda: claim.read()["status"]["capacity"]["storage"] == "144Mi",
                        self.shown(claim))
        self.run_job("Complete")
        committed = self.commits(claim)
        self.run_job("Complete")
        self.assertTrue(set() < committed < self.commits(claim))
        self.in_pod("pidof pgbench && ! grep -i -e abort -e error /tmp/pgbench")
        self.assert_keeps(claim, 2, 3)
        newest = self.snapshots()[f"{claim.name}-databases-3"]["metadata"]
        created = datetime.fromisoformat(newest["creationTimestamp"]).timestamp()
        self.eventually("the metric has the age of the newest backup",
                        lambda: self.age(claim) <= time.time() - created, lambda: self.age(claim))
        self.in_pod("killall pgbench")

        self.uncordon(self.second)
        self.cordon(self.first)
        restored = self.make_claim(self.name, "144Mi", "-restored", objects.of_snapshot(newest["name"]))
        self.start_postgres(restored)
        self.assert_is_on(restored, self.second)
        for node, each in ((self.first, claim), (self.second, restored)):
            self.assertEqual(node.node.shell(
                f"blkid -p -s TYPE -o value /dev/{VOLUME_GROUP}/{each.handle()}"), "crypto_LUKS")
        self.assertEqual(committed - self.commits(restored), set())
        self.assertEqual(self.in_pod(f"psql -Atc '{_BALANCED}'", restored.name), "t")
        self.in_pod("pg_amcheck --install-missing --heapallindexed", restored.name)
        say(f"the restored database is whole, with all {len(committed)} earlier commits")

        self.uncordon(self.first)
        self.cordon(self.second)
        self.addCleanup(self.fixture.set_password, schedule_fixture.PASSWORD)
        self.fixture.set_password("wrong")
        self.assertIn("password", self.run_job("Failed"))
        self.assert_keeps(claim, 2, 3, failed=4)

    def start_postgres(self, claim: Claim) -> None:
        """Returns when the pod with the claim's name accepts connections."""
        pod = objects.pod(claim.name, postgres.SERVER, {PATH: claim.name})
        postgres.equip(pod["spec"], self.fixture.postgres)
        self.run_pod(pod)

        def is_ready() -> bool:
            log = self.kubectl("logs", claim.name)
            self.assertEqual(self.pod(claim.name)["status"]["phase"], "Running", log)
            return "ready to accept connections" in log

        self.eventually("PostgreSQL is ready", is_ready, lambda: self.kubectl("logs", claim.name))
        say(self.kubectl("logs", claim.name))

    def commits(self, claim: Claim) -> set[str]:
        return set(self.in_pod("psql -Atc 'table pgbench_history'", claim.name).splitlines())

    def run_job(self, result: str, meanwhile: Callable[[], None] = lambda: None) -> str:
        """Lets the CronJob start one job, which must end with this condition. Returns its log. The
        store does not answer until `meanwhile` has returned."""
        def suspend(value: bool) -> None:
            self.kubectl("patch", "cronjob", self.fixture.schedule.cron_job, f"--namespace={NAMESPACE}",
                         f"--patch={json.dumps({'spec': {'suspend': value}})}")

        def ended() -> set[str]:
            conditions = self.items("batch", NAMESPACE, "jobs")[job]["status"].get("conditions", [])
            return {each["type"] for each in conditions} & {"Complete", "Failed"}

        earlier = set(self.items("batch", NAMESPACE, "jobs"))
        self.pause_store()
        suspend(False)
        [job] = self.eventually("a job starts",
                                lambda: set(self.items("batch", NAMESPACE, "jobs")) - earlier, str)
        suspend(True)
        meanwhile()
        self.resume_store()
        self.eventually(f"{job} ends", ended, self.snapshots)
        log = self.kubectl("logs", f"job/{job}", f"--namespace={NAMESPACE}")
        say(log)
        self.assertEqual(ended(), {result}, log)
        return log

    def expand_during_backup(self, claim: Claim) -> None:
        self.eventually("there is a temporary snapshot", lambda: len(self.volumes(self.first)) == 3,
                        self.snapshots)
        claim.request("144Mi")
        self.eventually("the expansion waits",
                        lambda: claim.condition("Resized").get("reason") == "BackupUnderWay",
                        self.shown(claim))
        self.assertEqual(claim.logical_volume()["status"]["currentSize"], "128Mi")

    def assert_keeps(self, claim: Claim, *numbers: int, failed: int = 0) -> None:
        """Waits until the cluster and the repository have exactly these backups, and the node has no
        temporary snapshot."""
        names = {number: f"{claim.name}-databases-{number}" for number in (*numbers, failed) if number}
        self.eventually(f"the snapshots are {names}",
                        lambda: set(self.snapshots()) == set(names.values()), self.snapshots)
        uids = (self.snapshots()[names[number]]["metadata"]["uid"] for number in numbers)
        volumes = (self.fixture.plane.read(f"/apis/{DRIVER}/v1/logicalvolumes/snapshot-{uid}") or {}
                   for uid in uids)
        wanted = {volume["status"]["snapshot"]["snapshotID"] for volume in volumes}
        folder = self.fixture.bucket / "default" / claim.name / "snapshots"
        self.eventually(f"the repository has {wanted}",
                        lambda: {file.name for file in folder.iterdir()} == wanted, str)
        self.eventually("no temporary snapshot is left",
                        lambda: set(self.volumes(self.first)) == {"pool", claim.handle()},
                        lambda: self.volumes(self.first))

    def age(self, claim: Claim) -> float:
        return self.fixture.schedule.ages(self.fixture.metrics_port).get(
            f"default/{claim.name}", math.nan)

    def snapshots(self) -> dict[str, dict[str, Any]]:
        return self.items("snapshot.storage.k8s.io", "default", "volumesnapshots")

    def items(self, group: str, namespace: str, kind: str) -> dict[str, dict[str, Any]]:
        found = self.fixture.plane.read(f"/apis/{group}/v1/namespaces/{namespace}/{kind}") or {}
        return {each["metadata"]["name"]: each for each in found["items"]}
