"""The base class of the cases about moves between two nodes."""

import functools
import tempfile
from pathlib import Path
from typing import Any

from tests.kubernetes.support.kubernetes_document import run_block
from tests.support.postgres import copy_postgres
from tools.testbed import paths
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.moves import Move, MovesFixture

from . import postgres
from .two_nodes_case import TwoNodesCase
from .two_nodes_fixture import TwoNodesFixture

# psql prints a row after its commit, into a file of the node. The pod ends by SIGKILL.
_LOAD = """
(until psql -c 'create table if not exists t (id uuid primary key, filler text)'; do sleep 1; done
 yes "insert into t select gen_random_uuid(), repeat('x', 999) returning id; select pg_sleep(0.2);" |
   psql -qAt >>/acks/file) &
"""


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

    def follow(self, block: str, **variables: str) -> str:
        done = run_block(self.fixture.plane, f"PATH=$PATH:{paths.INSTALL_TREE}/usr/bin\n{block}", **variables)
        say(done.stdout)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def advice(self, move: Move, claim: Claim, words: str) -> str:
        """Waits until the message of the claim has a command with these words, and returns it."""
        command = self.eventually(f"the move advises {words}", lambda: move.advice(claim.name, words), move.status)
        say(f"the move advises: {command}")
        return str(command)

    def start_database(self, storage_class: str) -> Claim:
        """PostgreSQL under load, in the pod db-0 on the first node."""
        made = objects.stateful_set("db", _LOAD + postgres.SERVER, objects.claim("data", storage_class, "1Gi"), 1)
        spec = made["spec"]["template"]["spec"]
        postgres.equip(spec, self.fixture.postgres)
        spec["volumes"].append({"name": "acks", "hostPath": {"path": "/run/acks"}})
        spec["containers"][0]["volumeMounts"].append({"name": "acks", "mountPath": "/acks"})
        for node in self.fixture.nodes:
            node.node.shell("rm -rf /run/acks; install -d -m 777 /run/acks")
            self.addCleanup(self.wait_for_volumes, node)
        self.addCleanup(self.kubectl, "delete", "pvc", "data-db-0")
        self.cordon(self.second)
        self.create(made)
        self.await_commits(0)
        self.uncordon(self.second)
        return Claim(self.fixture.plane, "data-db-0")

    def sql(self, statements: str) -> str:
        return self.in_pod(f"psql -Atc '{statements}'", "db-0")

    def acknowledged(self, node: int) -> set[str]:
        return {line for line in self.fixture.nodes[node].node.run("cat /run/acks/file")[1].split()
                if len(line) == 36}

    def await_commits(self, node: int) -> None:
        count = len(self.acknowledged(node)) + 5
        self.eventually("the database commits", lambda: len(self.acknowledged(node)) > count,
                        lambda: self.kubectl("logs", "db-0"))
