"""The Node has the free capacity of its node. The ids in brackets are rules of
docs/internals/reconciler.md."""

import json

import pytest

from tests.kubernetes.api.support import node_capacity
from tests.kubernetes.api.support.case import Case
from tests.kubernetes.api.support.fixture import NODE, VOLUME_GROUP
from tests.kubernetes.api.support.node_capacity import LEGACY_PREFIX, PREFIX


@pytest.mark.long
class NodeCapacity(Case):
    def wait_until_true(self) -> None:
        for prefix in (PREFIX, LEGACY_PREFIX):
            self.eventually(f"the Node says what LVM says, with {prefix}", lambda: (
                node_capacity.told(self.fixture, prefix) == node_capacity.true(self.fixture)),
                lambda: f"Node: {node_capacity.told(self.fixture, prefix)}, "
                        f"LVM: {node_capacity.true(self.fixture)}")

    def test_annotations_follow_lvm(self) -> None:
        """[R-CAP-1, R-CAP-2]"""
        volume, thin = self.volume(), self.volume("-thin")
        self.wait_until_true()
        volume.create(self.spec("64Mi"))
        thin.create(self.spec("64Mi", "thin"))
        self.wait_for_size(volume, "64Mi")
        self.wait_for_size(thin, "64Mi")
        self.wait_until_true()
        self.fixture.machine.run(f"lvcreate -q -y -n by-hand -L 32M {VOLUME_GROUP}", check=True)
        self.addCleanup(self.fixture.machine.run, f"lvremove -q -y {VOLUME_GROUP}/by-hand")
        self.wait_until_true()

    def test_a_recreated_node_gets_its_annotations_again(self) -> None:
        """[R-CAP-5]"""
        plane = self.fixture.plane
        self.wait_until_true()
        before = json.loads(plane.kubectl("get", "node", NODE, "--output=json"))
        plane.kubectl("delete", "node", NODE)
        plane.kubectl("create", "--filename=-", input=json.dumps(
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE}}))
        self.wait_until_true()
        after = json.loads(plane.kubectl("get", "node", NODE, "--output=json"))
        self.assertNotEqual(before["metadata"]["uid"], after["metadata"]["uid"])

    def test_removed_or_changed_annotations_are_restored(self) -> None:
        """[R-CAP-5]"""
        self.wait_until_true()
        self.fixture.plane.kubectl("annotate", "--overwrite", "node", NODE, f"{PREFIX}thick-",
                                 f"{LEGACY_PREFIX}thin=1")
        self.wait_until_true()

    def test_a_stale_annotation_is_removed_at_startup(self) -> None:
        """[R-CAP-2, R-CAP-3]"""
        self.addCleanup(self.fixture.reconciler.start)
        self.fixture.reconciler.stop()
        self.fixture.plane.kubectl("annotate", "--overwrite", "node", NODE, f"{PREFIX}gone=1",
                                 f"{LEGACY_PREFIX}gone=1",
                                 f"{PREFIX}thick=1", "example.com/other=1")
        self.fixture.reconciler.start()
        self.wait_until_true()
        node = json.loads(self.fixture.plane.kubectl("get", "node", NODE, "--output=json"))
        self.assertEqual(node["metadata"]["annotations"]["example.com/other"], "1")
