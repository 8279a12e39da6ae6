"""A node with the CSI driver, on which a case does kubelet's work."""

import hashlib
from typing import Any

from tools.testbed.grpc_call import Answer, call
from tools.testbed.vm import Machine

from .transfer_node import CONFIG, GROUP, TransferNode

KUBELET = "/var/lib/kubelet"
_MODE = {"access_mode": {"mode": "SINGLE_NODE_WRITER"}}


class CsiNode(TransferNode):
    """`kubelet` is the root directory in the paths of its calls."""

    def __init__(self, machine: Machine, group: str = GROUP, config: str = CONFIG) -> None:
        super().__init__(machine, group, config + "csi: {}\n")
        self.kubelet = KUBELET
        self.await_serving()

    def await_serving(self) -> None:
        self.shell("while ((SECONDS < 90)); do lvmd health &>/dev/null && exit; sleep 0.2; done; "
                   "lvmd health")

    def restart(self, config: str = "") -> None:
        if config:
            self.write("/etc/topolvm/lvmd.yaml", config)
        self.shell("systemctl restart lvmd.service")
        self.await_serving()

    def csi(self, method: str, **request: Any) -> Answer:
        return call(self.machine, f"csi.v1.Node/{method}", request,
                    socket=f"{self.kubelet}/plugins/topolvm.io/csi.sock")

    def staging(self, name: str) -> str:
        digest = hashlib.sha256(name.encode()).hexdigest()
        return f"{self.kubelet}/plugins/kubernetes.io/csi/topolvm.io/{digest}/globalmount"

    def target(self, name: str) -> str:
        return f"{self.kubelet}/pods/1234-5678/volumes/kubernetes.io~csi/{name}/mount"

    def stage(self, name: str, fs_type: str = "ext4", *flags: str) -> Answer:
        self.shell(f"mkdir -p {self.staging(name)}")
        return self.csi("NodeStageVolume", volume_id=name, staging_target_path=self.staging(name),
                        volume_capability={**_MODE, "mount": {"fs_type": fs_type, "mount_flags": flags}})

    def publish(self, name: str, *flags: str) -> Answer:
        self.shell(f"mkdir -p $(dirname {self.target(name)})")
        return self.csi("NodePublishVolume", volume_id=name, staging_target_path=self.staging(name),
                        target_path=self.target(name),
                        volume_capability={**_MODE, "mount": {"mount_flags": flags}})

    def unpublish(self, name: str) -> Answer:
        return self.csi("NodeUnpublishVolume", volume_id=name, target_path=self.target(name))

    def unstage(self, name: str) -> Answer:
        return self.csi("NodeUnstageVolume", volume_id=name, staging_target_path=self.staging(name))


def ok(answer: Any) -> Any:
    """The answer, which must be OK."""
    assert answer.ok, str(answer)
    return answer
