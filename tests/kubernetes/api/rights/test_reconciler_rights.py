"""The objects that the reconciler of a node may write, by its rights and by the admission policy.
The cases use the token of its pod. The ids in brackets are rules of
docs/internals/reconciler.md."""

from typing import Any

from tests.kubernetes.api.support.cluster import ClusterCase
from tools.testbed.cluster.daemon_pod import ACCOUNT, NAMESPACE, DaemonPod
from tools.testbed.cluster.logical_volume import GROUP, LEGACY_GROUP, LogicalVolume
from tools.testbed.kube import Answer

HERE, THERE = "rights-here", "rights-there"
CAPACITY = "capacity.topolvm.io/ssd"
LEGACY_CAPACITY = "capacity.topolvm.cybozu.com/ssd"
GROUPS = (GROUP, LEGACY_GROUP)
FINALIZER = {"metadata": {"finalizers": ["topolvm.io/logicalvolume"]}}


def path(volume: LogicalVolume, subresource: str = "") -> str:
    return f"/apis/{volume.group}/v1/logicalvolumes/{volume.name}{subresource}"


def each_write(group: str) -> tuple[tuple[str, dict[str, Any]], ...]:
    """All writes of the reconciler to an object, with the subresource."""
    return (
        ("", {"metadata": {"finalizers": [f"{group}/logicalvolume"],
                           "labels": {"app.kubernetes.io/created-by": "topolvm-controller"}}}),
        ("/status", {"status": {"code": 0, "currentSize": "1Gi"}}),
        ("", {"metadata": {"annotations": {"lvmd.io/device-class": "ssd",
                                           "lvmd.io/restore-from": "uid"}}}),
        ("", {"metadata": {"finalizers": None}}),
    )


