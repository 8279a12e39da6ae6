"""Pods with encrypted and limited claims, and mkfs options. The ids in brackets are rules of
docs/internals/csi.md, protocol.md (P-) and reconciler.md (R-)."""

import json

from tests.kubernetes.cluster.support.claim_case import MIB, ClaimCase
from tools.testbed.cluster import fixture, objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.installation import DRIVER
from tools.testbed.cluster.objects import DEVICE, PATH, WRITER

_KEY = "claim-secret-Xc5Gh2Rt8m"
_LVMD_YAML = fixture.lvmd_yaml() + """\
mkfs-option-classes:
  - {name: labeled, ext4: [-L, chosen]}
"""
_USE_SYSTEMD_DRIVER = """
sed -i s/cgroupfs/systemd/ /etc/kubernetes/kubelet.yaml
cp /etc/containerd/config.toml /root/containerd.toml
cat >>/etc/containerd/config.toml <<END
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = {SystemdCgroup = true}
END
"""
_USE_CGROUPFS_DRIVER = """
sed -i "/cgroupDriver/s/systemd/cgroupfs/" /etc/kubernetes/kubelet.yaml
cp /root/containerd.toml /etc/containerd/config.toml
"""


class Attributes(ClaimCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.fixture.node.write("/etc/topolvm/lvmd.yaml", _LVMD_YAML)
        cls.fixture.node.shell("systemctl restart lvmd.service")
        cls.fixture.wait_until_ready()

    def storage_class(self, parameters: dict[str, str], key: str = "", suffix: str = "") -> str:
        """With a `key`, the class is encrypted. The class and its Secret are named after the case."""
        name = self.name + suffix
        for each in objects.storage_class(name, {"device-class": "thin", **parameters}, key):
            self.create(each)
        return name

    def refused(self, claim: Claim, words: str) -> None:
        self.create(objects.pod(claim.name, "sleep infinity", {PATH: claim.name}))
        self.wait_for_event(claim.read()["metadata"]["uid"], "ProvisioningFailed", words)

    def device(self, claim: Claim) -> str:
        return f"/dev/{fixture.VOLUME_GROUP}/{claim.handle()}"

    def wait_for_limits(self, claim: Claim, limits: str) -> None:
        line = f"{self.device_of(self.device(claim)).number.strip()} {limits}"
        read = "cat /sys/fs/cgroup/kubepods*/io.max"
        self.eventually(line, lambda: line in self.fixture.node.run(read)[1],
                        lambda: self.fixture.node.run(read)[1] + self.shown(claim)())

    def test_an_encrypted_claim_is_expanded_and_copied(self) -> None:
        """[C-ATTR-1, C-ATTR-2, P-CRYPT-1, P-CRYPT-6, R-ATTR-1]"""
        encrypted = self.storage_class({}, _KEY)
        claim = self.make_claim(encrypted, "64Mi")
        numbers = f"{claim.pod_target(self.start_pod(WRITER))}/numbers"
        self.assertEqual(self.fixture.node.shell(f"blkid -p -s TYPE -o value {self.device(claim)}"),
                         "crypto_LUKS")
        claim.request("128Mi")
        self.eventually("the file system has grown",
                        lambda: int(self.in_pod(f"df -Pm {PATH} | tail -1").split()[1]) > 100,
                        self.shown(claim))
        self.assert_writes_on(numbers)
        self.create(objects.snapshot(self.name, claim.name))
        self.wait_for_snapshot(self.name)
        copy = self.make_claim(encrypted, "192Mi", "-copy", objects.of_snapshot(self.name))
        self.run_pod(objects.pod(copy.name, "sleep infinity", {PATH: copy.name}))
        self.assertEqual(self.in_pod(f"head -1 {PATH}/numbers", copy.name), "0")
        self.assertGreater(int(self.in_pod(f"df -Pm {PATH} | tail -1", copy.name).split()[1]), 160)
        self.refused(self.make_claim(self.storage_class({}, suffix="-plain"), "128Mi", "-plain",
                                     objects.of_snapshot(self.name)), "encrypted")

    def test_an_encrypted_block_claim(self) -> None:
        """[P-CRYPT-1, P-CRYPT-2, P-CRYPT-3]"""
        self.mode = "Block"
        claim = self.make_claim(self.storage_class({}, _KEY), "16Mi")
        self.start_pod("sleep infinity")
        self.in_pod(f"echo plaintext | dd of={DEVICE} conv=fsync")
        self.assertEqual(self.fixture.node.run(f"grep -ac plaintext {self.device(claim)}")[1], "0")
        size = f"blockdev --getsize64 {DEVICE}"
        self.assertEqual(int(self.in_pod(size)), 16 * MIB)
        claim.request("32Mi")
        self.eventually("the device has grown", lambda: int(self.in_pod(size)) == 32 * MIB,
                        self.shown(claim), 180)
        self.delete_pod()
        self.eventually("the key has left the kernel",
                        lambda: "crypt" not in self.fixture.node.shell("dmsetup ls"), self.shown(claim))
        self.set_key("wrong")
        self.create(objects.pod(self.name, "sleep infinity", {DEVICE: claim.name}, self.mode))
        self.wait_for_event(self.pod()["metadata"]["uid"], "FailedMapVolume", "does not open")
        self.set_key(_KEY)
        self.wait_for_pod(self.name)
        self.assertEqual(self.in_pod(f"head -c 9 {DEVICE}"), "plaintext")

    def set_key(self, key: str) -> None:
        self.fixture.plane.kubectl("patch", "secret", self.name,
                                 f"--patch={json.dumps({'stringData': {'passphrase': key}})}")

    def test_limits_change_under_a_running_pod(self) -> None:
        """[C-ATTR-3, P-IO-2, R-ATTR-2]"""
        self.create({"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttributesClass",
                     "metadata": {"name": self.name}, "driverName": DRIVER,
                     "parameters": {f"{DRIVER}/read-iops": "500"}})
        claim = self.make_claim(self.storage_class({"write-bytes-per-second": "2Mi"}), "64Mi")
        numbers = f"{claim.pod_target(self.start_pod(WRITER))}/numbers"
        self.wait_for_limits(claim, "rbps=max wbps=2097152 riops=max wiops=max")
        self.fixture.plane.kubectl("patch", "pvc", claim.name, "--patch",
                                 json.dumps({"spec": {"volumeAttributesClassName": self.name}}))
        self.eventually(
            "the claim has the class",
            lambda: claim.read()["status"].get("currentVolumeAttributesClassName") == self.name,
            self.shown(claim))
        self.wait_for_limits(claim, "rbps=max wbps=2097152 riops=500 wiops=max")
        self.assert_writes_on(numbers)

    def test_mkfs_options(self) -> None:
        """[P-MKFS-2]"""
        claim = self.make_claim(self.storage_class({"mkfs-option-class": "labeled"}), "64Mi")
        self.start_pod("sleep infinity")
        self.assertEqual(self.fixture.node.shell(f"blkid -p -s LABEL -o value {self.device(claim)}"),
                         "chosen")
        unknown = self.storage_class({"mkfs-option-class": "misspelled"}, suffix="-unknown")
        self.refused(self.make_claim(unknown, "64Mi", "-unknown"), "misspelled")

    def test_limits_return_after_a_reboot_into_the_systemd_cgroup_driver(self) -> None:
        """[P-CRYPT-2, P-IO-2]"""
        self.addCleanup(self.fixture.cut_power)
        self.addCleanup(self.fixture.node.shell, _USE_CGROUPFS_DRIVER)
        claim = self.make_claim(self.storage_class({"write-iops": "300"}, _KEY), "64Mi")
        boot = "/proc/sys/kernel/random/boot_id"
        pod = objects.pod(self.name, f"cat {boot} >>{PATH}/boots && sync && sleep infinity",
                          {PATH: claim.name})
        pod["spec"]["restartPolicy"] = "Always"
        target = claim.pod_target(self.run_pod(pod))
        node = self.fixture.node

        def wait_until_limited(boots: int, cgroup: str) -> None:
            self.eventually("the pod has written",
                            lambda: node.run(f"wc -l <{target}/boots")[1] == str(boots),
                            self.shown(claim))
            self.assertIn(f"0::/{cgroup}/", node.shell("cat /proc/$(pgrep -nx sleep)/cgroup"))
            number = node.shell(f"findmnt -no MAJ:MIN {target}").strip()
            read = f"cat /sys/fs/cgroup/{cgroup}/io.max"
            self.eventually("the mapping has the limit",
                            lambda: node.run(read)[1] == f"{number} rbps=max wbps=max riops=max wiops=300",
                            lambda: node.run(read)[1])

        wait_until_limited(1, "kubepods")
        node.shell(_USE_SYSTEMD_DRIVER)
        self.fixture.cut_power()
        wait_until_limited(2, "kubepods.slice")
        node.shell("systemctl daemon-reload")
        wait_until_limited(2, "kubepods.slice")
