"""Volumes and backups outlive their objects. The ids in brackets are rules of docs/internals/csi.md,
docs/internals/protocol.md (P-) and docs/internals/reconciler.md (R-)."""

import json
import uuid
from collections.abc import Callable
from typing import Any

import pytest
import yaml

from tests.kubernetes.cluster.support.claim_case import MIB
from tests.kubernetes.cluster.support.recovery_case import OBJECTS, THIN_AT_ONCE, RecoveryCase
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.daemon_pod import PACKAGING
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.installation import AT_ONCE, DRIVER
from tools.testbed.kube import KubeError


class Objects(RecoveryCase):
    def test_a_pruned_crd(self) -> None:
        """The guide then creates the objects with new UIDs and no status, as Velero does.
        [R-DELETE-6, R-IMPORT-1, R-IMPORT-2, R-IMPORT-5, C-KEEP-1, C-KEEP-2, P-TAG-11]"""
        def prune() -> None:
            before = self.volumes(), self.backups(self.name)
            self.kubectl("annotate", "crd", OBJECTS, "lvmd.io/allow-deletion=true")
            self.kubectl("delete", "crd", OBJECTS, "--wait=false")
            self.eventually("the node has seen the deletions", lambda: all(
                "DeletionNotConfirmed" in str(each) for each in self.get(OBJECTS)["items"]),
                lambda: self.get(OBJECTS))
            self.assertEqual((self.volumes(), self.backups(self.name)), before)
            self.follow("recover-release")
            self.fixture.plane.apply(PACKAGING / f"crds/{DRIVER}_logicalvolumes.yaml")
            self.fixture.states.watch()
            self.follow("recover-objects")

        self.check_survives(prune)
        for words in (("crd", OBJECTS), ("namespace", "lvmd-snapshots")):
            with self.assertRaisesRegex(KubeError, "lvmd.io/allow-deletion=true"):
                self.kubectl("delete", *words, "--dry-run=server")

    @pytest.mark.long
    def test_restored_without_status(self) -> None:
        """[R-IMPORT-6]"""
        def recreate() -> None:
            copy = self.restore("-early")
            handle = copy.handle()
            self.fixture.node.shell(f"echo newer | dd of=/dev/{VOLUME_GROUP}/{handle} conv=fsync")
            checksum = self.checksum(handle)
            self.create_again(self.lose_objects())
            self.kubectl("wait", OBJECTS, copy.volume_name, "--for=condition=RestoreReady",
                         "--timeout=300s")
            self.assertEqual((copy.handle(), self.checksum(handle)), (handle, checksum))
            copy.delete()
            self.wait_until_removed(copy)

        self.check_survives(recreate)

    @pytest.mark.long
    def test_restored_with_status(self) -> None:
        """The backup is from a version without the label. [R-IMPORT-4]"""
        def recreate() -> None:
            self.fixture.controller.stop()
            saved = self.lose_objects(older=True)
            self.create_again(saved)
            for each in saved:
                uid = self.get(OBJECTS, each["metadata"]["name"])["metadata"]["uid"]
                self.eventually("the node has seen the object", lambda: self.events(uid), str)
                self.patch(OBJECTS, each["metadata"]["name"], status=each["status"])
            self.fixture.controller.start()

        self.check_survives(recreate)

    @pytest.mark.long
    def test_restored_without_label(self) -> None:
        """[R-IMPORT-4, C-KEEP-1]"""
        self.check_survives(lambda: self.create_again(self.lose_objects(older=True)))

    @pytest.mark.long
    def test_one_deleted_object(self) -> None:
        """[R-DELETE-6]"""
        claim = self.written_claim()
        handle = claim.handle()
        claim.object.delete()
        self.follow("recover-one", NAME=claim.volume_name)
        self.eventually("the volume is imported", lambda: claim.handle() == handle, self.shown(claim))
        # DeleteVolume also confirms a deletion that has begun.
        claim.object.delete()
        self.kubectl("wait", OBJECTS, claim.volume_name, "--for=condition=Ready=False")
        claim.delete()
        self.wait_for_volumes({})

    @pytest.mark.long
    def test_a_terabyte_in_a_full_pool(self) -> None:
        """An import needs no space. [R-IMPORT-1]"""
        claim = self.written_claim()
        handle, shell = claim.handle(), self.fixture.node.shell
        checksum = self.checksum(handle)
        shell(f"lvchange --errorwhenfull y {VOLUME_GROUP}/pool; "
              f"lvextend --size 1T {VOLUME_GROUP}/{handle}")
        self.addCleanup(shell, f"lvchange --errorwhenfull n {VOLUME_GROUP}/pool")
        shell(f"blkdiscard --force --zeroout --offset 8M --length 3G /dev/{VOLUME_GROUP}/{handle} "
              "|| true; dmsetup status | grep out_of_data_space")
        self.create_again(self.lose_objects())
        self.kubectl("wait", OBJECTS, "--all", "--for=condition=Ready", "--timeout=300s")
        self.assertEqual((claim.handle(), self.checksum(handle)), (handle, checksum))
        self.assertEqual(claim.logical_volume()["status"]["currentSize"], "1Ti")
        claim.delete()
        self.wait_for_volumes({})

    @pytest.mark.long
    def test_a_revert_is_not_repeated(self) -> None:
        """Restored objects have the annotations of a request, but not its result. [R-REVERT-1]"""
        claim, other = self.written_claim(), self.written_claim("-other")
        handle = claim.handle()
        self.create(objects.snapshot(self.name, claim.name))
        snapshot = self.wait_for_snapshot(self.name)["status"]["snapshotHandle"]
        old = self.checksum(handle)
        claim.request("16Mi")
        volumes = {handle: "16.00m", snapshot: "8.00m", other.handle(): "8.00m"}
        self.wait_for_volumes(volumes)
        self.assertEqual(self.revert(other, self.name), ("False", "NotOwnSnapshot"))

        def check_survives_restore(text: str, result: tuple[str, str]) -> None:
            self.fixture.node.shell(f"echo {text} | dd of=/dev/{VOLUME_GROUP}/{handle} conv=fsync")
            written = self.checksum(handle)
            self.create_again(self.lose_objects())
            self.assertEqual((self.revert_result(claim), self.checksum(handle)), (result, written))
            self.kubectl("wait", OBJECTS, "--all", "--for=condition=Ready", "--timeout=300s")

        holder = self.hold(f"--property=StandardInput=file:/dev/{VOLUME_GROUP}/{handle}")
        self.assertEqual(self.revert(claim, self.name), ("False", "VolumeInUse"))
        self.fixture.node.shell(f"systemctl stop {holder}")
        check_survives_restore("refused", ("False", "RequestExpired"))
        for text in ("first", "second"):
            self.assertEqual(self.revert(claim, self.name), ("True", "RevertSucceeded"))
            self.assertEqual((self.checksum(handle), self.volumes()), (old, volumes))
            check_survives_restore(text, ("True", "RevertSucceeded"))

    def lose_objects(self, older: bool = False) -> list[dict[str, Any]]:
        saved = self.get(OBJECTS)["items"]
        self.fixture.reconciler.stop()
        for metadata in (each["metadata"] for each in saved):
            self.patch(OBJECTS, metadata["name"], metadata={"finalizers": None})
            self.kubectl("delete", OBJECTS, metadata["name"])
            if older:
                metadata["labels"].pop("lvmd.io/volume-id", None)
                for key in ("protected", "backup", "persistent-volume", "volume-content"):
                    metadata["annotations"].pop(f"lvmd.io/{key}", None)
        self.fixture.reconciler.start()
        return list(saved)

    def create_again(self, saved: list[dict[str, Any]]) -> None:
        self.kubectl("create", "--filename=-", input="\n".join(map(json.dumps, saved)))

    def check_survives(self, accident: Callable[[], None]) -> None:
        claim = self.written_claim()
        handle = claim.handle()
        content = self.back_up(claim.name)
        checksum, backups = self.checksum(handle), self.backups(claim.name)

        accident()
        self.kubectl("wait", OBJECTS, "--all", "--for=condition=Ready", "--timeout=300s")
        self.assertEqual((self.volumes(), self.backups(claim.name)), ({handle: "8.00m"}, backups))
        self.assertNotEqual(claim.logical_volume()["metadata"]["uid"], handle)
        _, exported = yaml.safe_load(self.fixture.node.shell("lvmctl export"))["items"]
        for key in ("accessModes", "capacity", "nodeAffinity", "storageClassName", "volumeMode"):
            self.assertEqual(exported["spec"][key], claim.volume()["spec"][key])

        claim.request("16Mi")
        self.wait_for_volumes({handle: "16.00m"})
        self.create(objects.snapshot(f"{self.name}-local", claim.name))
        restored = self.restore()
        self.wait_for_snapshot(f"{self.name}-local")
        self.assertEqual([self.checksum(handle), self.checksum(restored.handle())], [checksum] * 2)
        self.kubectl("delete", "volumesnapshots,persistentvolumeclaims", "--all", "--timeout=300s")
        self.wait_for_volumes({})
        self.assertEqual((self.snapshot_content(content), self.backups(claim.name)), (None, []))


