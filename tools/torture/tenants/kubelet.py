"""Does kubelet's work for one volume."""

from __future__ import annotations

import hashlib
import os
from typing import Any

from .client import Client, Message
from .combination import Profile, device_class
from .journal import Violation

_ROOT = "/var/lib/kubelet"
_CSI = f"{_ROOT}/plugins/kubernetes.io/csi"


class Volume:
    def __init__(self, client: Client, profile: Profile, name: str, thin: bool) -> None:
        self._client, self._profile = client, profile
        self.name, self.thin = name, thin
        self.staged = client.clock.now()
        """When the last staging began."""
        self._capability: Message = {"access_mode": {"mode": "SINGLE_NODE_WRITER"}}
        if profile.format == "block":
            self._capability["block"] = {}
            self._staging = f"{_CSI}/volumeDevices/staging/{name}"
            self.path = f"{_CSI}/volumeDevices/publish/{name}/pod"
        else:
            self._capability["mount"] = {"fs_type": profile.format}
            digest = hashlib.sha256(name.encode()).hexdigest()
            self._staging = f"{_CSI}/topolvm.io/{digest}/globalmount"
            self.path = f"{_ROOT}/pods/pod/volumes/kubernetes.io~csi/{name}/mount"

    @property
    def lacked_space(self) -> bool:
        """True if writes may have failed since the volume was staged."""
        return self.thin and self._client.pool.exhausted >= self.staged

    def stage(self) -> None:
        """Stages the volume, and publishes it at `path`."""
        self.staged = self._client.clock.now()
        os.makedirs(self._staging, exist_ok=True)
        os.makedirs(os.path.dirname(self.path), exist_ok=True)
        secrets = {"passphrase": f"key of {self._profile.name}"} if self._profile.encrypted else {}
        self._change("NodeStageVolume", secrets=secrets)
        self._change("NodePublishVolume", target_path=self.path)

    def unstage(self) -> None:
        # stat(2) fails for an xfs that the kernel has shut down.
        parent, name = os.path.split(self._staging)
        if os.path.isdir(parent) and name in os.listdir(parent):
            self._node("NodeUnpublishVolume", target_path=self.path)
            self._node("NodeUnstageVolume", staging_target_path=self._staging)
            os.rmdir(self._staging)

    def remove(self) -> None:
        self.unstage()
        self._client.remove(self.name, self.thin)

    def limit(self) -> None:
        problem = self._client.call("lvmd.v1.VolumeService.SetIoLimits", name=self.name,
                                    device_class=device_class(self.thin),
                                    io_limits=self._profile.limits)["problem"]
        if problem:
            raise Violation("wrong", f"the limits of {self.name} are not in force: {problem}")

    def expand(self, size: int) -> None:
        before = self._capacity()
        self._client.call("proto.LVService.ResizeLV", name=self.name, size_bytes=size,
                          device_class=device_class(self.thin),
                          needs_space_since=self._client.clock.now() if self.thin else None)
        self._change("NodeExpandVolume", volume_path=self.path,
                     capacity_range={"required_bytes": size})
        if self._capacity() <= before:
            raise Violation("wrong", f"{self.name} still has {before} bytes after its expansion")

    def reported_normal(self) -> bool:
        answer = self._client.send("csi.v1.Node.NodeGetVolumeStats",
                                   {"volume_id": self.name, "volume_path": self.path})
        return answer["code"] == "OK" and not answer["response"]["volume_condition"]["abnormal"]

    def _capacity(self) -> int:
        if self._profile.format == "block":
            with open(self.path, "rb", buffering=0) as device:
                return device.seek(0, os.SEEK_END)
        usage = os.statvfs(self.path)
        return usage.f_blocks * usage.f_frsize

    def _change(self, method: str, **request: Any) -> None:
        self._node(method, staging_target_path=self._staging, volume_capability=self._capability,
                   needs_space_since=self.staged if self.thin else None, **request)

    def _node(self, method: str, **request: Any) -> None:
        self._client.call(f"csi.v1.Node.{method}", volume_id=self.name, **request)
