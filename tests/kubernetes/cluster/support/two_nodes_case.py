"""The base class of the cases about a cluster of two nodes."""

import os
import signal

from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.installation import DRIVER
from tools.testbed.cluster.objects import PATH

from . import two_nodes_fixture
from .claim_case import ClaimCase

_FILES = 4
WRITE = f"""
cd {PATH}
for i in $(seq {_FILES}); do dd if=/dev/urandom of=$i bs=1M count=4 2>/dev/null; done
sha256sum [0-9] >sums && sync && touch /tmp/ready && sleep infinity
"""
"""Writes files with random content, and waits. Until /tmp/ready exists, it writes."""
CHECK = f"cd {PATH} && sha256sum -c sums && sleep infinity"
"""The container ends with an error if one of the files that WRITE has written is not complete."""


class TwoNodesCase(ClaimCase):
    fixture: two_nodes_fixture.TwoNodesFixture

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = two_nodes_fixture.shared()

    def setUp(self) -> None:
        super().setUp()
        self.first, self.second = self.fixture.nodes

    def cordon(self, node: ClusterNode) -> None:
        """Until `uncordon`, no pod starts on the node."""
        self.addCleanup(self.uncordon, node)
        self.fixture.plane.kubectl("cordon", node.name)

    def uncordon(self, node: ClusterNode) -> None:
        self.fixture.plane.kubectl("uncordon", node.name)

    def pause_store(self) -> None:
        """Until `resume_store`, the store accepts connections and answers nothing."""
        self.addCleanup(self.resume_store)
        os.kill(self.fixture.store.pid, signal.SIGSTOP)

    def resume_store(self) -> None:
        os.kill(self.fixture.store.pid, signal.SIGCONT)

    def start(self, claim: Claim, script: str = "sleep infinity") -> str:
        """A pod for the claim, with its name, on any node. Returns its UID at once."""
        self.create(objects.pod(claim.name, script, {PATH: claim.name}))
        return self.pod(claim.name)["metadata"]["uid"]

    def write(self, pod: str) -> str:
        """Waits until the pod with WRITE has written. Returns the sums of its files."""
        self.eventually(f"the pod {pod} has written",
                        lambda: self.in_pod("ls /tmp", pod) == "ready",
                        lambda: self.in_pod(f"ls -la {PATH}", pod))
        return self.in_pod(f"cat {PATH}/sums", pod)

    def assert_has(self, pod: str, sums: str) -> None:
        """The pod with CHECK has found complete files, which have these sums."""
        self.eventually(
            f"the pod {pod} has checked its files",
            lambda: self.fixture.plane.kubectl("logs", pod).count(": OK") == _FILES,
            lambda: self.fixture.plane.kubectl("logs", pod))
        self.assertEqual(self.in_pod(f"cat {PATH}/sums", pod), sums)

    def assert_is_on(self, claim: Claim, node: ClusterNode) -> None:
        """The pod with the claim's name, its objects and its LV."""
        self.assertEqual(self.pod(claim.name)["spec"]["nodeName"], node.name)
        self.assert_volume_is_on(claim, node)

    def assert_volume_is_on(self, claim: Claim, node: ClusterNode) -> None:
        self.assertEqual(claim.logical_volume()["spec"]["nodeName"], node.name)
        [term] = claim.volume()["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
        self.assertEqual(term["matchExpressions"], [
            {"key": f"topology.{DRIVER}/node", "operator": "In", "values": [node.name]}])
        for one in self.fixture.nodes:
            if one.is_on:
                self.assertEqual(claim.handle() in self.volumes(one), one is node)

    def volumes(self, node: ClusterNode) -> list[str]:
        """The names of all LVs of the node."""
        return node.node.shell(f"lvs --noheadings --options=lv_name {VOLUME_GROUP}").split()