class Rights(ClusterCase):
    token: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.token = DaemonPod(cls.plane, HERE).token()
        DaemonPod(cls.plane, THERE)

    def patch(self, target: str, body: dict[str, Any], token: str | None = None) -> Answer:
        return self.plane.call("PATCH", target, token or self.token, body)

    def assert_allowed(self, answer: Answer) -> dict[str, Any]:
        self.assertIn(answer.status, (200, 201), answer.message)
        return answer.body

    def assert_forbidden(self, answer: Answer, words: str) -> None:
        self.assertEqual(answer.status, 403, answer.body)
        self.assertIn(words, answer.message)

    def on(self, node: str, group: str = GROUP) -> LogicalVolume:
        volume = self.volume(f"-{node}", group)
        volume.create({"nodeName": node, "size": "1Gi"})
        return volume

    def test_volumes_of_its_node_are_writable(self) -> None:
        """[R-RIGHT-1, R-RIGHT-2]"""
        for group in GROUPS:
            volume = self.on(HERE, group)
            for subresource, body in each_write(group):
                with self.subTest(group=group, body=body):
                    self.assert_allowed(self.patch(path(volume, subresource), body))

    def test_volumes_of_another_node_are_read_only(self) -> None:
        """[R-RIGHT-2]"""
        for group in GROUPS:
            volume = self.on(THERE, group)
            before = volume.read()
            for subresource, body in each_write(group):
                with self.subTest(group=group, body=body):
                    self.assert_forbidden(
                        self.patch(path(volume, subresource), body),
                        f'lvmd-reconciler of node "{HERE}" may not write a LogicalVolume of node '
                        f'"{THERE}"')
            self.assertEqual(volume.read(), before)

    def test_a_volume_spec_is_read_only(self) -> None:
        """[R-RIGHT-2]"""
        self.assert_forbidden(self.patch(path(self.on(HERE)), {"spec": {"size": "2Gi"}}),
                              "may not change the spec of a LogicalVolume")

    def test_the_handle_is_the_uid_and_stays(self) -> None:
        """[R-RIGHT-2]"""
        for group in GROUPS:
            victim = self.volume("-victim", group).create({"nodeName": THERE, "size": "1Gi"})
            volume = self.volume(group=group)
            uid = volume.create({"nodeName": HERE, "size": "1Gi"})
            target = path(volume, "/status")
            self.assert_forbidden(self.patch(target, {"status": {"volumeID": victim}}), "volumeID")
            self.assert_allowed(self.patch(target, {"status": {"volumeID": uid}}))
            for status in ({"volumeID": victim}, {"volumeID": ""}, {"volumeID": None}, None):
                with self.subTest(group=group, status=status):
                    self.assert_forbidden(self.patch(target, {"status": status}), "volumeID")
            # As after a restore of the cluster, which gives the object another UID.
            self.assert_allowed(self.patch(target, {"status": {"volumeID": "older"}},
                                           self.plane.admin_token.read_text()))
            self.assert_allowed(self.patch(target, {"status": {"volumeID": "older", "code": 9}}))
            self.assert_forbidden(self.patch(target, {"status": {"volumeID": uid}}), "volumeID")

    def test_the_volume_id_label_cannot_be_forged(self) -> None:
        """[R-RIGHT-2]"""
        def label(value: str | None) -> dict[str, Any]:
            return {"metadata": {"labels": {"lvmd.io/volume-id": value}}}

        volume = self.volume()
        uid = volume.create({"nodeName": HERE, "size": "1Gi"})
        self.assert_forbidden(self.patch(path(volume), label("victim")), "volume-id")
        self.assert_allowed(self.patch(path(volume), label(uid)))
        self.assert_allowed(
            self.patch(path(volume), label("older"), self.plane.admin_token.read_text()))
        for value in (uid, "victim", "", None):
            self.assert_forbidden(self.patch(path(volume), label(value)), "volume-id")
        target = path(volume, "/status")
        self.assert_forbidden(self.patch(target, {"status": {"volumeID": uid}}), "volumeID")
        self.assert_allowed(self.patch(target, {"status": {"volumeID": "older"}}))

    def test_a_finished_restore_stays_finished(self) -> None:
        """[R-RIGHT-10]"""
        for group in GROUPS:
            target = path(self.on(HERE, group), "/status")
            for operation, phase in (("Backup", "Succeeded"), ("Delete", "Pending"),
                                     ("Restore", "Failed"), ("Restore", "Pending"),
                                     ("Restore", "Succeeded")):
                self.assert_allowed(self.patch(
                    target, {"status": {"snapshot": {"operation": operation, "phase": phase}}}))
            for status in ({"snapshot": {"phase": "Pending"}}, {"snapshot": {"phase": None}},
                           {"snapshot": {"operation": "Backup"}}, {"snapshot": None}, None):
                with self.subTest(group=group, status=status):
                    self.assert_forbidden(self.patch(target, {"status": status}), "has succeeded")
            self.assert_allowed(self.patch(target, {"status": {"currentSize": "2Gi"}}))

    def test_metadata_of_other_clients_is_read_only(self) -> None:
        """[R-RIGHT-2]"""
        volume = self.on(HERE)
        self.addCleanup(volume.set_finalizers)
        volume.set_finalizers("example.com/kept")
        volume.annotate("lvmd.io/source-volume", "kept")
        for metadata in (
            {"annotations": {"lvmd.io/source-volume": "victim"}},
            {"annotations": {"lvmd.io/snapshot-mode": "online"}},
            *({"annotations": {f"lvmd.io/{key}": "false"}}
              for key in ("protected", "destroy", "claim", "persistent-volume")),
            {"annotations": None},
            {"labels": {"example.com/new": "yes"}},
            {"finalizers": None},
            {"finalizers": ["example.com/kept", "example.com/new"]},
            {"finalizers": ["example.com/kept"] * 2},
            {"finalizers": ["example.com/kept", *[f"{GROUP}/logicalvolume"] * 2]},
            {"generateName": "new"},
            {"ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": THERE, "uid": "1"}]},
        ):
            with self.subTest(metadata=metadata):
                self.assert_forbidden(self.patch(path(volume), {"metadata": metadata}),
                                      "may change only its own finalizer")
        self.assert_allowed(self.patch(path(volume), {"metadata": {
            "finalizers": ["example.com/kept", f"{GROUP}/logicalvolume"]}}))

    def test_capacity_annotations_of_its_node_are_writable(self) -> None:
        """[R-RIGHT-3]"""
        self.plane.kubectl("annotate", "node", HERE, "example.com/kept=yes", "--overwrite")
        for value in ("1", "2", None):  # new, changed, removed
            with self.subTest(value=value):
                annotations = self.assert_allowed(self.patch(
                    f"/api/v1/nodes/{HERE}",
                    {"metadata": {"annotations": {CAPACITY: value, LEGACY_CAPACITY: value}}},
                ))["metadata"]["annotations"]
                self.assertEqual(annotations.get(CAPACITY), value)
                self.assertEqual(annotations.get(LEGACY_CAPACITY), value)
                self.assertEqual(annotations["example.com/kept"], "yes")

    def test_other_fields_of_its_node_are_read_only(self) -> None:
        """[R-RIGHT-3]"""
        self.plane.kubectl("annotate", "node", HERE, "example.com/kept=yes", "--overwrite")
        for body in (
            {"metadata": {"annotations": {"example.com/new": "yes"}}},
            {"metadata": {"annotations": {"capacity.topolvm.example/ssd": "1"}}},
            {"metadata": {"annotations": {"example.com/kept": "no", CAPACITY: "1"}}},
            {"metadata": {"annotations": {"example.com/kept": None, CAPACITY: "1"}}},
            {"metadata": {"annotations": None}},
            {"metadata": {"labels": {"example.com/new": "yes"}}},
            {"metadata": {"finalizers": ["example.com/new"]}},
            {"metadata": {"generateName": "new"}},
            {"spec": {"unschedulable": True}},
            {"spec": {"taints": [{"key": "example.com/new", "effect": "NoExecute"}]}},
        ):
            with self.subTest(body=body):
                self.assert_forbidden(self.patch(f"/api/v1/nodes/{HERE}", body),
                                      "may change only the annotations capacity.topolvm.io/* and "
                                      "capacity.topolvm.cybozu.com/* of a Node")

    def test_other_nodes_are_read_only(self) -> None:
        """[R-RIGHT-3]"""
        self.assert_forbidden(
            self.patch(f"/api/v1/nodes/{THERE}", {"metadata": {"annotations": {CAPACITY: "1"}}}),
            f'lvmd-reconciler of node "{HERE}" may not write the Node "{THERE}"')

    def test_a_token_without_a_node_writes_nothing(self) -> None:
        """[R-RIGHT-4]"""
        loose = self.plane.kubectl("create", "token", ACCOUNT, f"--namespace={NAMESPACE}").strip()
        self.assert_forbidden(self.patch(path(self.on(HERE)), FINALIZER, loose),
                              "this token is bound to no node")

    def test_the_policy_holds_even_with_more_rights(self) -> None:
        """[R-RIGHT-4]"""
        volume = self.on(HERE)
        self.addCleanup(self.plane.kubectl, "delete", "clusterrolebinding", "test-everything")
        self.plane.kubectl("create", "clusterrolebinding", "test-everything",
                           "--clusterrole=cluster-admin",
                           f"--serviceaccount={NAMESPACE}:{ACCOUNT}")
        self.assert_forbidden(self.plane.call("DELETE", path(volume), self.token),
                              "neither creates nor deletes")
        self.assert_forbidden(
            self.plane.call("POST", f"/apis/{GROUP}/v1/logicalvolumes", self.token, {
                "apiVersion": f"{GROUP}/v1", "kind": "LogicalVolume", "metadata": {"name": "new"},
                "spec": {"name": "new", "nodeName": HERE, "size": "1Gi"}}),
            "neither creates nor deletes")
        self.assert_forbidden(
            self.patch(f"/api/v1/nodes/{HERE}/status", {"status": {"phase": "Running"}}),
            "may change only the annotations")

    def test_other_users_are_exempt_from_the_policy(self) -> None:
        """[R-RIGHT-4]"""
        self.on(THERE).change(size="2Gi")
        self.plane.kubectl("label", "node", THERE, "example.com/label=yes", "--overwrite")

    def test_an_event_about_a_volume(self) -> None:
        """[R-RIGHT-1]"""
        volume = self.on(HERE)
        events = "/api/v1/namespaces/default/events"
        made = self.assert_allowed(self.plane.call("POST", events, self.token, {
            "apiVersion": "v1", "kind": "Event", "type": "Normal", "reason": "Created",
            "metadata": {"generateName": f"{volume.name}.", "namespace": "default"},
            "message": "created", "count": 1, "source": {"component": ACCOUNT, "host": HERE},
            "involvedObject": {"apiVersion": f"{GROUP}/v1", "kind": "LogicalVolume",
                               "name": volume.name}}))
        again = self.patch(f"{events}/{made['metadata']['name']}", {"count": 2})
        self.assertEqual(self.assert_allowed(again)["count"], 2)

    def test_rbac_grants_exactly_the_expected_permissions(self) -> None:
        """[R-RIGHT-1, R-KUBE-12]"""
        listed = self.plane.kubectl("auth", "can-i", "--list", "--no-headers", token=self.token)
        found = {}
        for line in listed.splitlines():
            resource, verbs = line.split()[0], line[line.rindex("["):].strip("[]").split()
            # requests that every account may make
            if not resource.startswith(("[", "selfsubject")):
                found[resource] = sorted(verbs)
        self.assertEqual(found, {
            **{f"logicalvolumes.{group}": ["get", "list", "patch", "watch"] for group in GROUPS},
            **{f"logicalvolumes.{group}/status": ["patch"] for group in GROUPS},
            "nodes": ["get", "list", "patch", "watch"],
            "events": ["create", "patch"],
        })
