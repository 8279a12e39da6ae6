"""A claim grows while its pod writes. The ids in brackets are rules of docs/internals/csi.md,
docs/internals/protocol.md (P-) and docs/internals/reconciler.md (R-), and goals of
docs/internals/goals.md (E-)."""

import json

import pytest

from tests.kubernetes.cluster.support.claim_case import MIB, ClaimCase
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.installation import THICK, THIN
from tools.testbed.cluster.objects import PATH, WRITER

_LARGER = "512Mi"
_TOO_LARGE = "100Gi"


class Growth(ClaimCase):
    def test_a_claim_grows_while_its_pod_writes(self) -> None:
        """[E-EDGE-8, E-EDGE-13..14, C-GROW-1, C-GROW-4, P-CSI-24, P-CSI-43, R-CSI-3, R-GROW-1,
        R-GROW-5]"""
        claim = self.make_claim(THIN)
        numbers = f"{claim.pod_target(self.start_pod(WRITER))}/numbers"
        self.assert_passes(claim, "Creating", "Created", "VolumeReady", "Published")
        self.assertAlmostEqual(self.file_system_bytes(), 240 * MIB, delta=16 * MIB)
        expansions = self.fixture.calls("GrowFileSystem")
        claim.request(_LARGER)
        self.assert_passes(claim, "Resizing", "Resized")
        # The state Resized follows the expansion of the file system, and only then kubelet can act.
        self.assertAlmostEqual(self.file_system_bytes(), 490 * MIB, delta=22 * MIB)
        self.assertEqual(self.fixture.calls("GrowFileSystem"), expansions + 1)
        self.assert_grown(claim)
        self.assert_writes_on(numbers)
        self.delete_pod()
        self.assert_passes(claim, "VolumeReady", "Created")

    @pytest.mark.long
    def test_a_claim_grows_before_its_first_pod(self) -> None:
        """[E-EDGE-6, E-EDGE-13..14, C-GROW-1, C-GROW-4, R-CSI-3, R-CSI-6]"""
        claim = self.make_claim_at_once()
        claim.request(_LARGER)
        self.assert_passes(claim, "Resizing", "Resized")
        self.start_pod("sleep infinity")
        self.assert_passes(claim, "Published")
        self.assert_grown(claim)

    @pytest.mark.long
    def test_a_growth_without_space_fails_until_less_is_requested(self) -> None:
        """[E-EDGE-15, C-GROW-3, P-RESIZE-3, R-CSI-3, R-CSI-4, R-CSI-6]"""
        claim = self.make_claim(THICK)
        numbers = f"{claim.pod_target(self.start_pod(WRITER))}/numbers"
        self.assert_passes(claim, "Creating", "Created", "VolumeReady", "Published")
        claim.request(_TOO_LARGE)
        self.wait_for_event(claim.handle(), "VolumeExpansionFailed", "ControllerExpandVolume")
        self.wait_for_event(claim.uid, "VolumeResizeFailed", "OutOfRange")

        claim.request(_LARGER)
        self.assert_grown(claim)
        # Each call of the resizer is another attempt, which csi-controller withdraws.
        states = self.fixture.states.of(claim.volume_name)
        self.assertEqual(states[4:6] + states[-2:], ["Resizing", "Failed", "Resizing", "Resized"])
        self.assert_writes_on(numbers)
        # The resizer repeats the first call at once.
        self.assertEqual([event["message"] for event in self.events(claim.uid)
                          if "DeadlineExceeded" in event["message"]], [])

    def assert_grown(self, claim: Claim) -> None:
        """Waits until the claim and its file system have grown to _LARGER."""
        self.eventually("kubelet is to grow the file system",
                        lambda: claim.volume()["spec"]["capacity"]["storage"] == _LARGER,
                        self.shown(claim))
        # Without a change of the pod, kubelet looks at its volumes once a minute.
        self.fixture.plane.kubectl("annotate", "pod", self.name, "case=look")
        self.eventually("the claim has grown",
                        lambda: claim.read()["status"]["capacity"]["storage"] == _LARGER,
                        lambda: json.dumps(claim.read()["status"], indent=2))
        self.assertEqual(claim.logical_volume()["status"]["currentSize"], _LARGER)
        self.assertAlmostEqual(self.file_system_bytes(), 490 * MIB, delta=22 * MIB)

    def file_system_bytes(self) -> int:
        """The size of the pod's file system."""
        return 1024 * int(self.in_pod(f"df -kP {PATH} | tail -n 1").split()[1])
