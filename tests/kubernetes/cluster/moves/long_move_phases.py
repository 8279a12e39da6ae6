"""The phases of a VolumeMove against the real control plane, and the commands that its messages
advise. tests/local/simulation has the orders of events. The ids in brackets are rules of
docs/internals/csi.md."""

import tempfile
from pathlib import Path

from tests.kubernetes.cluster.support.move_phases_case import DATA_TIME, REFUSAL, MovePhasesCase
from tests.kubernetes.support.kubernetes_document import run_block
from tests.support import documents
from tools.testbed import paths
from tools.testbed.cluster import simulation
from tools.testbed.cluster.moves import MOVES, Move
from tools.testbed.cluster.simulation import CLAIMS, GIB, NODES, PODS, VOLUMES
from tools.testbed.kube import KubeError

_DESTROY = "lvmd.io/destroy"
_ACCEPT = "--complete --force"
_UNBOUND = "oldObject.status.phase != 'Bound'"


class Phases(MovePhasesCase):
    def test_a_kill_in_each_phase(self) -> None:
        """The worst moment is the one without a PersistentVolume. [C-MOVE-2, C-MOVE-3, C-MOVE-5,
        C-MOVE-6, C-MOVE-7]"""
        source = self.used_volume("data", "a")["metadata"]["name"]
        self.client.must("PATCH", f"{VOLUMES}/{source}", {"spec": {"size": "2Gi"}})
        move = Move(self.plane, "data").create(["data"], "b")
        move.wait("Pending", "waiting for the end of its expansion")
        self.kill()
        self.client.must("PATCH", f"{VOLUMES}/{source}", {"spec": {"size": "1Gi"}})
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

        self.fill(volume)
        move.wait("Switching", "to retire the old volume")
        with self.assertRaisesRegex(KubeError, "comes too late"):
            move.change(cancel=True)
        self.kill()
        self.report(volume["source"], "Retired")
        move.wait("Switching", "to make the new volume usable")
        self.assert_has(volume, "source")
        with self.policy(volume["persistentVolume"], "CREATE", "false"):
            self.report(volume["target"], "Complete")
            move.wait("Switching", REFUSAL)
            self.wait("the claim is Lost", lambda: self.read(CLAIMS, "data")["status"]["phase"] == "Lost")
            self.client.must("POST", PODS, simulation.pod("data", ["data"]))
            self.kill()
        move.wait("Done")
        self.assertEqual(self.node_of_pod("data"), "b")
        self.assertEqual(move.phases(), ["Pending", "Copying", "Synced", "Sealed", "Switching", "Done"])
        self.kill()
        self.release(move, volume)
        self.assertEqual(self.nodes.volumes("a"), set())

    def test_a_cancellation_needs_only_the_source(self) -> None:
        """By the command of the message. The node of the target is down. [C-MOVE-4]"""
        move, volume = self.begin("data", "Sealed")
        self.nodes.power_off("b")
        self.report(volume["source"], "Sealed", message="the target does not connect")
        self.follow(move, "data", "delete --wait=false volumemove")
        self.unseal(volume)
        self.wait("the move is gone", lambda: not move.read())
        annotations = self.read(VOLUMES, volume["target"])["metadata"]["annotations"]
        self.assertEqual(annotations["lvmd.io/spare-of"], volume["targetVolumeID"])
        self.assertNotIn(_DESTROY, annotations)

    def test_the_old_copy_outlives_the_claim_of_a_replaced_node(self) -> None:
        """Another machine takes the name of the new node. [C-MOVE-5]"""
        move, volume = self.begin("data", "Sealed")
        self.finish(move, volume)
        self.nodes.delete("b")
        self.nodes.add({"b": 100 * GIB})
        self.client.must("DELETE", f"{CLAIMS}/data")
        self.wait("the target is gone", lambda: not self.read(VOLUMES, volume["target"]))
        self.client.must("DELETE", f"{MOVES}/data")
        move.wait("Done", "may be the only copy")
        self.await_passes()
        self.assertFalse(self.is_deleted(volume["source"]))
        self.follow(move, "data", _DESTROY)
        self.await_end(move, volume["source"])

    def test_the_copy_outlives_the_claim_of_a_lost_source(self) -> None:
        """One copy is accepted, and the other one destroyed. [C-MOVE-4]"""
        moves = [self.begin(name, "Synced") for name in ("wanted", "unwanted")]
        self.nodes.delete("a")
        for move, _ in moves:
            self.client.must("DELETE", f"{CLAIMS}/{move.name}")
        for move, volume in moves:
            [now] = move.wait("Failed", f"its copy {volume['target']} stays")["volumes"]
            self.assertEqual((now["phase"], now["copyTime"]), ("Cancelled", DATA_TIME))
        self.client.must("DELETE", f"{MOVES}/unwanted")
        self.await_passes()
        self.assertEqual([self.is_deleted(volume["target"]) for _, volume in moves], [False, False])

        move, volume = moves[1]
        self.follow(move, "unwanted", _DESTROY)
        self.await_end(move, volume["target"])
        move, volume = moves[0]
        self.assertIn(volume["targetVolumeID"], self.advice(move, "wanted", _ACCEPT))
        self.report(volume["target"], "Accepted")
        self.advice(move, "wanted", f"lvmctl export {volume['targetVolumeID']} --claims --claim default/wanted")
        move.delete()
        self.assertFalse(self.is_deleted(volume["target"]))

    def test_each_claim_of_a_lost_source_reaches_an_end(self) -> None:
        """After a cancellation, one copy is accepted, and the other claim deleted. [C-MOVE-3,
        C-MOVE-4, C-MOVE-5]"""
        move, _ = self.begin("kept", "Synced", "dropped")
        kept, dropped = move.status()["volumes"]
        self.nodes.power_off("a")
        move.change(cancel=True)
        self.follow(move, "kept", "delete node")
        move.wait("Cancelling", "its volume is lost")
        self.assertIn(kept["targetVolumeID"], self.advice(move, "kept", _ACCEPT))
        self.report(kept["target"], "Accepted")
        self.client.must("DELETE", f"{CLAIMS}/dropped")
        self.assertEqual([one["phase"] for one in move.wait("Cancelled")["volumes"]], ["Done", "Cancelled"])
        self.assert_has(kept, "target")
        self.client.must("DELETE", f"{MOVES}/kept")
        self.await_passes()
        for claim, copy in (("kept", kept["source"]), ("dropped", dropped["target"])):
            self.assertFalse(self.is_deleted(copy))
            self.follow(move, claim, _DESTROY)
        self.await_end(move, dropped["target"])
        self.assert_has(kept, "target")

    def test_a_policy_keeps_bound_volumes(self) -> None:
        """It exists before one move, and comes during another one. [C-MOVE-1, C-MOVE-3]"""
        self.used_volume("early", "a")
        move, volume = self.begin("late", "Sealed")
        with self.policy(volume["persistentVolume"], "DELETE", _UNBOUND):
            Move(self.plane, "early").create(["early"], "b").wait("Failed", REFUSAL)
            self.assertEqual(self.nodes.volumes("b"), {volume["targetVolumeID"]})
            self.report(volume["target"], "Filled")
            self.unseal(volume)
            move.wait("Failed", REFUSAL)
        self.assertNotIn("Switching", move.phases())

    def test_a_policy_keeps_retained_volumes(self) -> None:
        """The switch deletes the PersistentVolume as the dry run has seen it. [C-MOVE-3]"""
        other = self.used_volume("other", "a")["metadata"]["name"]
        self.plane.kubectl("patch", "pv", other, '--patch={"spec": {"persistentVolumeReclaimPolicy": "Retain"}}')
        self.addCleanup(self.plane.kubectl, "patch", "pv", other,
                        '--patch={"spec": {"persistentVolumeReclaimPolicy": "Delete"}}')
        move, volume = self.begin("data", "Sealed")
        with self.policy(other, "DELETE", "oldObject.spec.persistentVolumeReclaimPolicy != 'Retain'"):
            self.fill(volume)
            self.hand_over(volume)
            move.wait("Done")

    def test_a_pod_on_the_old_node_is_named(self) -> None:
        """It comes during the seal, without a cordon. [C-MOVE-3]"""
        move, volume = self.begin("data", "Sealed")
        self.client.must("POST", PODS, simulation.pod("late", ["data"]))
        self.assertEqual(self.node_of_pod("late"), "a")
        self.fill(volume)
        self.hand_over(volume)
        move.wait("Switching", "pod late is bound to node a")
        self.follow(move, "data", "delete pod")
        move.wait("Done")
        self.client.must("POST", PODS, simulation.pod("late", ["data"]))
        self.assertEqual(self.node_of_pod("late"), "b")

    def test_an_evicted_pod_of_a_lost_node_is_named(self) -> None:
        """No kubelet confirms its end, so a StatefulSet would not replace it. [C-MOVE-3]"""
        move, volume = self.begin("data", "Synced")
        pod = simulation.pod("evicted", ["data"])
        pod["spec"] |= {"nodeName": "a", "terminationGracePeriodSeconds": 30}
        self.client.must("POST", PODS, pod)
        self.nodes.power_off("a")
        self.client.must("DELETE", f"{PODS}/evicted")
        self.report(volume["target"], "Accepted")
        self.follow(move, "data", "delete pod")
        move.wait("Done")
        self.assertEqual(self.read(PODS, "evicted"), {})

    def test_the_status_of_version_0_2_0(self) -> None:
        """Its claims have neither a phase nor the ID of their target. [C-MOVE-2, C-MOVE-5]"""
        moves = synced, done, lost = [self.begin(name, "Synced") for name in ("synced", "done", "lost")]
        for move, volume in moves[1:]:
            self.finish(move, volume)
        for replica in self.replicas:
            replica.process.kill()
        for move, volume in moves:
            old = {key: volume[key] for key in ("claim", "persistentVolume", "source", "sourceVolumeID",
                                                "sourceNode", "target")}
            self.client.must("PATCH", f"{MOVES}/{move.name}/status",
                             {"status": {"volumes": [old | {"sourceUID": volume["sourceVolumeID"]}]}})
        self.client.must("DELETE", f"{VOLUMES}/{lost[1]['target']}")
        self.wait("the target is gone", lambda: not self.read(VOLUMES, lost[1]["target"]))
        for replica in self.replicas:
            replica.start()
        synced[0].wait("Synced", holds=lambda status: status["volumes"] == [synced[1]])
        self.finish(*synced)
        self.release(*done)
        self.assertIn(lost[1]["source"], self.advice(lost[0], "lost", _DESTROY))

    def await_passes(self) -> None:
        """Returns when a replica has examined each move again, because it runs its passes in order."""
        self.kill()
        later = Move(self.plane, "later").create(["none"], "b")
        later.wait("Failed")
        later.delete()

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
        self.assertFalse(self.is_deleted(volume["source"]))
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
        self.unseal(volume)
        move.wait("Failed", "claim sectors: a node refuses the move: other sectors")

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
