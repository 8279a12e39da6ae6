"""Releases of the chart in a real API server without nodes, also beside TopoLVM's own chart."""

import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.kubernetes.support.kubernetes_document import run_block
from tests.support import documents
from tools.package import manifests
from tools.testbed import helm, paths
from tools.testbed.cluster import installation
from tools.testbed.go.build import module_directory
from tools.testbed.kube import ControlPlane

_CRD = "logicalvolumes.topolvm.io"
_MIGRATE = "--set=migration.fromTopoLVM=true"
_VOLUME = {"apiVersion": "topolvm.io/v1", "kind": "LogicalVolume", "metadata": {"name": "data"},
           "spec": {"name": "data", "nodeName": "node", "size": "1Gi"}}


class Cluster:
    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane
        self.kubectl = plane.kubectl

    def helm(self, *arguments: str | Path) -> str:
        return helm.run(*arguments, kubeconfig=self.plane.kubeconfig)

    def install(self, *options: str) -> str:
        return self.helm("install", "lvmd", helm.CHART, "--namespace=lvmd-system",
                         "--create-namespace", *options)

    def upgrade(self, *options: str) -> str:
        return self.helm("upgrade", "lvmd", helm.CHART, "--namespace=lvmd-system", *options)

    def uninstall(self) -> None:
        self.helm("uninstall", "lvmd", "--namespace=lvmd-system")

    def get(self, *words: str) -> dict[str, Any]:
        return dict(json.loads(self.kubectl("get", *words, "--output=json")))

    def reconciler(self) -> dict[str, Any]:
        found = self.get("daemonset", "lvmd-reconciler", "--namespace=lvmd-system")
        return dict(found["spec"]["template"]["spec"])

    def add_volume(self) -> None:
        self.kubectl("wait", "--for=condition=Established", f"crd/{_CRD}")
        self.kubectl("create", "--filename=-", input=json.dumps(_VOLUME))

    def lasting(self) -> dict[str, Any]:
        """The UID and any time of deletion of each object that must never be deleted."""
        return {f"{each['kind']}/{each['metadata']['name']}":
                (each["metadata"]["uid"], each["metadata"].get("deletionTimestamp"))
                for each in self.get(f"crd,csidrivers,namespaces,{_CRD}")["items"]}


