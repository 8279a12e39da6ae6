"""The base class of the cases that follow docs/guides/recover-cluster.md."""

import json
import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from tests.kubernetes.support.online_snapshots import CLASS, REPOSITORIES, SECRET, OnlineSnapshots
from tests.support import documents
from tools.testbed import paths
from tools.testbed.cluster import installation, objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.kube import NODE

from .claim_case import ClaimCase

OBJECTS = "logicalvolumes.topolvm.io"
THIN_AT_ONCE = "thin-at-once"


class RecoveryCase(ClaimCase):
    """The claims are raw block volumes without a pod, and the node has a storage for backups."""

    mode = "Block"
    flags: tuple[str, ...] = ("--online-snapshots", "--remove-orphans-after=10s")
    """Those of lvmd-reconciler."""

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.install_storage()
        cls.addClassCleanup(cls.run_with)
        cls.run_with(*cls.flags)

    @classmethod
    def install_storage(cls) -> None:
        online = OnlineSnapshots(cls.fixture.plane)
        online.install_component()
        online.install_storage({"provider": "local",
                                "local": {"path": REPOSITORIES, "secretName": SECRET}})
        [thin] = objects.storage_class(THIN_AT_ONCE, {"device-class": "thin"})
        online.apply(thin | {"volumeBindingMode": "Immediate"})

    @classmethod
    def run_with(cls, *flags: str) -> None:
        cls.fixture.reconciler.set_flags(*flags)
        cls.fixture.reconciler.restart()

    def setUp(self) -> None:
        super().setUp()
        self.kubectl = self.fixture.plane.kubectl
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def get(self, *words: str) -> dict[str, Any]:
        return dict(json.loads(self.kubectl("get", *words, "--output=json")))

    def patch(self, kind: str, name: str, **change: Any) -> None:
        self.kubectl("patch", kind, name, "--type=merge", f"--patch={json.dumps(change)}",
                     *(["--subresource=status"] if "status" in change else []))

    def follow(self, block: str, **variables: str) -> None:
        """Runs a block of the guide with kubectl."""
        self.run_commands(documents.block(block), **variables)

    def run_commands(self, commands: str, **variables: str) -> None:
        plane = self.fixture.plane
        subprocess.run(["bash", "-ec", commands], cwd=self.directory, check=True,
                       timeout=300, env={"PATH": f"{plane.kubectl_program.parent}:{os.defpath}",
                                         "KUBECONFIG": str(plane.kubeconfig), **variables})

    def follow_on_node(self, block: str, **variables: str) -> None:
        """Runs a block of the guide on the node, and fetches the file that it writes."""
        script = documents.block(block).replace("sudo ", "")
        self.fixture.node.shell(
            "".join(f"export {key}={shlex.quote(value)}; " for key, value in variables.items())
            + f"cd /root; {script}")
        name = script.rpartition(">")[2].strip()
        (self.directory / name).write_text(self.fixture.node.shell(f"cat /root/{name}"))

    def volumes(self) -> dict[str, str]:
        """The sizes of the LVs, such as 8.00m, by name."""
        text = self.fixture.node.shell(f"lvs --noheadings --units m -o name,size {VOLUME_GROUP}")
        return dict(line.split() for line in text.splitlines() if line.split()[0] != "pool")

    def wait_for_volumes(self, expected: dict[str, str]) -> None:
        self.eventually(f"the LVs are {expected}", lambda: self.volumes() == expected, self.volumes)

    def checksum(self, handle: str) -> str:
        return self.fixture.node.shell(f"head --bytes=1M /dev/{VOLUME_GROUP}/{handle} | sha256sum")

    def backups(self, claim: str) -> list[str]:
        """The IDs of restic's snapshots."""
        return self.fixture.node.shell(f"ls {REPOSITORIES}/default/{claim}/snapshots").split()

    def written_claim(self, suffix: str = "", storage_class: str = THIN_AT_ONCE) -> Claim:
        claim = self.make_claim(storage_class, "8Mi", suffix)
        self.wait_until_bound(claim)
        self.fixture.node.shell(
            f"dd if=/dev/urandom of=/dev/{VOLUME_GROUP}/{claim.handle()} bs=1M count=1 conv=fsync")
        return claim

    def back_up(self, claim: str) -> str:
        """Returns the name of the content. The snapshot has the name of the case."""
        self.create(objects.snapshot(self.name, claim, CLASS))
        content = self.wait_for_snapshot(self.name)
        self.eventually("the snapshot's LV is removed",
                        lambda: content["status"]["snapshotHandle"] not in self.volumes(),
                        self.volumes)
        return str(content["metadata"]["name"])

    def restore(self, suffix: str = "-restored") -> Claim:
        claim = self.make_claim(THIN_AT_ONCE, "8Mi", suffix, objects.of_snapshot(self.name))
        self.wait_until_bound(claim)
        self.kubectl("wait", OBJECTS, claim.volume_name, "--for=condition=RestoreReady",
                     "--timeout=300s")
        return claim

    def rebuild_cluster(self) -> None:
        """The pods of the old cluster still run."""
        fixture = self.fixture
        fixture.controller.stop()
        fixture.plane.restart(shutil.rmtree)
        fixture.controller.token = installation.install(fixture.plane, paths.CACHE / "go", self.manifests)
        self.install_storage()
        self.join(NODE)
        fixture.controller.start()

    def join(self, name: str) -> None:
        """Registers the host under this name."""
        [node] = self.fixture.nodes
        node.node.shell("systemctl stop kubelet")
        node.name = name
        node.start_kubelet()
        node.wait_until_ready()
        node.reconciler.stop()
        node.start_reconciler()
        self.run_with("--online-snapshots")
