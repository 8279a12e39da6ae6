"""The upgrade of a cluster from the previous release, by the commands of the manual."""

import json

from tests.kubernetes.cluster.support.pod_case import THICK, THIN, PodCase
from tests.kubernetes.support.backup_schedule import ACCOUNT, LABEL, delete_scheduled_backups
from tests.kubernetes.support.online_snapshots import CLASS, REPOSITORIES, SECRET, OnlineSnapshots
from tests.release.support.helm_fixture import HelmFixture
from tests.release.support.published import PREVIOUS, TIMEOUT, VERSION
from tests.support import documents
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.daemon_pod import NAMESPACE
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.moves import Move, wait_for_feature
from tools.testbed.cluster.objects import PATH, WRITER
from tools.testbed.kube import NODE, SECOND_NODE

pytestmark = TIMEOUT
_SCHEDULE = "nightly"
_SCHEDULES = {_SCHEDULE: {"cron": "0 2 * * *", "claimLabels": {"backup": _SCHEDULE}, "suspend": True,
                          "snapshotClass": CLASS, "keep": {"last": 2}}}


class PreviousFixture(HelmFixture):
    """The first node has the mirrors of the previous version, which are RAID 1 volumes of LVM."""

    node_names = (NODE, SECOND_NODE)

    def _install(self) -> None:
        commands = (documents.block("install-kubernetes").replace("latest", PREVIOUS)
                    .replace("install lvmd", f"install lvmd={PREVIOUS}"))
        self.run_on_node(commands.replace(
            "--kubernetes", "--kubernetes --mirror --disk /dev/disk/by-id/virtio-data1 --pool-size 512Mi"))
        self.run_on_node(commands, 1)
        self.start_snapshot_controller()
        self.install_chart(f"--version {PREVIOUS} --set-json 'backupSchedules={json.dumps(_SCHEDULES)}' "
                           "--set controller.replicas=1,moves.enabled=true,snapshots.online=true")
        OnlineSnapshots(self.plane).install_storage(
            {"provider": "local", "local": {"path": REPOSITORIES, "secretName": SECRET}})
        for name in self.node_names:
            wait_for_feature(self.plane, name)


