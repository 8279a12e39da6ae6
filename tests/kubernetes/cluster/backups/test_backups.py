"""Scheduled backups of a thick claim. The ids in brackets are rules of docs/internals/csi.md and
docs/internals/reconciler.md (R-)."""

import json
import subprocess

from tests.kubernetes.cluster.support.recovery_case import RecoveryCase
from tests.kubernetes.support.backup_schedule import delete_scheduled_backups
from tests.kubernetes.support.online_snapshots import CLASS, REPOSITORIES
from tools.testbed import paths
from tools.testbed.cluster.installation import AT_ONCE


class Backups(RecoveryCase):
    def test_a_schedule_backs_up_a_thick_claim(self) -> None:
        """[C-SCHED-1, C-SCHED-5, P-XFER-33, R-ONLINE-17]"""
        claim = self.make_claim(AT_ONCE, "8Mi")
        self.wait_until_bound(claim)
        self.kubectl("label", "pvc", claim.name, "backup=nightly")
        self.addCleanup(delete_scheduled_backups, self.fixture.plane)
        schedule = {"name": "nightly", "selector": "backup=nightly", "snapshotClass": CLASS,
                    "keep": {"last": 1}, "maxAge": "26h"}
        subprocess.run([paths.INSTALL_TREE / "usr/bin/csi-controller",
                        f"--kubeconfig={self.fixture.plane.kubeconfig}",
                        f"--run-backup-schedule={json.dumps(schedule)}"], check=True)
        status = self.get("volumesnapshot", f"{claim.name}-nightly-1")["status"]
        self.assertTrue(status["readyToUse"])
        self.wait_for_volumes({claim.handle(): "8.00m"})

        self.kubectl("delete", "volumesnapshots", "--all", "--timeout=300s")
        self.assertEqual(len(self.backups(claim.name)), 1)
        [listed] = json.loads(self.fixture.node.shell(
            f"RESTIC_PASSWORD='of the tests' lvmctl backup catalog -r {REPOSITORIES} -o json "
            f"--claim default/{claim.name}"))
        self.assertEqual((listed["labels"], len(listed["backups"])), ("backup=nightly", 1))
