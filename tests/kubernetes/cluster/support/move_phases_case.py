"""The base class of the cases about a VolumeMove on simulated nodes, with two replicas of
csi-controller. The cases write what the nodes would report."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from tests.kubernetes.support.kubernetes_document import run_block
from tools.testbed.cluster.moves import FEATURE, MOVES, Move, MovesReplica
from tools.testbed.cluster.simulation import CLAIMS, GIB, NODES, PERSISTENT_VOLUMES, VOLUMES
from tools.testbed.kube.client import Object

from .simulated_case import SimulatedCase

DATA_TIME = "2026-01-31T12:00:00Z"
REFUSAL = "refused by the case"


class MovePhasesCase(SimulatedCase):
    """A `volume` is an entry of status.volumes."""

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

    def is_deleted(self, name: str) -> bool:
        found = self.read(VOLUMES, name)
        return not found or "deletionTimestamp" in found["metadata"]

    def begin(self, name: str, phase: str, *more_claims: str) -> tuple[Move, Object]:
        """A move of new claims from a to b in the phase Copying, Synced or Sealed, and its first
        volume."""
        for claim in (name, *more_claims):
            self.used_volume(claim, "a")
        move = Move(self.plane, name).create([name, *more_claims], "b")
        volumes = move.wait("Copying")["volumes"]
        for volume in volumes:
            self.await_action(volume, "Sync")
            if phase != "Copying":
                self.report(volume["target"], "Synced", dataTime=DATA_TIME)
        for volume in volumes if phase != "Copying" else ():
            self.await_action(volume, "Seal")
            if phase == "Sealed":
                self.report(volume["source"], "Sealed")
        return move, move.wait(phase)["volumes"][0]

    def unseal(self, volume: Object) -> None:
        """The part of the source in a cancellation."""
        self.await_action(volume, "Unseal")
        self.kill()
        self.assertFalse(self.is_deleted(volume["target"]))
        self.report(volume["source"], "Unsealed")
        self.await_action(volume, "")
        self.assertTrue(self.is_deleted(volume["target"]))
        self.assert_has(volume, "source")

    def fill(self, volume: Object) -> None:
        self.report(volume["target"], "Filled")
        self.await_action(volume, "Retire")

    def hand_over(self, volume: Object) -> None:
        self.report(volume["source"], "Retired")
        self.report(volume["target"], "Complete")

    def finish(self, move: Move, volume: Object) -> None:
        self.fill(volume)
        self.hand_over(volume)
        move.wait("Done")
        self.assert_has(volume, "target")

    def release(self, move: Move, volume: Object) -> None:
        """Deletes a move that is Done. The old volume stays until the new node has answered."""
        self.client.must("DELETE", f"{MOVES}/{move.name}")
        move.wait("Done", "waiting for node b to confirm")
        self.assertFalse(self.is_deleted(volume["source"]))
        self.report(volume["target"], "Complete", confirmed=self.read(VOLUMES, volume["target"])[
            "metadata"]["annotations"]["lvmd.io/confirm-requested-at"])
        self.await_end(move, volume["source"])
        self.assert_has(volume, "target")

    def await_end(self, move: Move, removed: str) -> None:
        self.wait(f"the move and {removed} are gone", lambda: not move.read() and not self.read(VOLUMES, removed))

    def advice(self, move: Move, claim: str, words: str) -> str:
        """Waits until the message of the claim has a command with these words, and returns it."""
        return str(self.eventually(f"the move advises {words}", lambda: move.advice(claim, words), move.status))

    def follow(self, move: Move, claim: str, words: str) -> None:
        said = run_block(self.plane, self.advice(move, claim, words))
        self.assertEqual(said.returncode, 0, said.stdout)

    @contextmanager
    def policy(self, volume: str, operation: str, permits: str) -> Iterator[None]:
        """Meanwhile, an admission policy refuses the operation for the PersistentVolume `volume`,
        and for each other one that does not meet the expression `permits`."""
        common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "refusal"}}
        manifests = json.dumps({"apiVersion": "v1", "kind": "List", "items": [
            common | {"kind": "ValidatingAdmissionPolicy", "spec": {
                "matchConstraints": {"resourceRules": [{
                    "apiGroups": [""], "apiVersions": ["v1"], "operations": [operation],
                    "resources": ["persistentvolumes"]}]},
                "validations": [{"expression": permits, "message": REFUSAL}]}},
            common | {"kind": "ValidatingAdmissionPolicyBinding",
                      "spec": {"policyName": "refusal", "validationActions": ["Deny"]}}]})
        probe = {"metadata": {"name": "probe"}, "spec": self.read(PERSISTENT_VOLUMES, volume)["spec"]}

        def is_in_force() -> bool:
            answer = (self.client.call("POST", f"{PERSISTENT_VOLUMES}?dryRun=All", probe) if operation == "CREATE"
                      else self.client.call("DELETE", f"{PERSISTENT_VOLUMES}/{volume}?dryRun=All"))
            return REFUSAL in answer.message

        self.plane.kubectl("create", "--filename=-", input=manifests)
        try:
            self.wait("the policy is in force", is_in_force)
            yield
        finally:
            self.plane.kubectl("delete", "--filename=-", input=manifests)
            self.wait("the policy has ended", lambda: not is_in_force())

    def assert_has(self, volume: Object, end: str) -> None:
        found = self.read(VOLUMES, volume[end])
        spec = self.read(PERSISTENT_VOLUMES, volume["persistentVolume"])["spec"]
        self.assertEqual((spec["csi"]["volumeHandle"], spec["persistentVolumeReclaimPolicy"]),
                         (found["metadata"]["uid"], "Delete"))
        self.assertIn(json.dumps([found["spec"]["nodeName"]]), json.dumps(spec["nodeAffinity"]))
        self.assertEqual(self.read(CLAIMS, volume["claim"])["status"]["phase"], "Bound")

    def remove_everything(self) -> None:
        for move in self.client.items(MOVES):
            path = f"{MOVES}/{move['metadata']['name']}"
            self.client.call("PATCH", path, {"metadata": {"finalizers": None}})
            self.client.call("DELETE", path)
        super().remove_everything()
