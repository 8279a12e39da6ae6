"""A claim with its PersistentVolume and its LogicalVolume."""

import hashlib
import json
from typing import Any

from tools.testbed.kube import ControlPlane

from .installation import DRIVER
from .logical_volume import LogicalVolume

_KUBELET = "/var/lib/kubelet"


class Claim:
    """A claim in the namespace `default` that exists. Raises KubeError."""

    def __init__(self, plane: ControlPlane, name: str) -> None:
        self._plane = plane
        self.name = name
        self.uid = self.read()["metadata"]["uid"]
        self.volume_name = f"pvc-{self.uid}"
        """The name of its PersistentVolume, and of its LogicalVolume until it moves."""
        self.object = LogicalVolume(plane, self.volume_name)
        self.follow_move()

    def follow_move(self) -> None:
        """Call it after a move, which gives the claim another LogicalVolume."""
        if name := self.read()["metadata"].get("annotations", {}).get("lvmd.io/logical-volume"):
            self.object = LogicalVolume(self._plane, name)

    def __str__(self) -> str:
        return f"claim {self.name} ({self.volume_name})"

    def read(self) -> dict[str, Any]:
        return self._plane.read(
            f"/api/v1/namespaces/default/persistentvolumeclaims/{self.name}") or {}

    def volume(self) -> dict[str, Any]:
        """Its PersistentVolume; empty if there is none."""
        return self._plane.read(f"/api/v1/persistentvolumes/{self.volume_name}") or {}

    def logical_volume(self) -> dict[str, Any]:
        """Its LogicalVolume; empty if there is none."""
        return self._plane.read(f"/apis/{DRIVER}/v1/logicalvolumes/{self.object.name}") or {}

    def handle(self) -> str:
        """The name of its LV; empty before there is one."""
        return str(self.logical_volume().get("status", {}).get("volumeID", ""))

    def condition(self, kind: str) -> dict[str, str]:
        """The condition of its LogicalVolume with this type; empty if there is none."""
        conditions = self.logical_volume().get("status", {}).get("conditions", [])
        return next((each for each in conditions if each["type"] == kind), {})

    def request(self, size: str) -> None:
        """Requests another size."""
        change = {"spec": {"resources": {"requests": {"storage": size}}}}
        self._plane.kubectl("patch", "persistentvolumeclaim", self.name, "--type=merge",
                            f"--patch={json.dumps(change)}")

    def delete(self) -> None:
        """Returns when the claim is gone, perhaps before its volume."""
        self._plane.kubectl("delete", "persistentvolumeclaim", self.name, "--timeout=300s")

    @staticmethod
    def staging_directory(handle: str) -> str:
        """kubelet's directory for the staging of the volume with this handle."""
        digest = hashlib.sha256(handle.encode()).hexdigest()
        return f"{_KUBELET}/plugins/kubernetes.io/csi/{DRIVER}/{digest}"

    def device_target(self, pod_uid: str) -> str:
        """Where a raw block volume is published for the pod."""
        return (f"{_KUBELET}/plugins/kubernetes.io/csi/volumeDevices/publish/{self.volume_name}/"
                f"{pod_uid}")

    def pod_target(self, pod_uid: str) -> str:
        return f"{_KUBELET}/pods/{pod_uid}/volumes/kubernetes.io~csi/{self.volume_name}/mount"
