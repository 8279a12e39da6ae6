"""Manifests of claims, snapshots and pods."""

from collections.abc import Mapping
from typing import Any

from tools.testbed.kube import NODE
from tools.testbed.vm.cluster import IMAGE

from .installation import DRIVER, SNAPSHOTS

PATH = "/data"
"""Where a pod has the file system of its volume."""
DEVICE = "/dev/volume"
"""Where a pod has the device of its volume."""
WRITER = f"""
i=0
while echo $i >>{PATH}/numbers && sync -d {PATH}/numbers; do i=$((i + 1)); sleep 0.2; done
exit 1
"""
"""A script that appends consecutive numbers to a file. It fails when a write fails."""
BLOCK_WRITER = f"""
i=0
while echo $i | dd of={DEVICE} bs=512 seek=$i conv=sync,notrunc,fsync 2>/dev/null
do i=$((i + 1)); sleep 0.2; done
exit 1
"""
"""Like WRITER, for a device. Each number gets one sector, padded with zeros."""

_TOPOLOGY_KEY = f"topology.{DRIVER}/node"


def static_volume(name: str, handle: str, mode: str) -> list[dict[str, Any]]:
    """A PersistentVolume for an LV that exists, and the claim that is bound to it. `mode` is
    Filesystem or Block."""
    both = {"storageClassName": "", "accessModes": ["ReadWriteOnce"], "volumeMode": mode}
    source = {"driver": DRIVER, "volumeHandle": handle}
    if mode == "Filesystem":
        source["fsType"] = "ext4"
    # kubelet puts this label on its node when the driver has registered.
    on_node = {"matchExpressions": [{"key": _TOPOLOGY_KEY, "operator": "In", "values": [NODE]}]}
    return [
        {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
            **both,
            "capacity": {"storage": "1Gi"},
            "persistentVolumeReclaimPolicy": "Retain",
            "claimRef": {"namespace": "default", "name": name},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}},
            "csi": source}},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": {
            **both, "volumeName": name, "resources": {"requests": {"storage": "1Gi"}}}},
    ]


def claim(name: str, storage_class: str, size: str, mode: str = "Filesystem",
          source: Mapping[str, str] | None = None) -> dict[str, Any]:
    """A claim for a new volume. `source` is the snapshot or claim that provides its initial
    content."""
    spec: dict[str, Any] = {
        "storageClassName": storage_class, "accessModes": ["ReadWriteOnce"], "volumeMode": mode,
        "resources": {"requests": {"storage": size}}}
    if source is not None:
        spec["dataSource"] = dict(source)
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": spec}


def storage_class(name: str, parameters: Mapping[str, str], key: str = "") -> list[dict[str, Any]]:
    """A StorageClass with these parameters, which have no prefix. With a `key`, the class is
    encrypted, and a Secret of the same name precedes it."""
    given = {f"{DRIVER}/{parameter}": value for parameter, value in parameters.items()}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name},
              "stringData": {"passphrase": key}}
    if key:
        given |= {f"{DRIVER}/encrypted": "true",
                  "csi.storage.k8s.io/node-stage-secret-name": name,
                  "csi.storage.k8s.io/node-stage-secret-namespace": "default"}
    made = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name},
            "provisioner": DRIVER, "parameters": given, "allowVolumeExpansion": True,
            "volumeBindingMode": "WaitForFirstConsumer"}
    return [secret, made] if key else [made]


def of_snapshot(name: str) -> dict[str, str]:
    return {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": name}


def of_claim(name: str) -> dict[str, str]:
    return {"kind": "PersistentVolumeClaim", "name": name}


def snapshot(name: str, claim_name: str, snapshot_class: str = SNAPSHOTS) -> dict[str, Any]:
    return {"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot",
            "metadata": {"name": name}, "spec": {
                "volumeSnapshotClassName": snapshot_class,
                "source": {"persistentVolumeClaimName": claim_name}}}


def pod(name: str, script: str, claims: Mapping[str, str],
        mode: str = "Filesystem") -> dict[str, Any]:
    """A pod that runs `script` once. `claims` maps each path in the pod to a claim. `mode` is the
    volume mode of all claims."""
    names = {path: f"volume-{number}" for number, path in enumerate(claims)}
    places = ({"volumeMounts": [{"name": names[path], "mountPath": path} for path in claims]}
              if mode == "Filesystem" else
              {"volumeDevices": [{"name": names[path], "devicePath": path} for path in claims]})
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "automountServiceAccountToken": False,
        "dnsPolicy": "Default",
        "enableServiceLinks": False,
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "containers": [{"name": "case", "image": IMAGE, "imagePullPolicy": "Never",
                        "command": ["/bin/sh", "-c", script], **places}],
        "volumes": [{"name": names[path], "persistentVolumeClaim": {"claimName": claim_name}}
                    for path, claim_name in claims.items()]}}


def stateful_set(name: str, script: str, template: Mapping[str, Any],
                 replicas: int) -> dict[str, Any]:
    """A StatefulSet whose pods run `script`, and restart when it exits. `template` is the claim
    that each pod mounts at PATH. A claim's name is the template's name followed by the pod's
    name."""
    claim_name = template["metadata"]["name"]
    spec = pod(name, script, {PATH: claim_name})["spec"]
    spec.pop("volumes")
    spec["containers"][0]["volumeMounts"][0]["name"] = claim_name
    spec["restartPolicy"] = "Always"
    labels = {"case": name}
    return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name},
            "spec": {"replicas": replicas, "serviceName": name,
                     "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": spec},
                     "volumeClaimTemplates": [
                         {"metadata": template["metadata"], "spec": template["spec"]}]}}
