"""The base class of the cases about moves between two nodes."""

from __future__ import annotations

import functools
import tempfile
from pathlib import Path
from typing import Any

from tests.system.long_postgres import copy_postgres
from tools.testbed import paths
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.fixtures import kept
from tools.testbed.cluster.moves import Move, MovesFixture

from .two_nodes_case import TwoNodesCase
from .two_nodes_fixture import TwoNodesFixture


class DatabaseFixture(MovesFixture, TwoNodesFixture):
    """Also has a store for backups. Both nodes have PostgreSQL's programs in `postgres`."""

    reconciler_flags = ("--online-snapshots",)

    def _start_nodes(self) -> list[ClusterNode]:
        self._start_store()
        with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
            self.share = Path(folder)
            self.postgres = copy_postgres(self.share)
            return super()._start_nodes()


@functools.cache
def _fixture() -> DatabaseFixture:
    return kept(DatabaseFixture)


class MovesCase(TwoNodesCase):
    fixture: DatabaseFixture
    limit_seconds = 600.0

    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = _fixture()

    def setUp(self) -> None:
        super().setUp()
        self.kubectl = self.fixture.plane.kubectl

    def raw_claim(self, storage_class: str, mib: int, data_mib: int, suffix: str = "") -> Claim:
        """A block claim on the first node that begins with random data. It has no pod."""
        made = objects.claim(self.name + suffix, storage_class, f"{mib}Mi", "Block")
        made["metadata"]["annotations"] = {"volume.kubernetes.io/selected-node": self.first.name}
        self.addCleanup(self.wait_until_empty_of, made["metadata"]["name"])
        self.create(made)
        claim = Claim(self.fixture.plane, made["metadata"]["name"])
        self.wait_until_bound(claim)
        self.scribble(claim, data_mib)
        return claim

    def wait_until_empty_of(self, claim: str) -> None:
        def left() -> list[str]:
            listed = self.fixture.plane.read("/apis/topolvm.io/v1/logicalvolumes") or {}
            return [each["metadata"]["name"] for each in listed["items"] if each["metadata"].get(
                "annotations", {}).get("lvmd.io/claim") == f"default/{claim}"]

        self.eventually(f"the volumes of {claim} are removed", lambda: not left(), left)

    def scribble(self, claim: Claim, mib: int) -> None:
        self.first.node.shell(f"dd if=/dev/urandom of=/dev/{VOLUME_GROUP}/{claim.handle()} bs=1M "
                              f"count={mib} iflag=fullblock oflag=direct")

    def digest(self, node: ClusterNode, handle: str) -> str:
        return node.node.shell(f"dd if=/dev/{VOLUME_GROUP}/{handle} bs=1M iflag=direct status=none | md5sum")

    def hold_open(self, claim: Claim) -> None:
        """Keeps the source from being sealed until `close`, as a pod would."""
        self.addCleanup(self.close)
        self.first.node.shell(f"systemd-run -q --collect --unit=holder --service-type=exec "
                              f"-p StandardInput=file:/dev/{VOLUME_GROUP}/{claim.handle()} sleep infinity")

    def close(self) -> None:
        self.first.node.run("systemctl stop holder")

    def move(self, claim: Claim, node: ClusterNode, suffix: str = "", **spec: Any) -> Move:
        made = Move(self.fixture.plane, self.name + suffix).create([claim.name], node.name, **spec)
        self.addCleanup(made.delete)
        return made

    def wait_for_volumes(self, node: ClusterNode, *handles: str) -> None:
        self.eventually(f"{node.name} has only {handles}",
                        lambda: set(self.volumes(node)) == {"pool", *handles}, lambda: self.volumes(node))