@pytest.fixture(scope="module")
def plane(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with ControlPlane(paths.CACHE / "go", tmp_path_factory.mktemp("plane")) as started:
        yield started


@pytest.fixture
def cluster(plane: ControlPlane) -> Iterator[Cluster]:
    made = Cluster(plane)
    yield made
    made.kubectl("annotate", "crd", "--all", "lvmd.io/allow-deletion=true")
    for release in json.loads(made.helm("list", "--all-namespaces", "--output=json")):
        made.helm("uninstall", release["name"], f"--namespace={release['namespace']}")
    made.kubectl("delete", "validatingadmissionpolicies,validatingadmissionpolicybindings", "--all")
    made.kubectl("delete", "crd,csidrivers", "--all")
    # Without a controller, no namespace can be deleted.
    made.kubectl("annotate", "--overwrite", "namespaces", "--selector=app.kubernetes.io/part-of=lvmd",
                 "meta.helm.sh/release-name=lvmd", "meta.helm.sh/release-namespace=lvmd-system")


@pytest.fixture
def topolvm(cluster: Cluster, tmp_path: Path) -> None:
    """TopoLVM's chart without cert-manager, as a release of another name, with a volume."""
    source = module_directory("topolvm", "github.com/topolvm/topolvm", paths.CACHE / "go")
    chart = shutil.copytree(source / "charts/topolvm", tmp_path / "topolvm")
    description = yaml.safe_load((chart / "Chart.yaml").read_text())
    del description["dependencies"]
    (chart / "Chart.yaml").write_text(json.dumps(description))
    cluster.helm("install", "old", chart, "--namespace=storage", "--create-namespace")
    cluster.add_volume()


def test_no_release_deletes_or_recreates_what_volumes_need(cluster: Cluster) -> None:
    notes = cluster.install("--set=snapshots.online=true,controller.namespace=lvmd-csi")
    assert "namespace lvmd-system pod-security.kubernetes.io/enforce=privileged" in notes
    assert "snapshot controller" in notes
    assert "kubectl apply" not in notes
    cluster.add_volume()
    before = cluster.lasting()
    assert {"Namespace/lvmd-snapshots", "CSIDriver/topolvm.io", "LogicalVolume/data"} < set(before)
    cluster.upgrade("--set=controller.enabled=false")
    cluster.upgrade("--set=snapshots.online=true,controller.namespace=lvmd-csi")
    cluster.helm("rollback", "lvmd", "--namespace=lvmd-system")
    cluster.uninstall()
    assert cluster.get("daemonsets,deployments,storageclasses", "--all-namespaces")["items"] == []
    assert "kubectl apply" not in cluster.install()
    cluster.uninstall()
    assert "release-name=other" in cluster.helm(
        "install", "other", helm.CHART, "--set=snapshots.online=true")
    with pytest.raises(helm.HelmError, match="Transfer them") as refused:
        cluster.helm("upgrade", "other", helm.CHART)
    cluster.kubectl(*str(refused.value).rpartition("kubectl ")[2].split())
    cluster.helm("upgrade", "other", helm.CHART)
    assert f"name: {_CRD}" in cluster.helm("get", "manifest", "other")
    assert cluster.lasting() == before


def test_one_upgrade_turns_backups_on(cluster: Cluster, tmp_path: Path) -> None:
    """The storage is a hook at first, which the next upgrade adopts."""
    def storage() -> dict[str, Any]:
        return cluster.get("snapshotbackupstorage", "minio", "--namespace=lvmd-snapshots")

    installation.install_snapshot_kinds(cluster.plane, paths.CACHE / "go")
    cluster.install()
    (tmp_path / "backups.yaml").write_text(documents.block("backup-values"))
    values = f"--values={tmp_path / 'backups.yaml'}"
    cluster.upgrade(values)
    uid = storage()["metadata"]["uid"]
    assert cluster.get("volumesnapshotclass", "minio")["parameters"]["topolvm.io/snapshotStorageName"] == "minio"
    assert cluster.get("cronjob", "lvmd-backup-nightly", "--namespace=lvmd-system")
    assert "--online-snapshots" in cluster.reconciler()["containers"][0]["args"]
    for verifies in (False, True):
        cluster.upgrade(values, f"--set=backupStorages.minio.verify={json.dumps(verifies)}")
        assert (storage()["metadata"]["uid"], storage()["spec"]["verify"]) == (uid, verifies)
    cluster.uninstall()
    assert storage()["metadata"]["uid"] == uid


def test_an_upgrade_updates_the_crds_and_finds_the_snapshot_api(cluster: Cluster,
                                                                tmp_path: Path) -> None:
    older = shutil.copytree(helm.CHART, tmp_path / "lvmd")
    template = older / "templates/crds/logicalvolumes.yaml"
    template.write_text(template.read_text().replace("- name: Node\n", "- name: Former\n"))
    cluster.helm("install", "lvmd", older, "--namespace=lvmd-system", "--create-namespace")
    assert "Former" in json.dumps(cluster.get("crd", _CRD))
    controller = ("deployment", "csi-controller", "--namespace=lvmd-system")
    pods = cluster.get(*controller)["spec"]["template"]
    installation.install_snapshot_kinds(cluster.plane, paths.CACHE / "go")
    cluster.kubectl("wait", "--for=condition=Established", "crd", "--all")
    cluster.upgrade()
    assert "Former" not in json.dumps(cluster.get("crd", _CRD))
    assert cluster.get("volumesnapshotclass", "lvmd-thin")["driver"] == "topolvm.io"
    assert cluster.get(*controller)["spec"]["template"] != pods


def test_an_upgrade_does_not_delete_a_crd_that_somebody_has_replaced(cluster: Cluster) -> None:
    cluster.install()
    cluster.add_volume()
    before = cluster.lasting()
    cluster.kubectl("patch", "crd", _CRD, "--type=merge", '--patch={"metadata":{"annotations":null}}')
    with pytest.raises(helm.HelmError, match="kubectl annotate") as refused:
        cluster.upgrade()
    cluster.kubectl(*str(refused.value).rpartition("kubectl ")[2].split())
    cluster.upgrade()
    assert cluster.lasting() == before


@pytest.mark.parametrize("option", ["--reuse-values", "--reset-then-reuse-values"])
def test_an_omitted_class_stays_omitted(cluster: Cluster, option: str) -> None:
    cluster.install("--set=storageClasses.lvmd-thick=null")
    for replicas in (1, 3):
        cluster.upgrade(option, f"--set=controller.replicas={replicas}")
    assert [each["metadata"]["name"] for each in cluster.get("storageclasses")["items"]] == [
        "lvmd-thin"]


def test_attaching_needs_a_new_csidriver(cluster: Cluster) -> None:
    cluster.install()
    with pytest.raises(helm.HelmError, match="kubectl delete csidriver topolvm.io"):
        cluster.upgrade("--set=controller.attachRequired=true")
    cluster.kubectl("delete", "csidriver", "topolvm.io")
    cluster.upgrade("--set=controller.attachRequired=true")
    assert cluster.get("csidriver", "topolvm.io")["spec"]["attachRequired"] is True


def test_the_chart_takes_over_the_plain_manifests(cluster: Cluster) -> None:
    for directory in (manifests.DIRECTORY, manifests.DIRECTORY / "csi"):
        cluster.plane.apply(directory)
    cluster.add_volume()
    before = cluster.lasting()
    command = documents.block("helm-take-over")
    if cluster.helm("version", "--short").startswith("v3"):
        command = command.replace("--force-conflicts", "")
    command += documents.block("helm-upgrade").splitlines()[-1]
    subprocess.run(["bash", "-ec", command.replace("lvmd/lvmd", str(helm.CHART))], cwd=paths.ROOT,
                   env=helm.environment(cluster.plane.kubeconfig), check=True)
    cluster.uninstall()
    assert cluster.get("daemonsets,deployments", "--all-namespaces")["items"] == []
    assert cluster.lasting() == before


@pytest.mark.usefixtures("topolvm")
def test_a_migration_from_topolvm(cluster: Cluster) -> None:
    theirs = cluster.get(f"crd/{_CRD}", "csidriver/topolvm.io")
    with pytest.raises(helm.HelmError, match="storage/old-topolvm-node.*migration.fromTopoLVM=true"):
        cluster.install()
    with pytest.raises(helm.HelmError, match="scale deployment old-topolvm-controller") as refused:
        cluster.install(_MIGRATE)
    cluster.kubectl(*str(refused.value).rpartition("kubectl ")[2].split())
    notes = cluster.install(_MIGRATE)
    assert cluster.get(f"crd/{_CRD}", "csidriver/topolvm.io") == theirs
    assert cluster.reconciler()["nodeSelector"] == {"lvmd.io/node": "true"}
    assert "affinity" not in cluster.reconciler()
    before = cluster.lasting()

    files = [line.split()[-1] for line in notes.splitlines() if "kubectl apply" in line]
    assert [Path(file).name for file in files] == ["topolvm.io_logicalvolumes.yaml"]
    cluster.plane.apply(paths.ROOT / files[0])
    patch, = (line for line in notes.splitlines() if "kubectl patch" in line)
    cluster.kubectl(*shlex.split(patch)[1:])
    plain = yaml.safe_load((paths.ROOT / "packaging/kubernetes/csi/csidriver.yaml").read_text())
    assert plain["spec"].items() <= cluster.get("csidriver/topolvm.io")["spec"].items()
    cluster.upgrade(_MIGRATE)
    with pytest.raises(helm.HelmError, match="TopoLVM is installed"):
        cluster.upgrade("--reset-values")
    cluster.kubectl("delete", "daemonsets,deployments", "--all", "--namespace=storage")
    cluster.upgrade("--reset-values")
    assert "topology.topolvm.io/node" in json.dumps(cluster.reconciler()["affinity"])
    cluster.uninstall()
    assert cluster.lasting() == before


@pytest.mark.usefixtures("topolvm")
def test_the_guide_ends_the_release_of_topolvm(cluster: Cluster, tmp_path: Path) -> None:
    def follow(name: str) -> None:
        script = documents.block(name).replace("topolvm-system", "storage")
        done = run_block(cluster.plane, script, tmp_path, RELEASE="old")
        assert done.returncode == 0, done.stdout

    classes = cluster.get("storageclasses")["items"]
    follow("migration-forget")
    cluster.kubectl("scale", "deployment", "--all", "--namespace=storage", "--replicas=0")
    cluster.install(_MIGRATE, "--set=storageClasses.lvmd-thick=null,storageClasses.lvmd-thin=null")
    before = cluster.lasting()
    # This is what Flux does when its HelmRelease is deleted.
    cluster.helm("uninstall", "old", "--namespace=storage", "--ignore-not-found")
    follow("migration-remains")
    assert cluster.get("daemonsets,deployments", "--namespace=storage")["items"] == []
    assert (cluster.lasting(), cluster.get("storageclasses")["items"]) == (before, classes) and classes
    cluster.kubectl("delete", "storageclasses", "--all")


@pytest.mark.usefixtures("topolvm")
def test_capacity_is_not_turned_off_behind_the_back_of_a_foreign_csidriver(cluster: Cluster) -> None:
    cluster.kubectl("scale", "deployment", "--all", "--namespace=storage", "--replicas=0")
    options = (_MIGRATE, "--set=controller.storageCapacityTracking.enabled=false")
    with pytest.raises(helm.HelmError, match="kubectl patch csidriver") as refused:
        cluster.install(*options)
    cluster.kubectl(*shlex.split(str(refused.value).rpartition("kubectl ")[2].splitlines()[0]))
    assert '"storageCapacity":false' in cluster.install(*options)


@pytest.mark.usefixtures("topolvm")
def test_the_crd_alone_shows_topolvm(cluster: Cluster) -> None:
    cluster.kubectl("delete", "daemonsets,deployments,csidrivers", "--all", "--namespace=storage")
    with pytest.raises(helm.HelmError, match=rf"\(CustomResourceDefinition {_CRD}\)"):
        cluster.install()
