"""Generates the plain manifests in packaging/kubernetes from the chart."""

import hashlib
import re

from tools.testbed import helm
from tools.testbed.paths import ROOT

DIRECTORY = ROOT / "packaging/kubernetes"
FINGERPRINT = DIRECTORY / "generated.sha256"
"""Has the `fingerprint` of the last generation, so that lint needs no Helm."""
OPTIONS = (
    "--namespace=lvmd-system", "--set=controller.namespace=lvmd-csi",
    "--api-versions=snapshot.storage.k8s.io/v1/VolumeSnapshotClass",
    # kubectl cannot look for TopoLVM, so the manifests select only the nodes with lvmd's label.
    "--set=migration.fromTopoLVM=true",
    "--set=monitoring.podMonitors=true", "--set=storageClasses.lvmd-xfs.fsType=xfs")
"""The options of `helm template` that give the plain manifests."""
# Each file, its template, and a line that selects among the template's objects.
_FILES = (
    *((f"crds/{group}_logicalvolumes.yaml", "crds/logicalvolumes.yaml", f"  group: {group}\n")
      for group in ("topolvm.io", "topolvm.cybozu.com")),
    *((f"{name}.yaml", f"reconciler/{name}.yaml", "")
      for name in ("admission-policy", "daemonset", "rbac")),
    *((f"csi/{name}.yaml", f"controller/{name}.yaml", "")
      for name in ("admission-policy", "csidriver", "deployment", "namespace", "rbac")),
    *((f"online-snapshots/{name}.yaml", f"online-snapshots/{name}.yaml", "")
      for name in ("admission-policy", "namespace", "rbac")),
    *((f"moves/{name}.yaml", f"moves/{name}.yaml", "") for name in ("crd", "network-policy", "rbac")),
    ("deletion-policy.yaml", "crds/deletion-policy.yaml", ""),
    ("online-snapshots/crd.yaml", "crds/snapshotbackupstorages.yaml", ""),
    ("monitoring/podmonitor.yaml", "monitoring/reconciler.yaml", ""),
    ("csi/monitoring/podmonitor.yaml", "monitoring/controller.yaml", ""),
    ("csi/examples/storage-classes.yaml", "storage-classes.yaml", ""),
    ("csi/examples/snapshot-class.yaml", "snapshot-classes.yaml", ""),
)
_OBJECT = re.compile(r"(?ms)^# Source: lvmd/templates/(\S+)\n(.*?)(?=^---$|\Z)")
# The kustomizations set the registries and the tags.
_IMAGE = re.compile(r"(?m)^( +image: )\S+/([\w-]+):\S+$")


def generated() -> dict[str, str]:
    """The text of each file, by its path below DIRECTORY. Raises DevError."""
    plain, optional = (
        _OBJECT.findall(helm.run("template", "lvmd", helm.CHART, *OPTIONS,
                                 f"--set=snapshots.online={value},moves.enabled={value}"))
        for value in ("false", "true"))
    files = {}
    for name, template, line in _FILES:
        texts = [_IMAGE.sub(r"\1\2", text).strip()
                 for source, text in (optional if name.startswith(("online-", "moves/")) else plain)
                 if source == template and line in text]
        assert texts, f"the template {template} has no object for {name}"
        files[name] = (f"# `./dev manifests` generates this file from the chart's {template}.\n"
                       + "\n---\n".join(texts) + "\n")
    return files


def write() -> None:
    """Replaces the generated files. Raises DevError."""
    for name, text in generated().items():
        (DIRECTORY / name).write_text(text, encoding="utf-8")
    FINGERPRINT.write_text(fingerprint(), encoding="utf-8")


def fingerprint() -> str:
    """A hash of the generated files and of all that determines them."""
    digest = hashlib.sha256(repr(OPTIONS).encode())
    for path in (helm.CHART / "Chart.yaml", helm.CHART / "values.yaml",
                 *sorted(helm.CHART.glob("templates/*.tpl")),
                 *(helm.CHART / "templates" / template for _, template, _ in _FILES),
                 *(DIRECTORY / name for name, _, _ in _FILES)):
        digest.update(hashlib.sha256(path.read_bytes()).digest())
    return f"{digest.hexdigest()}\n"
