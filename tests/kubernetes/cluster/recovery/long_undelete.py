"""The claims of a deleted namespace return, as docs/guides/undelete.md describes."""

import json

from tests.kubernetes.cluster.support.recovery_case import RecoveryCase
from tests.support import documents
from tools.testbed.cluster import objects
from tools.testbed.cluster.installation import THICK, THIN
from tools.testbed.cluster.objects import DEVICE

_NAMESPACE = "shop"
_FILES = f"/plain/file /secret/file {DEVICE}"
_CHECKSUMS = f"for file in {_FILES}; do head -c 1048576 $file | sha256sum; done"


class Undelete(RecoveryCase):
    def in_namespace(self, *words: str, manifest: object = None) -> str:
        return self.kubectl(f"--namespace={_NAMESPACE}", *words, input=json.dumps(manifest))

    def create_all(self, *manifests: object) -> None:
        self.kubectl("create", "namespace", _NAMESPACE)
        for manifest in manifests:
            self.in_namespace("create", "--filename=-", manifest=manifest)

    def in_shop(self, script: str) -> str:
        self.in_namespace("wait", "pod/app", "--for=condition=Ready", "--timeout=400s")
        return self.in_namespace("exec", "app", "--", "/bin/sh", "-ec", script)

    def test_a_namespace_is_deleted_and_the_node_reboots(self) -> None:
        """[P-KEEP-1, P-KEEP-2, P-KEEP-6]"""
        self.fixture.node.shell(
            "sed -i 's/default: true,/& keep-removed: 24h,/; s/^    type: thin/&\\n    keep-removed: 24h/' "
            "/etc/topolvm/lvmd.yaml && systemctl reload lvmd")
        secret, encrypted = objects.storage_class("encrypted", {"device-class": "thin"}, key="of the case")
        encrypted["parameters"]["csi.storage.k8s.io/node-stage-secret-namespace"] = _NAMESPACE
        self.create(encrypted)
        pod = objects.pod("app", "sleep infinity", {"/plain": "plain", "/secret": "secret"})
        pod["spec"]["volumes"].append({"name": "raw", "persistentVolumeClaim": {"claimName": "raw"}})
        pod["spec"]["containers"][0]["volumeDevices"] = [{"name": "raw", "devicePath": DEVICE}]
        self.create_all(secret, objects.claim("plain", THICK, "64Mi"), objects.claim("secret", "encrypted", "64Mi"),
                        objects.claim("raw", THIN, "64Mi", "Block"))
        self.eventually("the pod is admitted", lambda: bool(self.in_namespace("get", "serviceaccounts", "--output=name")), str)
        self.in_namespace("create", "--filename=-", manifest=pod)
        checksums = self.in_shop(
            f"for file in {_FILES}; do dd if=/dev/urandom of=$file bs=4096 count=256 conv=fsync; done; {_CHECKSUMS}")
        assert len(set(checksums.split("\n"))) >= 3

        self.kubectl("delete", "namespace", _NAMESPACE, "--timeout=400s")
        self.eventually("the PVs are gone", lambda: not self.get("pv")["items"], lambda: self.get("pv"))
        self.fixture.cut_power()
        shell = self.fixture.node.shell
        self.assertEqual(shell("lvmctl list -o name"), "")
        self.assertEqual(shell(documents.block("undelete-list").replace("sudo ", "")).count("lvmd-reconciler"), 3)

        self.create_all(secret)
        self.follow_on_node("undelete-claims", CLAIMS="shop/plain shop/secret shop/raw")
        self.follow("undelete-create")
        self.in_namespace("create", "--filename=-", manifest=pod)
        self.assertEqual(self.in_shop(_CHECKSUMS), checksums)
        self.assertEqual([each["spec"]["persistentVolumeReclaimPolicy"] for each in self.get("pv")["items"]],
                         ["Retain"] * 3)
        for each in self.get("pv")["items"]:
            self.follow("recover-policy", PV=each["metadata"]["name"])
        self.kubectl("delete", "namespace", _NAMESPACE, "--timeout=400s")
        self.eventually("the PVs are gone", lambda: not self.get("pv")["items"], lambda: self.get("pv"))
        shell("lvmctl release --all --yes")
        self.wait_for_volumes({})
