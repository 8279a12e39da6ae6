"""A volume for which a case makes kubelet's calls."""

import json
import shlex
import uuid
from typing import Any

from tools.testbed.grpc_call import Answer, call

from .attributes_node import KEY, AttributesHost
from .csi_node import KUBELET

_SOCKET = f"{KUBELET}/plugins/topolvm.io/csi.sock"
_CSI = f"{KUBELET}/plugins/kubernetes.io/csi"


class Claim:
    """`fs_type` is "block" for a raw block volume. `data` is what the pod reads and writes, and
    `device` is the device-mapper name of the device with that data."""

    def __init__(self, host: AttributesHost, encrypted: bool, fs_type: str) -> None:
        self.host, self.encrypted, self.block = host, encrypted, fs_type == "block"
        self.name = name = str(uuid.uuid4())
        self.device = f"vg-{name.replace('-', '--')}{'-lvmdcrypt' * encrypted}"
        if self.block:
            self.staging = f"{_CSI}/volumeDevices/staging/{name}"
            self.data = self.target = f"{_CSI}/volumeDevices/publish/{name}/1234"
        else:
            self.staging = f"{_CSI}/topolvm.io/{name.replace('-', '') * 2}/globalmount"
            self.target = f"{KUBELET}/pods/1234/volumes/kubernetes.io~csi/{name}/mount"
            self.data = f"{self.target}/file"
        self._capability = {"access_mode": {"mode": "SINGLE_NODE_SINGLE_WRITER"},
                            **({"block": {}} if self.block else {"mount": {"fs_type": fs_type}})}
        host.shell(f"mkdir -p {self.staging} $(dirname {self.target})")

    def create(self, options: str = "32Mi --class thin") -> Claim:
        self.host.ctl(f"create {self.name} {options} {'--encrypted' * self.encrypted}")
        return self

    def _call(self, method: str, **request: Any) -> Answer:
        return call(self.host.machine, f"csi.v1.Node/{method}", {"volume_id": self.name, **request},
                    socket=_SOCKET)

    def stage(self) -> Answer:
        return self._call("NodeStageVolume", staging_target_path=self.staging,
                          volume_capability=self._capability,
                          secrets={"passphrase": KEY} if self.encrypted else {})

    def publish(self, readonly: bool = False, target: str = "") -> Answer:
        return self._call("NodePublishVolume", staging_target_path=self.staging, readonly=readonly,
                          target_path=target or self.target, volume_capability=self._capability)

    def unpublish(self) -> Answer:
        return self._call("NodeUnpublishVolume", target_path=self.target)

    def unstage(self) -> Answer:
        return self._call("NodeUnstageVolume", staging_target_path=self.staging)

    def unstage_command(self) -> str:
        request = json.dumps({"volume_id": self.name, "staging_target_path": self.staging})
        return (f"grpcurl -plaintext -connect-timeout 240 -d {shlex.quote(request)} unix://{_SOCKET} "
                "csi.v1.Node/NodeUnstageVolume")

    def resize(self, size: int) -> Answer:
        """Expands only the LV, as the reconciler does."""
        return call(self.host.machine, "proto.LVService/ResizeLV",
                    {"name": self.name, "device_class": "thin", "size_bytes": size})

    def expand(self, size: int) -> Answer:
        return self._call("NodeExpandVolume", volume_path=self.target,
                          capacity_range={"required_bytes": size}, volume_capability=self._capability)

    def stats(self) -> Answer:
        return self._call("NodeGetVolumeStats", volume_path=self.target)

    def problems(self, published: bool = True) -> list[str]:
        answer = self._call("NodeGetVolumeHealth", volume_publish_path=self.target * published)
        assert answer.ok, answer
        return [entry["reason"] for entry in answer.response["volume_health"]["health_statuses"]]

    def limits(self, cgroup: str = "limited.slice") -> str:
        """The line of io.max for the device that the pod uses."""
        return self.host.run(f'grep "^$(dmsetup info -c --noheadings -o major,minor {self.device}) " '
                             f"/sys/fs/cgroup/{cgroup}/io.max")[1]