@pytest.mark.long
class PersistentVolumes(RecoveryCase):
    def bind(self, name: str, handle: str) -> Claim:
        """A handwritten PersistentVolume, and its claim."""
        volume, claim = objects.static_volume(name, handle, "Block")
        volume["metadata"]["annotations"] = {"pv.kubernetes.io/provisioned-by": DRIVER}
        volume["spec"] |= {"storageClassName": THIN_AT_ONCE, "capacity": {"storage": "8Mi"},
                           "persistentVolumeReclaimPolicy": "Delete"}
        claim["spec"] |= {"storageClassName": THIN_AT_ONCE,
                          "resources": {"requests": {"storage": "8Mi"}}}
        self.addCleanup(self.eventually, "the LV is removed", lambda: handle not in self.volumes(),
                        self.volumes)
        self.kubectl("create", "--filename=-", input=json.dumps(volume))
        self.create(claim)
        bound = Claim(self.fixture.plane, name)
        self.wait_until_bound(bound)
        return bound

    def test_without_an_object(self) -> None:
        """[C-KEEP-3, R-LEDG-5]"""
        other, handle = self.written_claim("-other").handle(), str(uuid.uuid4())
        [node] = self.get("nodes")["items"]
        self.fixture.node.shell(f"lvcreate -q -n {handle} -V 8M -T {VOLUME_GROUP}/pool "
                              f"--addtag lvmd.v1:owner=kube/{node['metadata']['uid']}")
        claim = self.bind(self.name, handle)
        self.eventually("the orphan is due", lambda: handle not in self.volumes()
                        or "not removing 1" in self.fixture.reconciler.log(3), self.volumes)
        self.assertIn(handle, self.volumes())
        claim.request("16Mi")
        self.wait_for_volumes({other: "8.00m", handle: "16.00m"})

    def test_bound_again(self) -> None:
        """[C-KEEP-2, R-ONLINE-9, R-LEDG-7]"""
        first = self.written_claim("-first")
        self.patch("pv", first.volume_name, spec={"persistentVolumeReclaimPolicy": "Retain"})
        first.delete()
        self.kubectl("delete", "pv", first.volume_name)
        self.back_up(self.bind(self.name, first.handle()).name)
        self.assertEqual(len(self.backups(self.name)), 1)
        _, volume = yaml.safe_load(self.fixture.node.shell("lvmctl export"))["items"]
        self.assertEqual((volume["metadata"]["name"], volume["spec"]["claimRef"]["name"]),
                         (self.name, self.name))

    def test_two_with_one_handle(self) -> None:
        """[C-DELETE-3]"""
        first = self.written_claim("-first")
        handle = first.handle()
        self.patch("pv", first.volume_name, spec={"persistentVolumeReclaimPolicy": "Retain"})
        self.bind(self.name, handle).delete()
        self.eventually("the deletion is refused or done", lambda: handle not in self.volumes()
                        or "also has the handle" in self.kubectl("get", "events"), self.volumes)
        self.assertIn(handle, self.volumes())
        first.delete()
        self.kubectl("delete", "pv", first.volume_name)

    def test_a_refused_expansion(self) -> None:
        """[C-GROW-3]"""
        claim = self.make_claim(AT_ONCE, "8Mi")
        self.wait_until_bound(claim)
        self.fill(self.fixture.nodes[0], 8 * MIB)
        answer = self.fixture.controller.call("ControllerExpandVolume", volume_id=claim.handle(),
                                            capacity_range={"required_bytes": 512 * MIB})
        self.assertIn("OutOfRange", answer)
        self.make_room(self.fixture.nodes[0])
        self.kubectl("wait", OBJECTS, claim.volume_name, "--for=condition=Resized", "--timeout=300s")
        self.assertEqual(self.volumes()[claim.handle()], "8.00m")

    def test_a_copy_that_no_pod_could_mount(self) -> None:
        """[C-KEEP-4]"""
        raw = self.written_claim("-raw")
        self.mode = "Filesystem"
        for source, remedy in ((raw, "volumeMode: Block"), (self.written_claim(), "fstype: ext4")):
            self.create(objects.snapshot(source.name, source.name))
            handle = self.wait_for_snapshot(source.name)["status"]["snapshotHandle"]
            self.assertIn(remedy, self.fixture.controller.call(
                "CreateVolume", name="copy", volume_content_source={"snapshot": {"snapshot_id": handle}},
                volume_capabilities=[{"mount": {"fs_type": "xfs"},
                                      "access_mode": {"mode": "SINGLE_NODE_WRITER"}}]))

    def test_a_copy_with_another_secret(self) -> None:
        """[C-KEEP-4]"""
        for name in ("first", "second"):
            secret, encrypted = objects.storage_class(name, {"device-class": "thin"}, key=name * 4)
            self.create(secret)
            self.create(encrypted | {"volumeBindingMode": "Immediate"})
        self.wait_until_bound(self.make_claim("first", "8Mi"))
        self.create(objects.snapshot(self.name, self.name))
        self.wait_for_snapshot(self.name)
        right, wrong = (self.make_claim(name, "8Mi", f"-{name}", objects.of_snapshot(self.name))
                        for name in ("first", "second"))
        self.wait_until_bound(right)
        self.wait_for_event(wrong.uid, "ProvisioningFailed", "the Secret default/first")

    def test_an_export_guesses_nothing(self) -> None:
        node, (first, second) = self.fixture.node, (str(uuid.uuid4()) for _ in range(2))
        for name in (first, second, "of-the-host"):
            node.shell(f"lvcreate -q -n {name} -V 8M -T {VOLUME_GROUP}/pool")
            self.addCleanup(node.shell, f"lvremove -qf {VOLUME_GROUP}/{name}")

        def check_skips(options: str, reason: str) -> None:
            code, output = node.run(f"lvmctl export {options}")
            self.assertEqual((code, "items: []" in output, reason in output), (1, True, True), output)

        check_skips("of-the-host", "belongs to the host")
        check_skips("", "--claim")
        for name in (first, second):
            node.shell(f"lvchange -q --addtag lvmd.v1:claim=default/twice {VOLUME_GROUP}/{name}")
        check_skips(f"{first} --claim default/data", "--storage-class")
        check_skips("--storage-class thin", "--volume-mode")
        options = "--storage-class thin --volume-mode Block"
        check_skips(options, "also has the claim")
        created = self.kubectl("create", "--filename=-", "--dry-run=server",
                               input=node.shell(f"lvmctl export {options} --claims {first}"))
        self.assertIn("persistentvolumeclaim/twice", created)