class Upgrade(PodCase):
    fixture: PreviousFixture
    limit_seconds = 900.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(PreviousFixture)

    def test_all_stays(self) -> None:
        """Two writing pods, a mirror of LVM, a snapshot, a move in the phase Synced, and a schedule
        with its backups. The name is short, because the names of objects begin with it."""
        fixture = self.fixture
        self.kubectl = fixture.plane.kubectl
        self.kubectl("cordon", SECOND_NODE)
        mirrored, moving = self.write_to(THICK, "-mirrored"), self.write_to(THIN, "-moving")
        self.kubectl("uncordon", SECOND_NODE)
        self.assert_is_mirrored(mirrored)
        self.addCleanup(delete_scheduled_backups, fixture.plane)
        self.take_snapshot(self.name, moving)
        self.wait_for_snapshot(self.name)
        self.kubectl("label", "pvc", mirrored.name, f"backup={_SCHEDULE}")
        self.assertEqual(self.back_up("first"), ["1"])
        saved = self.numbers(self.file(mirrored))
        self.assertEqual(self.back_up("second"), ["1", "2"])
        move = Move(fixture.plane, self.name).create([moving.name], SECOND_NODE)
        self.addCleanup(move.delete)
        move.wait("Synced")
        self.assertEqual(self.versions(), ({PREVIOUS}, {PREVIOUS}))

        self.upgrade(mirrored, moving)

        mirrored.request("320Mi")
        self.wait_until_large(mirrored, "320Mi")
        self.assert_is_mirrored(mirrored)
        # The new job counts the old backups, so the oldest one expires together with its data.
        self.assertEqual(self.back_up("third"), ["2", "3"])
        stored = f"ls {REPOSITORIES}/default/{mirrored.name}/snapshots | wc -l"
        self.eventually("two backups are stored", lambda: fixture.node.shell(stored) == "2", str)
        self.kubectl("cordon", SECOND_NODE)
        self.assertGreaterEqual(self.read_copy(f"{mirrored.name}-{_SCHEDULE}-2", "-restored"), saved)
        self.assertGreater(self.read_copy(self.name, "-copy"), 0)
        self.kubectl("uncordon", SECOND_NODE)
        self.finish(move, moving)
        self.assert_writes_on(self.file(mirrored), mirrored.name)

    def upgrade(self, *claims: Claim) -> None:
        """The pods of these claims must write on."""
        fixture = self.fixture
        containers = [self.container(claim.name)["containerID"] for claim in claims]
        for number in range(len(fixture.nodes)):
            fixture.run_on_node(documents.block("upgrade-apt"), number)
            fixture.run_on_node(documents.block("import-images"), number)
        self.assertEqual(self.versions(), ({VERSION}, {PREVIOUS}))
        for unit in ("lvmd-shutdown.service", "lvmd-scrub.timer", "lvmd-trim.timer"):
            fixture.node.shell(f"systemctl is-active {unit}")
        # The old pods of the driver work with the new lvmd, which now creates kubelet's sockets itself.
        between = self.make_claim(THICK, suffix="-between")
        self.run_pod(objects.pod(between.name, "sleep infinity", {PATH: between.name}))

        # The manual's option is safer, but this one also has to work.
        fixture.run_helm(documents.block("helm-upgrade").replace("--reset-then-", "--").strip() + " --dry-run=server")
        fixture.run_helm(documents.block("helm-upgrade"))
        fixture.wait_until_rolled_out()
        self.assertEqual(self.versions(), ({VERSION}, {VERSION}))
        for claim in claims:
            self.assert_writes_on(self.file(claim), claim.name)
        self.assertEqual([self.container(claim.name)["containerID"] for claim in claims], containers)

    def finish(self, move: Move, claim: Claim) -> None:
        """Stops the pod of the claim, and reads its last writes on the second node."""
        move.wait("Synced")
        written = self.numbers(self.file(claim))
        self.kubectl("cordon", NODE)
        self.delete_pod(claim.name)
        move.wait("Done")
        claim.follow_move()
        self.assertGreaterEqual(self.read(claim, "-reader"), written)
        self.assertEqual(self.pod(f"{claim.name}-reader")["spec"]["nodeName"], SECOND_NODE)

    def write_to(self, storage_class: str, suffix: str) -> Claim:
        """A new claim. The pod with its name writes to it."""
        claim = self.make_claim(storage_class, suffix=suffix)
        self.run_pod(objects.pod(claim.name, WRITER, {PATH: claim.name}))
        self.assert_writes_on(self.file(claim), claim.name)
        return claim

    def file(self, claim: Claim) -> str:
        """The path on the first node of what that pod writes."""
        return f"{claim.pod_target(self.pod(claim.name)['metadata']['uid'])}/numbers"

    def read(self, claim: Claim, suffix: str = "") -> int:
        """How many numbers a new pod finds in the claim. The case fails if one is missing."""
        self.run_pod(objects.pod(claim.name + suffix, "sleep infinity", {PATH: claim.name}))
        found = [int(line) for line in self.in_pod(f"cat {PATH}/numbers", claim.name + suffix).split()]
        self.assertEqual(found, list(range(len(found))))
        return len(found)

    def read_copy(self, snapshot: str, suffix: str) -> int:
        return self.read(self.make_claim(THIN, "320Mi", suffix, objects.of_snapshot(snapshot)))

    def back_up(self, job: str) -> list[str]:
        """Runs the schedule, and returns the numbers of its snapshots."""
        def ended() -> set[str]:
            return {"Complete", "Failed"} & set(self.kubectl(
                "get", "job", job, f"--namespace={NAMESPACE}", "--output=jsonpath={.status.conditions[*].type}").split())

        self.kubectl("create", "job", job, f"--namespace={NAMESPACE}", f"--from=cronjob/{ACCOUNT}-{_SCHEDULE}")
        self.eventually(f"the job {job} ends", ended, str)
        say(self.kubectl("logs", f"job/{job}", f"--namespace={NAMESPACE}"))
        self.assertEqual(ended(), {"Complete"})
        listed = json.loads(self.kubectl("get", "volumesnapshots", f"--selector={LABEL}", "--output=json"))
        return sorted(each["metadata"]["name"].rpartition("-")[2] for each in listed["items"]
                      if "deletionTimestamp" not in each["metadata"] and each["status"]["readyToUse"])

    def assert_is_mirrored(self, claim: Claim) -> None:
        """Waits until the claim's volume is a RAID 1 of LVM whose two legs are in sync."""
        command = f"lvs --noheadings --options=segtype,data_copies,sync_percent lvmd/{claim.handle()} 2>/dev/null"
        self.eventually(f"{claim} is mirrored",
                        lambda: self.fixture.node.shell(command).split() == ["raid1", "2", "100.00"],
                        lambda: self.fixture.node.shell(command))

    def versions(self) -> tuple[set[str], set[str]]:
        """Those of the running lvmds, and those of the images in the driver's pods."""
        pods = [*self.fixture.controllers(), *self.fixture.reconcilers()]
        images = {each["image"] for pod in pods for each in pod["spec"]["containers"]}
        return ({own.node.shell("/proc/$(systemctl show -P MainPID lvmd)/exe --version").split()[-1]
                 for own in self.fixture.nodes},
                {image.partition(":")[2] for image in images if image.startswith("localhost/")})
