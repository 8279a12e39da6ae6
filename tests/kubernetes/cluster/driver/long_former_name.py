"""The driver in its pods, under TopoLVM's former name. The ids in brackets are rules of
docs/internals/csi.md."""

from tests.kubernetes.cluster.support.pod_case import PodCase
from tools.testbed.cluster.fixture import VOLUME_GROUP, lvmd_yaml
from tools.testbed.cluster.installation import DRIVER
from tools.testbed.kube import NODE

_FORMER = "topolvm.cybozu.com"
_FORMER_OVERLAY = "packaging/kubernetes/csi-cybozu"


class FormerName(PodCase):
    """The overlay csi-cybozu."""

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        node, plane = cls.fixture.node, cls.fixture.plane
        node.write("/etc/topolvm/lvmd.yaml",
                   lvmd_yaml().replace("csi: {", f"csi: {{driver-name: {_FORMER}, "))
        node.shell("systemctl restart lvmd.service")
        plane.kubectl("delete", "csidriver", DRIVER)
        rendered = plane.kubectl("kustomize", cls.fixture.repository / _FORMER_OVERLAY)
        plane.kubectl("apply", "--filename=-", input=rendered)
        cls.fixture.wait_until_rolled_out()

    def test_a_claim_is_bound_and_deleted(self) -> None:
        """[C-POD-5]"""
        node = f"/apis/storage.k8s.io/v1/csinodes/{NODE}"
        self.eventually("kubelet has registered the driver", lambda: [_FORMER] == [
            driver["name"] for driver in (self.fixture.plane.read(node) or {})["spec"]["drivers"] or []],
            lambda: self.fixture.plane.read(node))
        classes = self.fixture.repository / "packaging/kubernetes/csi/examples/storage-classes.yaml"
        text = classes.read_text(encoding="utf-8").replace(DRIVER, _FORMER)
        self.fixture.plane.kubectl("apply", "--filename=-",
                                 input=text.replace("name: lvmd-", "name: former-"))
        claim = self.make_claim("former-thin")
        self.start_pod("sleep infinity")
        volume = f"/apis/{_FORMER}/v1/logicalvolumes/{claim.volume_name}"
        handle = (self.fixture.plane.read(volume) or {})["status"]["volumeID"]
        self.assertEqual(claim.volume()["spec"]["csi"]["driver"], _FORMER)
        claim.request("320Mi")
        self.eventually("the volume has grown",
                        lambda: (self.fixture.plane.read(volume) or {})["status"]["currentSize"]
                        == "320Mi", lambda: self.fixture.plane.read(volume))
        self.delete_pod()
        claim.delete()
        self.wait_until_removed(claim)
        self.assertIsNone(self.fixture.plane.read(volume))
        self.assertNotIn(handle, self.fixture.node.shell(
            f"lvs --noheadings --options=lv_name {VOLUME_GROUP}"))
