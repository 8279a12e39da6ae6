"""What the chart renders from its values, without a cluster."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support import documents
from tools.package import manifests
from tools.testbed import helm, paths
from tools.testbed.go.build import build

Objects = dict[tuple[str, str], dict[str, Any]]

_MONITORING = paths.ROOT / "packaging/monitoring"
_SNAPSHOT_API = "--api-versions=snapshot.storage.k8s.io/v1/VolumeSnapshotClass"
_EVERYTHING = (_SNAPSHOT_API, "--set=snapshots.online=true,controller.attachRequired=true,moves.enabled=true",
               "--set=monitoring.podMonitors=true,monitoring.rules=true,monitoring.dashboard=true")
_RECONCILER, _CONTROLLER = ("DaemonSet", "lvmd-reconciler"), ("Deployment", "csi-controller")


def parsed(text: str) -> Objects:
    return {(each["kind"], each["metadata"]["name"]): each
            for each in yaml.load_all(text, yaml.CSafeLoader) if each}


def render(*options: str, release: str = "lvmd") -> Objects:
    return parsed(helm.run("template", release, helm.CHART, *options))


def pod(objects: Objects, workload: tuple[str, str]) -> dict[str, Any]:
    return dict(objects[workload]["spec"]["template"]["spec"])


def containers(objects: Objects) -> dict[str, dict[str, Any]]:
    return {each["name"]: each for workload in (_RECONCILER, _CONTROLLER)
            for each in pod(objects, workload)["containers"]}


def test_helm_finds_no_fault() -> None:
    helm.run("lint", "--strict", helm.CHART)


def test_the_generated_manifests_are_what_helm_renders() -> None:
    for name, text in manifests.generated().items():
        assert (manifests.DIRECTORY / name).read_text() == text, f"{name}: run ./dev manifests"


@pytest.mark.parametrize(("driver", "value"), [
    ("csi", "snapshots.online=false"), ("csi", "snapshots.online=true"), ("csi", "moves.enabled=true"),
    ("csi-attach", "controller.attachRequired=true"),
    ("csi-cybozu", "driverName=topolvm.cybozu.com")])
def test_each_kustomization_equals_the_chart(driver: str, value: str, tmp_path: Path) -> None:
    base = os.path.relpath(manifests.DIRECTORY, tmp_path)
    (tmp_path / "kustomization.yaml").write_text(json.dumps({
        "resources": [base, *(f"{base}/{each}" for each in (driver, "monitoring", "csi/monitoring"))],
        "components": {"snapshots.online=true": [f"{base}/online-snapshots"],
                       "moves.enabled=true": [f"{base}/moves"]}.get(value, [])}))
    plain = parsed(subprocess.check_output(
        [build("kubectl", paths.CACHE / "go"), "kustomize", tmp_path], text=True))
    del plain["Namespace", "lvmd-system"]
    chart = render(*manifests.OPTIONS, f"--set={value}")
    assert plain == {key: each for key, each in chart.items() if not key[0].endswith("Class")}


def test_the_defaults_match_the_nodes_and_need_no_other_crds() -> None:
    objects = render()
    assert {each["apiVersion"].partition("/")[0] for each in objects.values()} == {
        "v1", "apps", "policy", "admissionregistration.k8s.io", "apiextensions.k8s.io",
        "rbac.authorization.k8s.io", "storage.k8s.io"}
    assert {name: each["parameters"] for (kind, name), each in objects.items()
            if kind == "StorageClass"} == {"lvmd-thick": {"topolvm.io/device-class": "thick"},
                                           "lvmd-thin": {"topolvm.io/device-class": "thin"}}
    [group] = pod(objects, _RECONCILER)["securityContext"]["supplementalGroups"]
    assert f"  value: {group},\n" in (paths.ROOT / "meson_options.txt").read_text()


def test_names_do_not_depend_on_the_release_and_objects_follow_its_namespace() -> None:
    """The admission policies find the service accounts by their names."""
    objects = render(*_EVERYTHING, "--namespace=123", release="other")
    assert objects.keys() == render(*_EVERYTHING).keys()
    assert {each["metadata"].get("namespace") for each in objects.values()} == {
        None, "123", "default", "lvmd-snapshots"}
    assert {subject["namespace"] for each in objects.values()
            for subject in each.get("subjects", [])} == {"123"}


def test_values_reach_the_pods(tmp_path: Path) -> None:
    taints = [{"key": "storage", "operator": "Exists"}]
    (tmp_path / "values.yaml").write_text(json.dumps({
        "image": {"registry": "example.com:5000/a/", "tag": "7", "pullSecrets": [{"name": "s"}]},
        "reconciler": {"groupID": 1000000, "tolerations": taints, "extraArgs": ["--a=b: c"],
                       "nodeSelector": {"disk": "true"}, "resources": {"limits": {"memory": "1Gi"}}},
        "controller": {"tolerations": taints, "resources": None},
        "sidecars": {"registry": "example.com/b", "resizer": {"extraArgs": ["--timeout=5m"]}}}))
    objects = render(f"--values={tmp_path / 'values.yaml'}")
    found = containers(objects)
    assert found["lvmd-reconciler"]["image"] == "example.com:5000/a/lvmd-reconciler:7"
    assert found["csi-controller"]["image"] == "example.com:5000/a/csi-controller:7"
    assert found["csi-resizer"]["image"].startswith("example.com/b/csi-resizer:v")
    assert found["lvmd-reconciler"]["args"][-1] == "--a=b: c"
    assert found["csi-resizer"]["args"][-1] == "--timeout=5m"
    assert found["lvmd-reconciler"]["resources"]["limits"] == {"memory": "1Gi"}
    assert "resources" not in found["csi-controller"]
    assert pod(objects, _RECONCILER)["securityContext"]["supplementalGroups"] == [1000000]
    assert pod(objects, _RECONCILER)["nodeSelector"] == {"disk": "true"}
    for workload in (_RECONCILER, _CONTROLLER):
        assert pod(objects, workload)["tolerations"] == taints
        assert pod(objects, workload)["imagePullSecrets"] == [{"name": "s"}]


def test_classes_can_be_added_and_removed(tmp_path: Path) -> None:
    (tmp_path / "values.yaml").write_text(documents.block("helm-classes"))
    objects = render(_SNAPSHOT_API, f"--values={tmp_path / 'values.yaml'}",
                     "--set=snapshots.classes.lvmd-thin=null,snapshots.classes.y.parameters.a=b")
    assert {key for key in objects if key[0].endswith("Class")} == {
        ("StorageClass", "lvmd-thin"), ("StorageClass", "database"), ("VolumeSnapshotClass", "y")}
    added = objects["StorageClass", "database"]
    assert (added["parameters"], added["mountOptions"], added["reclaimPolicy"]) == (
        {"csi.storage.k8s.io/fstype": "xfs", "topolvm.io/device-class": "thick"}, ["noatime"],
        "Retain")
    assert objects["StorageClass", "lvmd-thin"]["metadata"]["annotations"] == {
        "storageclass.kubernetes.io/is-default-class": "true"}
    assert objects["VolumeSnapshotClass", "y"]["parameters"] == {"a": "b"}


def test_snapshots_and_the_driver_can_be_left_out() -> None:
    objects = render(_SNAPSHOT_API, "--set=snapshots.enabled=false")
    assert "csi-snapshotter" not in containers(objects)
    assert ("VolumeSnapshotClass", "lvmd-thin") not in objects
    objects = render(*_EVERYTHING, "--set=controller.enabled=false")
    assert _RECONCILER in objects
    assert [key for key in objects if "csi" in "".join(key).lower() or "Class" in key[0]] == []


def test_rules_and_dashboard_are_those_of_packaging_monitoring() -> None:
    objects = render(*_EVERYTHING, "--set=monitoring.labels.release=prometheus")
    assert objects["PrometheusRule", "lvmd"]["spec"] == yaml.safe_load(
        (_MONITORING / "alerts.yaml").read_text())
    dashboard = objects["ConfigMap", "lvmd-dashboard"]
    assert dashboard["metadata"]["labels"]["grafana_dashboard"] == "1"
    assert json.loads(dashboard["data"]["lvmd.json"]) == json.loads(
        (_MONITORING / "dashboard.json").read_text())
    assert [each["metadata"]["labels"]["release"] for each in objects.values()
            if each["apiVersion"].startswith("monitoring.")] == ["prometheus"] * 3


@pytest.mark.parametrize(("value", "named"), [
    ("imag.registry=a", "imag"), ("image.registry=https://example.com", "registry"),
    ("reconciler.groupID=lvmd", "groupID"), ("reconciler.groupID=0", "groupID"),
    ("migration=true", "migration"), ("migration.fromTopolvm=true", "fromTopolvm"),
    ("driverName=example.com", "driverName"), ("storageClasses.a.fsType=zfs", "fsType"),
    ("storageClasses.Fast.deviceClass=a", "Fast"), ("sidecars.resizer.extraArgs=-v", "extraArgs")])
def test_the_schema_names_a_wrong_value(value: str, named: str) -> None:
    with pytest.raises(helm.HelmError, match=f"(?s)specifications of the schema.*{named}"):
        render(f"--set={value}")


def test_only_one_storage_class_is_the_default() -> None:
    with pytest.raises(helm.HelmError, match="can be the default, but these are: a, b"):
        render("--set=storageClasses.a.default=true,storageClasses.b.default=true")


@pytest.mark.parametrize("block, name, parameter", [
    ("encryption-values", "encrypted", "encrypted"), ("limits-values", "limited", "write-iops"),
    ("mkfs-values", "small-files", "mkfs-option-class")])
def test_the_classes_of_the_guides(tmp_path: Path, block: str, name: str, parameter: str) -> None:
    (tmp_path / "values.yaml").write_text(documents.block(block))
    made = render(f"--values={tmp_path / 'values.yaml'}")
    assert f"topolvm.io/{parameter}" in made["StorageClass", name]["parameters"]


def schedule(*values: str) -> Objects:
    """The chart with the schedule `a`, which also has these values."""
    return render(*(f"--set=backupSchedules.a.{value}" for value in (
        "cron=@daily", "claimLabels.b=c", "snapshotClass=stored", "keep.last=1", *values)))


def schedule_in(container: dict[str, Any]) -> dict[str, Any]:
    [flag] = [each for each in container["args"] if "backup-schedule=" in each]
    return dict(json.loads(flag.partition("=")[2]))


def test_the_schedule_of_the_guide(tmp_path: Path) -> None:
    """[C-SCHED-1, C-SCHED-3]"""
    (tmp_path / "values.yaml").write_text(documents.block("backup-schedule"))
    values = f"--values={tmp_path / 'values.yaml'}"
    objects = render(values)
    spec = objects["CronJob", "lvmd-backup-databases"]["spec"]
    assert (spec["schedule"], spec["timeZone"], spec["concurrencyPolicy"], spec["suspend"]) == (
        "0 * * * *", "Etc/UTC", "Forbid", False)
    [job] = spec["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    controller = containers(objects)["csi-controller"]
    assert job["image"] == controller["image"]
    assert schedule_in(job) == schedule_in(controller) == {
        "name": "databases", "selector": "backup=databases", "snapshotClass": "minio",
        "keep": {"hourly": 24, "daily": 7, "weekly": 4}, "maxAge": "2h"}
    assert render(values, "--set=backupSchedules.databases=null") == render()
    for part in ("controller", "snapshots"):
        with pytest.raises(helm.HelmError, match="backupSchedules needs"):
            render(values, f"--set={part}.enabled=false")


@pytest.mark.parametrize(("value", "age"), [
    ("cron=*/5 * * * *", "2h"), ("cron=@hourly", "2h"), ("cron=0 */6 * * *", "8h"),
    ("cron=30 2 * * ?", "26h"), ("cron=0 3\\,15 * * *", "26h"), ("cron=0 */6\\,1 * * *", "26h"),
    ("cron=0 2 * * 1-5", "170h"), ("cron=@weekly", "170h"), ("cron=@monthly", "768h"),
    ("cron=@yearly", "8760h"), ("maxAge=90m", "90m")])
def test_when_a_backup_is_overdue(value: str, age: str) -> None:
    """[C-SCHED-3]"""
    assert schedule_in(containers(schedule(value))["csi-controller"])["maxAge"] == age


@pytest.mark.parametrize(("value", "named"), [
    ("cron=* * * *", "cron"), ("cron=@every 1h", "cron"), ("keep.last=0", "keep"),
    ("keep.daily=-1", "daily"), ("keep.monthly=1", "monthly"), ("claimLabels.b=c d", "claimLabels"),
    ("claimLabels=null", "claimLabels"), ("snapshotClass=", "snapshotClass"), ("maxAge=1d", "maxAge"),
    ("maxAge=0h", "maxAge"), ("namespaces=shop", "namespaces"), ("kept.last=1", "kept")])
def test_the_schema_names_a_wrong_value_of_a_schedule(value: str, named: str) -> None:
    with pytest.raises(helm.HelmError, match=f"(?s)specifications of the schema.*{named}"):
        schedule(value)


def test_what_gitops_tools_need() -> None:
    digest = "@sha256:" + "0" * 64
    objects = render(
        f"--set=snapshots.online=true,image.tag=1{digest},image.controllerTag=2{digest}",
        "--set=storageClasses.lvmd-thin.annotations.a=b,storageClasses.lvmd-thin.default=true",
        "--set=storageClasses.lvmd-thin.allowVolumeExpansion=false",
        "--set=snapshots.classes.named.labels.a=b,snapshots.classes.named.annotations.a=b",
        *(f"--set={each}.podLabels.a=b,{each}.podAnnotations.a=b"
          for each in ("reconciler", "controller")))
    assert [containers(objects)[name]["image"] for _, name in (_RECONCILER, _CONTROLLER)] == [
        f"localhost/lvmd-reconciler:1{digest}", f"localhost/csi-controller:2{digest}"]
    thin = objects["StorageClass", "lvmd-thin"]
    assert len(thin["metadata"]["annotations"]) == 2 and thin["allowVolumeExpansion"] is False
    assert ("VolumeSnapshotClass", "lvmd-thin") not in objects
    for each in (objects["VolumeSnapshotClass", "named"], objects[_RECONCILER]["spec"]["template"],
                 objects[_CONTROLLER]["spec"]["template"]):
        assert each["metadata"]["labels"]["a"] == each["metadata"]["annotations"]["a"] == "b"
    for (kind, name), each in objects.items():
        if kind in ("CustomResourceDefinition", "Namespace") or name == "lvmd-deletion":
            annotations = each["metadata"]["annotations"]
            assert annotations["argocd.argoproj.io/sync-options"] == "Prune=false,Delete=false"
            assert annotations["kustomize.toolkit.fluxcd.io/prune"] == "disabled"


def test_only_the_installer_adds_a_privileged_container() -> None:
    def privileged(objects: Objects) -> list[str]:
        pods = [pod(objects, key) for key in objects if key[0] in ("DaemonSet", "Deployment")]
        return [each["name"] for spec in pods for each in spec["containers"] + spec.get("initContainers", [])
                if each["securityContext"].get("privileged")]

    assert privileged(render(*_EVERYTHING)) == []
    objects = render("--set=installer.enabled=true,installer.volumeGroup=vg0,installer.poolSize=0")
    assert privileged(objects) == ["install"]
    installer = ("DaemonSet", "lvmd-installer")
    assert pod(objects, installer)["initContainers"][0]["args"][1:] == ["--pool-size=0", "--volume-group=vg0"]
    assert objects[installer]["spec"]["updateStrategy"]["rollingUpdate"] == {"maxSurge": 0, "maxUnavailable": 1}


@pytest.mark.parametrize(("values", "message"), [
    ("", "takes no space by default"), ("installer.disks={/dev/sdb}", "disks"),
    ("installer.loop=1Gi,installer.disks={/dev/disk/by-id/a}", "for a trial"),
    ("installer.loop=1Gi,migration.fromTopoLVM=true", "beside TopoLVM"),
])
def test_the_installer_needs_clear_values(values: str, message: str) -> None:
    with pytest.raises(helm.HelmError, match=message):
        render(f"--set=installer.enabled=true,{values}".rstrip(","))


def test_the_tracking_of_capacity_can_be_turned_off() -> None:
    objects = render("--set=controller.storageCapacityTracking.enabled=false")
    assert objects["CSIDriver", "topolvm.io"]["spec"]["storageCapacity"] is False
    assert "capacity" not in json.dumps(pod(objects, _CONTROLLER))
