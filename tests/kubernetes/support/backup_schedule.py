"""A backup schedule as the chart renders it."""

import json
import re
import tempfile
from typing import Any

import yaml

from tests.kubernetes.support.pages import page
from tools.testbed import helm
from tools.testbed.cluster.csi_controller import NAMESPACE
from tools.testbed.kube import ControlPlane

ACCOUNT = "lvmd-backup"
LABEL = "lvmd.io/schedule"


class BackupSchedule:
    """`values` are those of the schedule, which selects the claims with the label backup=`name`.
    `arguments` are those of its job, and `metrics_flag` is its flag of the Deployment."""

    def __init__(self, name: str, **values: Any) -> None:
        self.name = name
        self.cron_job = f"{ACCOUNT}-{name}"
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"controller": {"namespace": NAMESPACE}, "backupSchedules": {
                name: {"cron": "* * * * *", "claimLabels": {"backup": name}, **values}}}, file)
            file.flush()
            text = helm.run("template", "lvmd", helm.CHART, f"--values={file.name}",
                            "--show-only=templates/backup-schedules.yaml",
                            "--show-only=templates/controller/deployment.yaml")
        self._objects = [each for each in yaml.safe_load_all(text) if each]
        by_kind = {each["kind"]: each for each in self._objects}
        self._objects.remove(by_kind["Deployment"])
        controller = by_kind["Deployment"]["spec"]["template"]["spec"]["containers"][0]
        [self.metrics_flag] = [flag for flag in controller["args"] if "schedule" in flag]
        job = by_kind["CronJob"]["spec"]["jobTemplate"]["spec"]
        self.arguments: list[str] = job["template"]["spec"]["containers"][0]["args"]

    def apply(self, plane: ControlPlane) -> None:
        """Applies the CronJob, its account, its rights and its admission policies."""
        plane.kubectl("apply", "--filename=-", input="\n".join(map(json.dumps, self._objects)))

    def ages(self, port: int) -> dict[str, float]:
        """The metric of the csi-controller at this port, by NAMESPACE/CLAIM."""
        found = re.findall(
            rf'(?m)^lvmd_csi_controller_backup_age_seconds{{schedule="{self.name}",claim="(.*)"}} (\S+)$',
            page(f"http://127.0.0.1:{port}/metrics"))
        return {claim: float(age) for claim, age in found}


def delete_scheduled_backups(plane: ControlPlane) -> None:
    """Deletes all snapshots and their backups."""
    for name in plane.kubectl("get", "volumesnapshotcontents", "--output=name").split():
        plane.kubectl("patch", name, "--type=merge", '--patch={"spec":{"deletionPolicy":"Delete"}}')
    for kind in ("volumesnapshots", "volumesnapshotcontents"):
        plane.kubectl("delete", kind, "--all", "--timeout=300s")
