"""The base class of the cases about scheduled backups and their store."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from tests.kubernetes.cluster.support.recovery_case import OBJECTS, THIN_AT_ONCE, RecoveryCase
from tests.kubernetes.support.backup_schedule import ACCOUNT, BackupSchedule
from tests.kubernetes.support.online_snapshots import CLASS, NAMESPACE, SECRET, OnlineSnapshots
from tools.image import compiler
from tools.testbed import paths
from tools.testbed.cluster import csi_controller, objects
from tools.testbed.cluster.fixtures import say
from tools.testbed.go.build import build
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports

_KEYS = {"RESTIC_PASSWORD": "of the tests", "AWS_ACCESS_KEY_ID": "AKIDOFTHESTORE",
         "AWS_SECRET_ACCESS_KEY": "the-secret-key"}
_NOBODY = 65534


class BackupStoreCase(RecoveryCase):
    """Each case has a new store, whose files are below `store`."""

    flags = ("--online-snapshots",)
    limit_seconds = 900.0

    def setUp(self) -> None:
        super().setUp()
        self.store = self.directory / "store"
        (self.store / "bucket").mkdir(parents=True)
        self.schedule = BackupSchedule("nightly", snapshotClass=CLASS, keep={"last": 2}, suspend=True)
        self.schedule.apply(self.fixture.plane)
        self.addCleanup(self.remove_backups)

    def serve(self, program: str, path: str = "") -> dict[str, Any]:
        """Starts a server for the store at a new address, and returns the storage that names it."""
        [self.port] = free_ports(1)
        address, url = f"127.0.0.1:{self.port}", f"http://{GUEST_VIEW_OF_HOST}:{self.port}"
        is_s3 = program == "versitygw"
        arguments = (["--port", address, "--quiet", "posix", str(self.store)] if is_s3
                     else ["--listen", address, "--no-auth", "--path", str(self.store)])
        self.server = ServerProcess(
            build(program, paths.CACHE / "go", say), arguments, self.directory / f"{self.port}.log",
            {"ROOT_ACCESS_KEY": _KEYS["AWS_ACCESS_KEY_ID"], "ROOT_SECRET_KEY": _KEYS["AWS_SECRET_ACCESS_KEY"]})
        self.addClassCleanup(self.server.stop)
        storage = ({"provider": "s3", "s3": {"endpoint": url, "bucket": "bucket", "secretName": SECRET}}
                   if is_s3 else {"provider": "rest", "rest": {"url": f"{url}/{path}", "secretName": SECRET}})
        self.use(storage)
        return storage

    def use(self, storage: dict[str, Any]) -> None:
        online = OnlineSnapshots(self.fixture.plane)
        online.apply({"apiVersion": "v1", "kind": "Secret",
                      "metadata": {"name": SECRET, "namespace": NAMESPACE}, "stringData": _KEYS})
        online.apply(online.storage(storage))

    def start_job(self) -> subprocess.Popen[str]:
        """With the account of the chart."""
        token = self.kubectl("create", "token", ACCOUNT, f"--namespace={csi_controller.NAMESPACE}").strip()
        kubeconfig = csi_controller.write_kubeconfig(self.fixture.plane, token, self.directory / "job")
        return subprocess.Popen([paths.INSTALL_TREE / "usr/bin/csi-controller", *self.schedule.arguments,
                                 f"--kubeconfig={kubeconfig}"], stderr=subprocess.PIPE, text=True)

    def run_job(self, code: int = 0) -> str:
        """Returns the log."""
        with self.start_job() as job:
            _, log = job.communicate()
        say(log)
        self.assertEqual(job.returncode, code, log)
        return log

    def lvmctl(self, command: str, location: str, **variables: str) -> str:
        """Runs a command without root, on a machine that has no lvmd."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder.chmod(0o777)
        shutil.copy(paths.INSTALL_TREE / "usr/bin/lvmctl", folder / "program")
        shutil.copy(build("restic", paths.CACHE / "go", say), folder / "restic")
        for name in compiler.LIBRARIES:
            shutil.copy(compiler.library(name), folder / name)
        (folder / "lvmd.yaml").write_text(f"transfers: {{restic: {folder}/restic}}\n")
        output = subprocess.run(
            ["bash", "-ec", f'lvmctl() {{ ./program --config lvmd.yaml "$@"; }}\n{command}'],
            cwd=folder, env=_KEYS | variables | {"PATH": f"{folder}:{os.defpath}", "LOCATION": location,
                                                   "HOME": str(folder), "LD_LIBRARY_PATH": str(folder)},
            user=_NOBODY if os.geteuid() == 0 else None, stdout=subprocess.PIPE, text=True, check=True)
        for file in folder.glob("backups.yaml"):
            shutil.copy(file, self.directory)
        return output.stdout

    def stored(self, path: str) -> set[str]:
        return {file.name for file in (self.store / path / "snapshots").iterdir()}

    def scheduled_claim(self, name: str = "data") -> str:
        """Returns the checksum of the claim in the namespace `default`."""
        claim = objects.claim(name, THIN_AT_ONCE, "8Mi", "Block")
        claim["metadata"]["labels"] = {"backup": "nightly"}
        self.create(claim)
        self.kubectl("wait", "pvc", name, "--for=jsonpath={.status.phase}=Bound", "--timeout=300s")
        handle = self.get(OBJECTS, self.get("pvc", name)["spec"]["volumeName"])["status"]["volumeID"]
        self.fixture.node.shell(f"dd if=/dev/urandom of=$(ls /dev/*/{handle}) bs=1M count=1 conv=fsync")
        return self.checksum(handle)

    def assert_restores(self, snapshot: str, checksum: str) -> None:
        claim = self.make_claim(THIN_AT_ONCE, "8Mi", "-restored", objects.of_snapshot(snapshot))
        self.wait_until_bound(claim)
        self.kubectl("wait", OBJECTS, claim.volume_name, "--for=condition=RestoreReady", "--timeout=300s")
        self.assertEqual(self.checksum(claim.handle()), checksum)

    def remove_backups(self) -> None:
        self.kubectl("delete", "pods", "--all", "--namespace=shop", "--timeout=300s")
        self.remove_objects_of_backups()
        self.kubectl("delete", "pvc", "--all", "--all-namespaces", "--timeout=300s")
        self.wait_for_volumes({})

    def remove_objects_of_backups(self) -> None:
        """The store keeps the backups, as if etcd had gone back."""
        for each in self.get(OBJECTS)["items"]:
            if each["spec"].get("accessType") == "ro" and "deletionTimestamp" not in each["metadata"]:
                self.kubectl("annotate", OBJECTS, each["metadata"]["name"], "lvmd.io/abandon=true")
                self.kubectl("delete", OBJECTS, each["metadata"]["name"])
        for kind in ("volumesnapshots", "volumesnapshotcontents"):
            self.kubectl("delete", kind, "--all", "--all-namespaces", "--timeout=300s")
