"""The phases of a VolumeMove against the real control plane, with two replicas of csi-controller. The
cases write what the nodes would report. The ids in brackets are rules of docs/internals/csi.md."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path
from typing import Any

from tests import documents
from tests.e2e.kubernetes_document import run_block
from tools.testbed import paths
from tools.testbed.cluster import simulation
from tools.testbed.cluster.moves import FEATURE, MOVES, Move, MovesReplica
from tools.testbed.cluster.simulation import CLAIMS, GIB, NODES, PERSISTENT_VOLUMES, PODS, VOLUMES
from tools.testbed.kube import KubeError
from tools.testbed.kube.client import Object

from .simulated_case import SimulatedCase

_CANCELLABLE = ("Pending", "Copying", "Synced", "Sealed")
_NO_NEW_VOLUMES = [
    {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy",
     "metadata": {"name": "hold"}, "spec": {
         "matchConstraints": {"resourceRules": [{
             "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
             "resources": ["persistentvolumes"]}]},
         "validations": [{"expression": "false", "message": "held by the case"}]}},
    {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding",
     "metadata": {"name": "hold"}, "spec": {"policyName": "hold", "validationActions": ["Deny"]}}]


class Phases(SimulatedCase):
    limit_seconds = 120.0

    def setUp(self) -> None:
        super().setUp()
        self.plane = self.fixture.plane
        self.start(dict.fromkeys("ab", 100 * GIB) | {"small": GIB // 2, "old": 100 * GIB})
        for node in ("a", "b", "small"):
            self.client.must("PATCH", f"{NODES}/{node}", {"metadata": {"annotations": {FEATURE: "1"}}})
        self.replicas = [MovesReplica(self.plane, self.fixture.token, name) for name in ("1", "2")]
        for replica in self.replicas:
            self.addCleanup(replica.stop)

    def kill(self) -> None:
        for replica in self.replicas:
            replica.kill_and_start()

    def report(self, name: str, state: str, **more: Any) -> None:
        """Writes status.move of a LogicalVolume."""
        found = self.read(VOLUMES, name)
        move = found["spec"].get("moveTo", {}).get("volumeID", found["metadata"]["uid"])
        self.client.must("PATCH", f"{VOLUMES}/{name}/status",
                         {"status": {"move": {"id": move, "state": state, **more}}})

    def action(self, volume: Object) -> str:
        return str(self.read(VOLUMES, volume["source"])["spec"].get("moveTo", {}).get("action", ""))

    def await_action(self, volume: Object, action: str) -> None:
        self.wait(f"the action is {action}", lambda: self.action(volume) == action)

    def begin(self, name: str, phase: str) -> tuple[Move, Object]:
        """A move of a new claim from a to b in this phase, and its entry of status.volumes."""
        source = self.used_volume(name, "a")["metadata"]["name"]
        if phase == "Pending":
            self.client.must("PATCH", f"{VOLUMES}/{source}", {"spec": {"size": "2Gi"}})
        move = Move(self.plane, name).create([name], "b")
        if phase == "Pending":
            move.wait("Pending", "waiting for the end of its expansion")
            return move, {"source": source}
        [volume] = move.wait("Copying")["volumes"]
        self.await_action(volume, "Sync")
        if phase != "Copying":
            self.report(volume["target"], "Synced")
            self.await_action(volume, "Seal")
        if phase == "Sealed":
            self.report(volume["source"], "Sealed")
        move.wait(phase)
        return move, volume

    def confirm_cancellation(self, volume: Object) -> None:
        self.await_action(volume, "Stop")
        self.kill()
        self.assertNotIn("deletionTimestamp", self.read(VOLUMES, volume["target"])["metadata"])
        self.report(volume["source"], "Stopped")
        self.await_action(volume, "Unseal")
        self.assertIn("deletionTimestamp", self.read(VOLUMES, volume["target"]).get(
            "metadata", {"deletionTimestamp": ""}))
        self.report(volume["source"], "Unsealed")
        self.await_action(volume, "")

    def finish(self, move: Move, volume: Object) -> None:
        self.report(volume["target"], "Complete")
        self.await_action(volume, "Retire")
        self.report(volume["source"], "Retired")
        move.wait("Done")
        self.assert_has(volume, "target")

    def assert_has(self, volume: Object, end: str) -> None:
        found = self.read(VOLUMES, volume[end])
        spec = self.read(PERSISTENT_VOLUMES, volume["persistentVolume"])["spec"]
        self.assertEqual((spec["csi"]["volumeHandle"], spec["persistentVolumeReclaimPolicy"]),
                         (found["metadata"]["uid"], "Delete"))
        self.assertIn(json.dumps([found["spec"]["nodeName"]]), json.dumps(spec["nodeAffinity"]))
        self.assertEqual(self.read(CLAIMS, volume["claim"])["status"]["phase"], "Bound")

    def test_a_kill_in_each_phase(self) -> None:
        """The worst moment is the one without a PersistentVolume. [C-MOVE-2, C-MOVE-3, C-MOVE-5,
        C-MOVE-6, C-MOVE-7]"""
        move, volume = self.begin("data", "Pending")
        self.kill()
        self.client.must("PATCH", f"{VOLUMES}/{volume['source']}", {"spec": {"size": "1Gi"}})
        [volume] = move.wait("Copying")["volumes"]
        self.await_action(volume, "Sync")
        self.report(volume["target"], "Copying", bytesDone=1, totalBytes=4, secondsLeft=200)
        self.kill()
        move.wait("Copying", "copying the data", lambda status: status["progress"] == "25%")
        self.assertRegex(self.plane.kubectl("get", "volumemoves"), "data +b +Copying +25% +3m")
        self.assertIn("data", self.controller.call(
            "ControllerExpandVolume", volume_id=volume["sourceVolumeID"],
            capacity_range={"required_bytes": 2 * GIB}).partition("Unavailable")[2])
        self.wait("the metrics show it", lambda: 'move_stalled_seconds{volume_move="data"}' in
                  self.replicas[0].metrics())

        self.report(volume["target"], "Synced", withoutRounds="the volume is thick")
        self.assertEqual(move.wait("Synced", "follows the size")["downtime"], "FollowsSize")
        self.wait("waiting for pods is no stall", lambda: "data" not in self.replicas[0].metrics())
        self.assertIn('moves{phase="Synced"} 1', self.replicas[0].metrics())
        self.kill()
        self.await_action(volume, "Seal")
        self.report(volume["source"], "Sealed")
        self.report(volume["target"], "Synced", withoutRounds=None, rounds=7)
        self.assertEqual(move.wait("Sealed", holds=lambda status: status["rounds"] == 7)["downtime"], "FollowsSize")
        self.kill()

        policy = json.dumps({"apiVersion": "v1", "kind": "List", "items": _NO_NEW_VOLUMES})
        self.plane.kubectl("create", "--filename=-", input=policy)
        self.wait("the policy is in force", lambda: "held" in self.client.call(
            "POST", f"{PERSISTENT_VOLUMES}?dryRun=All", {"metadata": {"name": "probe"}, "spec": self.read(
                PERSISTENT_VOLUMES, volume["persistentVolume"])["spec"]}).message)
        self.report(volume["target"], "Complete")
        move.wait("Switching", "held by the case")
        self.wait("the claim is Lost", lambda: self.read(CLAIMS, "data")["status"]["phase"] == "Lost")
        with self.assertRaisesRegex(KubeError, "comes too late"):
            move.change(cancel=True)
        self.client.must("POST", PODS, simulation.pod("data", ["data"]))
        self.kill()
        self.plane.kubectl("delete", "--filename=-", input=policy)
        self.finish(move, volume)
        self.assertEqual(self.node_of_pod("data"), "b")
        self.assertEqual(move.phases(), [*_CANCELLABLE, "Switching", "Done"])
        self.kill()
        self.assertEqual(len(self.nodes.volumes("a")), 1)
        move.delete()
        self.wait("the old volume is removed", lambda: not self.nodes.volumes("a"))
        self.assert_has(volume, "target")

    def test_a_cancellation_in_each_phase(self) -> None:
        """By the field, and by a deletion. The node of the target is down. [C-MOVE-4]"""
        moves = [self.begin(f"{phase.lower()}-{way}", phase)
                 for phase in _CANCELLABLE for way in ("field", "deletion")]
        self.nodes.power_off("b")
        for move, volume in moves:
            if move.name.endswith("field"):
                move.change(cancel=True)
            else:
                self.client.must("DELETE", f"{MOVES}/{move.name}")
            if "target" in volume:
                self.confirm_cancellation(volume)
                self.assert_has(volume, "source")
            self.wait("it has ended", lambda move=move: move.status().get("phase") in (None, "Cancelled"))
        self.assertEqual(len(self.nodes.volumes("a")), len(moves))

    def test_the_only_current_copy_survives_a_cancellation(self) -> None:
        """etcd was restored after the switch. The source is retired or removed, or its node is gone
        and the target reports late. [C-MOVE-4]"""
        moves = [self.begin(name, "Synced") for name in ("retired", "lost", "gone")]
        for move, volume in moves:
            move.change(cancel=True)
            self.await_action(volume, "Stop")
        for move, volume in moves[:2]:
            self.report(volume["source"], move.name.capitalize())
            self.report(volume["target"], "Complete")
            move.wait("Done")
        self.nodes.delete("a")
        move, volume = moves[2]
        move.wait("Cancelling", "may be the only copy")
        self.report(volume["target"], "Complete")
        for move, volume in moves:
            move.wait("Done")
            self.assert_has(volume, "target")

    def test_the_old_copy_outlives_the_claim_of_a_lost_node(self) -> None:
        """The second move waits for the first. Another machine takes the name of the lost node.
        [C-MOVE-1, C-MOVE-5]"""
        move, volume = self.begin("data", "Sealed")
        self.report(volume["target"], "Complete")
        move.wait("Switching", "to retire the old")
        back = Move(self.plane, "back").create(["data"], "a")
        back.wait("Pending", "the end of VolumeMove data")
        back.delete()
        self.finish(move, volume)
        self.nodes.delete("b")
        self.client.must("DELETE", f"{CLAIMS}/data")
        self.wait("the target is being deleted",
                  lambda: "deletionTimestamp" in self.read(VOLUMES, volume["target"])["metadata"])
        move.wait("Done", "node b was deleted")
        self.nodes.add({"b": 100 * GIB})
        self.wait("the target is gone", lambda: self.nodes.power_on("b", 100 * GIB)
                  or not self.read(VOLUMES, volume["target"]))
        self.kill()
        # The replicas run their passes in order.
        Move(self.plane, "later").create(["data"], "a").wait("Failed")
        self.assertNotIn("deletionTimestamp", self.read(VOLUMES, volume["source"])["metadata"])

    def test_the_return_to_the_old_copy(self) -> None:
        """By the commands of the guide. [C-MOVE-5]"""
        move, volume = self.begin("data-db-0", "Sealed")
        self.finish(move, volume)
        said = run_block(self.plane, documents.block("move-return").replace("shop", "default"),
                         Path(self.enterContext(tempfile.TemporaryDirectory())),
                         SOURCE=volume["source"], VOLUME_ID=volume["sourceVolumeID"], NODE="a")
        self.assertEqual(said.returncode, 0, said.stdout)
        move.delete()
        self.await_action(volume, "")
        self.assertNotIn("deletionTimestamp", self.read(VOLUMES, volume["source"])["metadata"])
        self.assert_has(volume, "source")

    def test_a_new_move_continues_an_abandoned_one(self) -> None:
        """[C-MOVE-1]"""
        move, volume = self.begin("data", "Sealed")
        Move(self.plane, "rival").create(["data"], "b").wait("Failed", "VolumeMove data is moving it")
        self.client.must("PATCH", f"{MOVES}/data", {"metadata": {"finalizers": None}})
        move.delete()
        again = Move(self.plane, "again").create(["data"], "b")
        self.assertEqual(again.wait("Sealed")["volumes"], [volume])
        self.finish(again, volume)

    def test_the_deletion_of_a_claim_removes_both_copies(self) -> None:
        """During the move, and after it. [C-MOVE-4, C-MOVE-5]"""
        running, done = self.begin("running", "Copying"), self.begin("done", "Sealed")
        self.finish(*done)
        for move, _ in (running, done):
            self.client.must("DELETE", f"{CLAIMS}/{move.name}")
        running[0].wait("Failed", "deleted")
        self.wait("no volume is left", lambda: not self.client.items(VOLUMES))

    def test_an_expansion_before_the_copy(self) -> None:
        """It comes while the node of the target is down. [C-MOVE-2]"""
        source = self.used_volume("data", "a")["metadata"]["name"]
        self.nodes.power_off("b")
        move = Move(self.plane, "data").create(["data"], "b")
        [volume] = move.wait("Copying", "to create the target")["volumes"]
        self.client.must("PATCH", f"{VOLUMES}/{source}", {"spec": {"size": "2Gi"}})
        self.nodes.power_on("b", 100 * GIB)
        for name, words in ((source, "the end of its expansion"), (volume["target"], "to expand the target")):
            move.wait("Copying", words)
            self.assertEqual((self.action(volume), self.read(VOLUMES, name)["spec"]["size"]), ("", "2Gi"))
            self.client.must("PATCH", f"{VOLUMES}/{name}/status", {"status": {"currentSize": "2Gi"}})
        self.await_action(volume, "Sync")

    def test_refusals(self) -> None:
        """[C-MOVE-1]"""
        self.used_volume("data", "a")
        self.claim("unbound")
        for number, (claim, node, more, words) in enumerate((
                ("none", "b", {}, "no such claim"), ("unbound", "b", {}, "not bound"),
                ("data", "none", {}, "no node none"), ("data", "small", {}, "bytes free"),
                ("data", "old", {}, "moves.enabled"), ("data", "b", {"deviceClass": "x"}, "class x"))):
            Move(self.plane, f"refused-{number}").create(
                list({"data": 0, claim: 0}), node, **more).wait("Failed", words)
        self.assertEqual(len(self.client.items(VOLUMES)), 1)
        here = Move(self.plane, "here").create(["data"], "a")
        here.wait("Done", "already there")
        for change, words in (({"targetNode": "b"}, "only rateLimit"), ({"rateLimit": "9"}, "1Mi")):
            with self.assertRaisesRegex(KubeError, words):
                here.change(**change)
        move, volume = self.begin("sectors", "Copying")
        self.report(volume["target"], "Refused", message="other sectors")
        self.confirm_cancellation(volume)
        move.wait("Failed", "claim sectors: other sectors")

    def test_the_plan_for_a_node(self) -> None:
        """lvmctl retire-node keeps the claims of a pod together. [C-MOVE-8]"""
        for name in ("one", "two", "unused", "pinned"):
            self.used_volume(name, "a")
        self.client.must("POST", PODS, simulation.pod("both", ["one", "two"]))
        self.client.must("POST", PODS, simulation.pod("pinned", ["pinned"], "a"))
        self.client.must("PATCH", f"{NODES}/b/status",
                         {"status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        said = run_block(self.plane, f"{paths.INSTALL_TREE}/usr/bin/lvmctl retire-node a --dry-run")
        self.assertEqual(said.returncode, 1, said.stdout)
        self.assertRegex(said.stdout, r"(?s)default/pinned .*b: pod pinned selects other nodes.*"
                         r"Move one, two \(2Gi.*pod both\) to node b.*Move unused .*without a pod")
        self.assertEqual(self.client.items(MOVES), [])
        self.begin("arriving", "Copying")
        said = run_block(self.plane, f"{paths.INSTALL_TREE}/usr/bin/lvmctl retire-node b --dry-run")
        self.assertEqual(said.returncode, 1, said.stdout)
        self.assertRegex(said.stdout, "default/arriving .*has this node as its target")
        self.assertNotIn("without a claim", said.stdout)

    def remove_everything(self) -> None:
        for move in self.client.items(MOVES):
            path = f"{MOVES}/{move['metadata']['name']}"
            self.client.call("PATCH", path, {"metadata": {"finalizers": None}})
            self.client.call("DELETE", path)
        super().remove_everything()
