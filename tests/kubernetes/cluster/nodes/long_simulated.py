"""Several nodes with the real scheduler, sidecars and csi-controller. The nodes are simulated, so
these cases need no VM. The ids in brackets are rules of docs/internals/csi.md."""

import time

from tests.kubernetes.cluster.support.simulated_case import SETS, SNAPSHOTS, SimulatedCase
from tools.testbed import helm
from tools.testbed.cluster import csi_controller, objects, simulation
from tools.testbed.cluster.installation import AT_ONCE, THIN
from tools.testbed.cluster.simulation import CLAIMS, GIB, PERSISTENT_VOLUMES, PODS, VOLUMES
from tools.testbed.kube.client import Object, in_parallel

_SELECTED = "volume.kubernetes.io/selected-node"
_GRACE_SECONDS = 8


class Placement(SimulatedCase):
    def test_the_pod_of_a_clone_follows_its_volume(self) -> None:
        """The source's node has a pod already, so the scheduler prefers the others. [C-PLACE-4]"""
        self.start(dict.fromkeys("abc", 100 * GIB))
        self.claim_with_pod("source", "b")
        self.assertEqual(self.node_of_pod("source"), "b")
        self.client.must("POST", SNAPSHOTS, objects.snapshot("snapshot", "source"))
        names = [f"copy-{number}" for number in range(10)]
        for number, name in enumerate(names):
            self.claim_with_pod(name, source=objects.of_claim("source") if number % 2
                                else objects.of_snapshot("snapshot"))
        self.assertEqual({self.node_of_pod(name) for name in names}, {"b"})
        self.assertEqual({self.volume_of(name)["spec"]["nodeName"] for name in names}, {"b"})
        selected = {self.read(CLAIMS, name)["metadata"]["annotations"][_SELECTED] for name in names}
        self.assertNotEqual(selected, {"b"}, "the scheduler never chose another node")

    def test_a_pod_with_a_clone_and_a_new_claim_needs_an_affinity(self) -> None:
        """As docs/guides/snapshots-and-clones.md says. [C-PLACE-1, C-PLACE-4]"""
        self.start(dict.fromkeys("abc", 100 * GIB))
        self.used_volume("source", "b")
        for name, nodes in (("split", ["a", "c"]), ("together", ["b"])):
            self.claim(f"{name}-clone", objects.of_claim("source"))
            self.claim(f"{name}-new")
            pod = simulation.pod(name, [f"{name}-clone", f"{name}-new"])
            pod["spec"]["affinity"] = {"nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{
                    "matchExpressions": [{"key": simulation.TOPOLOGY_KEY, "operator": "In",
                                          "values": nodes}]}]}}}
            self.client.must("POST", PODS, pod)
            self.assertEqual(self.volume_of(f"{name}-clone")["spec"]["nodeName"], "b")
            self.assertIn(self.volume_of(f"{name}-new")["spec"]["nodeName"], nodes)
        self.assertEqual(self.node_of_pod("together"), "b")
        self.assertNotIn("nodeName", self.read(PODS, "split")["spec"])

    def test_only_a_claim_without_a_pod_moves_on_from_a_full_node(self) -> None:
        """[C-PLACE-1, C-PLACE-3]"""
        self.start({"a": 0, "b": 0, "c": 100 * GIB})
        # As the scheduler does while the published capacity of the node is out of date.
        selected = objects.claim("selected", THIN, "1Gi")
        selected["metadata"]["annotations"] = {_SELECTED: "a"}
        self.client.must("POST", CLAIMS, selected)
        self.wait("the scheduler is asked to choose again",
                  lambda: _SELECTED not in self.read(CLAIMS, "selected")["metadata"]["annotations"])
        self.assertEqual(self.client.items(VOLUMES), [])
        names = [f"immediate-{letter}" for letter in "uvwxyz"]
        for name in names:
            self.claim(name, kind=AT_ONCE)
        self.assertEqual({self.volume_of(name)["spec"]["nodeName"] for name in names}, {"c"})

    def test_200_claims_fill_10_nodes(self) -> None:
        """Five nodes attract the scheduler, so it must learn that they are full. [C-PLACE-1,
        C-PLACE-3, C-CAPA-1]"""
        nodes = [f"node-{number}" for number in range(10)]
        self.start(dict.fromkeys(nodes, 20 * GIB))

        def create(name: str) -> None:
            self.claim(name)
            pod = simulation.pod(name, [name])
            pod["spec"]["affinity"] = {"nodeAffinity": {
                "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": {
                    "matchExpressions": [{"key": simulation.TOPOLOGY_KEY, "operator": "In",
                                          "values": nodes[:5]}]}}]}}
            self.client.must("POST", PODS, pod)

        in_parallel(create, [f"claim-{number}" for number in range(200)])
        self.wait("all pods have a node",
                  lambda: not self.client.items(f"{PODS}?fieldSelector=spec.nodeName%3D&limit=1"))
        self.assertEqual({claim["status"]["phase"] for claim in self.client.items(CLAIMS)},
                         {"Bound"})
        self.assertEqual([len(self.nodes.volumes(node)) for node in nodes], [20] * 10)


