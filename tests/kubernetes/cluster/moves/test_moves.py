"""A VolumeMove between the classes of one node. The ids in brackets are rules of
docs/internals/csi.md and docs/internals/reconciler.md (R-)."""

from tests.kubernetes.cluster.support.recovery_case import RecoveryCase
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.installation import AT_ONCE
from tools.testbed.cluster.moves import Move, MovesReplica, wait_for_feature
from tools.testbed.kube import NODE


class Moves(RecoveryCase):
    flags = ("--move-address=127.0.0.1:8083",)

    def test_a_claim_moves_to_another_class(self) -> None:
        """Through all phases, and through TLS. [C-CLI-17, C-MOVE-1, C-MOVE-2, C-MOVE-3, C-MOVE-5,
        R-CLI-16, R-MOVE-1, R-MOVE-2, R-MOVE-3, R-MOVE-6, R-MOVE-7]"""
        plane = self.fixture.plane
        self.addCleanup(MovesReplica(plane, self.fixture.controller.token).stop)
        claim = self.written_claim(storage_class=AT_ONCE)
        old = claim.handle()
        checksum = self.checksum(old)
        wait_for_feature(plane, NODE)
        # Otherwise the seal would wait in case a pod comes.
        self.kubectl("cordon", NODE)
        self.addCleanup(self.kubectl, "uncordon", NODE)
        move = Move(plane, self.name).create([claim.name], NODE, deviceClass="thin")
        self.addCleanup(move.delete)
        move.wait("Done")
        # The controller misses the phase Sealed if the last round is short.
        self.assertEqual([phase for phase in move.phases() if phase != "Sealed"][:3],
                         ["Copying", "Synced", "Switching"])
        claim.follow_move()
        new = claim.volume()["spec"]["csi"]["volumeHandle"]
        self.assertEqual((claim.read()["status"]["phase"], claim.handle()), ("Bound", new))
        self.assertEqual(self.checksum(new), checksum)
        self.assertEqual(self.fixture.node.shell(
            f"lvs --noheadings -o attr {VOLUME_GROUP}/{old} | cut -c 3-4; "
            f"lvs --noheadings -o attr {VOLUME_GROUP}/{new} | cut -c 3-4").split(), ["-r", "Vw"])
        move.delete()
        self.wait_for_volumes({new: "8.00m"})
