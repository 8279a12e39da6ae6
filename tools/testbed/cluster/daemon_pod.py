"""A pod of the DaemonSet in the API only. It runs nothing."""

import json
from typing import Any

from tools.testbed.kube import ControlPlane
from tools.testbed.paths import ROOT

NAMESPACE = "lvmd-system"
ACCOUNT = "lvmd-reconciler"
# Nothing renews the tokens of programs that run outside a pod, and the default is one hour.
TOKEN_DURATION = "--duration=24h"
PACKAGING = ROOT / "packaging/kubernetes"


class DaemonPod:
    """The pod on one node. Creates both in the API if they do not exist: the control plane of the
    tests has no controllers and no kubelets, which would create them."""

    def __init__(self, plane: ControlPlane, node: str) -> None:
        self._plane = plane
        self.node = node
        self.name = f"{ACCOUNT}-{node}"
        self._make({"apiVersion": "v1", "kind": "Node", "metadata": {"name": node}})
        owner = json.loads(plane.kubectl("get", "daemonset", "lvmd-reconciler", "--output=json",
                                         f"--namespace={NAMESPACE}"))
        template = owner["spec"]["template"]
        self.spec: dict[str, Any] = {**template["spec"], "nodeName": node}
        self._make({"apiVersion": "v1", "kind": "Pod", "spec": self.spec, "metadata": {
            "name": self.name, "namespace": NAMESPACE, "labels": template["metadata"]["labels"],
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "DaemonSet", "controller": True,
                                 "name": owner["metadata"]["name"],
                                 "uid": owner["metadata"]["uid"]}]}})

    def token(self) -> str:
        """The token that a kubelet would put into the pod: it is bound to the pod, and so to its
        node."""
        return self._plane.kubectl(
            "create", "token", ACCOUNT, f"--namespace={NAMESPACE}", "--bound-object-kind=Pod",
            f"--bound-object-name={self.name}", TOKEN_DURATION).strip()

    def _make(self, manifest: dict[str, Any]) -> None:
        self._plane.kubectl("apply", "--filename=-", input=json.dumps(manifest))