class DeletedNodes(SimulatedCase):
    grace = f"--deleted-node-grace-period={_GRACE_SECONDS}s"

    def delete_claim(self, name: str) -> str:
        """Returns the name of its LogicalVolume, once that is being deleted."""
        volume = str(self.volume_of(name)["metadata"]["name"])
        self.client.must("DELETE", f"{CLAIMS}/{name}")
        self.wait(f"{volume} is being deleted or gone", lambda: "deletionTimestamp" in self.read(
            VOLUMES, volume).get("metadata", {"deletionTimestamp": ""}))
        return volume

    def test_only_deletions_on_a_deleted_node_stop_waiting(self) -> None:
        """[C-NODE-1, C-NODE-2, C-RIGHT-2]"""
        self.start(dict.fromkeys(("deleted", "not-ready", "returns"), 100 * GIB), self.grace)
        for name in ("deleted", "not-ready", "returns"):
            self.used_volume(name, name)
        kept_volume = self.used_volume("kept", "deleted")
        stored = self.stored_snapshot(kept_volume)
        self.nodes.power_off("not-ready")
        self.nodes.power_off("returns")
        waiting = [self.delete_claim("not-ready"), self.delete_claim("returns")]
        self.nodes.delete("returns")
        # kubelet registers the node first, and the driver later.
        self.client.must("POST", simulation.NODES, {"metadata": {"name": "returns"}})
        self.nodes.delete("deleted")
        self.client.must("DELETE", f"{VOLUMES}/{stored}")
        released = self.delete_claim("deleted")
        self.wait("the PersistentVolume is gone",
                  lambda: not self.read(PERSISTENT_VOLUMES, released))
        self.wait("another node has the backup", lambda: self.read(VOLUMES, stored)["spec"][
            "nodeName"] == "not-ready")
        for name in (*waiting, stored):
            self.assertEqual(self.read(VOLUMES, name)["metadata"]["finalizers"],
                             [simulation.FINALIZER])
        self.assertEqual(self.volume_of("kept"), kept_volume)
        self.assertNotIn("deletionTimestamp", self.read(CLAIMS, "kept")["metadata"])

    def test_a_new_claim_leaves_a_node_that_is_deleted_meanwhile(self) -> None:
        """It has no data yet, so it does not wait for the grace period. [C-CREATE-4]"""
        self.start(dict.fromkeys("ab", 100 * GIB))
        self.nodes.power_off("a")
        claim = objects.claim("data", THIN, "1Gi")
        claim["metadata"]["annotations"] = {_SELECTED: "a"}
        self.client.must("POST", CLAIMS, claim)
        self.client.must("POST", PODS, simulation.pod("data", ["data"]))
        self.wait("the object exists", lambda: self.client.items(VOLUMES))
        self.nodes.delete("a")
        self.assertEqual(self.node_of_pod("data"), "b")

    def test_a_stateful_set_recovers(self) -> None:
        """[C-NODE-3, C-NODE-4, C-RIGHT-5]"""
        self.enable_claim_deletion()
        self.start({"a": 100 * GIB}, self.grace, "--delete-claims-of-deleted-nodes")
        made = objects.stateful_set("set", "true", objects.claim("data", THIN, "1Gi"), replicas=1)
        simulation.tolerant(made["spec"]["template"]["spec"])
        self.client.must("POST", SETS, made)
        self.assertEqual(self.node_of_pod("set-0"), "a")
        lost = self.volume_of("data-set-0")
        retained = self.used_volume("retained", "a")
        self.client.must("PATCH", f"{PERSISTENT_VOLUMES}/{retained['metadata']['name']}",
                         {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})

        # This is the only node, so most nodes are absent.
        self.nodes.delete("a")
        time.sleep(2 * _GRACE_SECONDS)
        self.assertNotIn("deletionTimestamp", self.read(CLAIMS, "data-set-0")["metadata"])

        self.nodes.add({"b": 100 * GIB})
        self.wait("the pod is on the other node",
                  lambda: self.read(PODS, "set-0").get("spec", {}).get("nodeName") == "b")
        self.wait("the old volume is gone", lambda: not self.read(VOLUMES, lost["metadata"]["name"]))
        self.assertEqual(self.volume_of("data-set-0")["spec"]["nodeName"], "b")
        self.assertEqual(self.volume_of("retained"), retained)
        self.assertNotIn("deletionTimestamp", self.read(CLAIMS, "retained")["metadata"])

    def test_a_node_that_returns_during_the_deletion_keeps_the_data(self) -> None:
        """A finalizer delays the deletion of the claim until the node is back. [C-NODE-3]"""
        self.enable_claim_deletion()
        self.start(dict.fromkeys("ab", 100 * GIB), self.grace, "--delete-claims-of-deleted-nodes")
        volume = self.used_volume("data", "a")["metadata"]
        self.client.must("PATCH", f"{CLAIMS}/data", {"metadata": {"finalizers": ["test.io/hold"]}})
        self.nodes.delete("a")
        self.wait("the claim is being deleted",
                  lambda: "deletionTimestamp" in self.read(CLAIMS, "data")["metadata"])
        self.nodes.add({"a": 100 * GIB})
        self.client.must("PATCH", f"{CLAIMS}/data", {"metadata": {"finalizers": None}})
        self.wait("the object is gone", lambda: not self.read(VOLUMES, volume["name"]))
        self.assertEqual(self.nodes.volumes("a"), {volume["uid"]})

    def stored_snapshot(self, source: Object) -> str:
        """The name of the object of a snapshot whose backup has succeeded."""
        name = "stored"
        self.client.must("POST", VOLUMES, {
            "apiVersion": source["apiVersion"], "kind": source["kind"], "metadata": {"name": name},
            "spec": source["spec"] | {"name": name, "source": source["metadata"]["name"],
                                      "accessType": "ro"}})
        status = self.wait("the snapshot exists", lambda: self.read(VOLUMES, name).get("status"))
        self.client.must("PATCH", f"{VOLUMES}/{name}/status", {"status": {"snapshot": {
            "operation": "Backup", "phase": "Succeeded", "repository": "s3:https://store/bucket",
            "snapshotID": "abc", "backupID": status["volumeID"], "version": "lvmd.v1"}}})
        return name

    def enable_claim_deletion(self) -> None:
        """Applies the rights and the policy that the chart has with this option, for one case."""
        plane = self.fixture.plane
        rendered = helm.run(
            "template", "lvmd", helm.CHART, f"--namespace={csi_controller.NAMESPACE}",
            "--set=controller.deletedNodes.deleteClaims=true",
            *(f"--show-only=templates/controller/{name}.yaml"
              for name in ("rbac", "admission-policy")))
        self.assertFalse(self.may_delete_claims())
        self.addCleanup(self.wait, "the right is revoked", lambda: not self.may_delete_claims())
        for name in ("rbac", "admission-policy"):
            self.addCleanup(plane.apply, csi_controller.MANIFESTS / f"{name}.yaml")
        plane.kubectl("apply", "--filename=-", input=rendered)

    def may_delete_claims(self) -> bool:
        return self.fixture.plane.call("DELETE", f"{CLAIMS}/none", self.fixture.token).status != 403
