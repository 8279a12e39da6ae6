"""A namespace returns from its scheduled backups, also after the loss of etcd. The ids in brackets
are rules of docs/internals/csi.md and protocol.md (P-)."""

import json

from tests.kubernetes.cluster.support.backup_store_case import BackupStoreCase
from tests.kubernetes.support.online_snapshots import STORAGE
from tests.support import documents
from tools.testbed.cluster import objects
from tools.testbed.cluster.installation import THIN

_CHECKSUMS = f"sha256sum /files/file; head -c 1048576 {objects.DEVICE} | sha256sum"


class LostNamespace(BackupStoreCase):
    def test_a_namespace_and_etcd_are_deleted(self) -> None:
        """[C-SCHED-5, C-SNAP-6, C-NODE-5, P-XFER-33]"""
        def start_pod() -> None:
            self.kubectl("create", "serviceaccount", "reader", "--namespace=shop")
            pod = objects.pod("reader", "sleep infinity", {"/files": "data"})
            pod["spec"]["serviceAccountName"] = "reader"
            pod["spec"]["volumes"].append({"name": "raw", "persistentVolumeClaim": {"claimName": "raw"}})
            pod["spec"]["containers"][0]["volumeDevices"] = [{"name": "raw", "devicePath": objects.DEVICE}]
            self.kubectl("create", "--namespace=shop", "--filename=-", input=json.dumps(pod))
            self.kubectl("wait", "--namespace=shop", "pod/reader", "--for=condition=Ready", "--timeout=600s")

        def in_pod(script: str) -> str:
            return self.kubectl("exec", "--namespace=shop", "reader", "--", "sh", "-ec", script)

        def count() -> list[int]:
            return [len(self.stored(f"bucket/shop/{name}")) for name in ("data", "raw")]

        def check_recovery() -> str:
            warnings = self.lvmctl(f"exec 2>&1\n{documents.block('restore-export')}",
                                   f"s3:http://127.0.0.1:{self.port}/bucket", STORAGE=STORAGE)
            self.follow("restore-apply")
            start_pod()
            self.assertEqual(in_pod(_CHECKSUMS), checksums)
            self.run_job()
            return warnings

        def delete_namespace() -> None:
            self.kubectl("delete", "namespace", "shop", "--timeout=600s")
            self.wait_for_volumes({})

        storage = self.serve("versitygw")
        self.kubectl("create", "namespace", "shop")
        for claim in (objects.claim("data", THIN, "64Mi"), objects.claim("raw", THIN, "8Mi", "Block")):
            claim["metadata"]["labels"] = {"backup": "nightly"}
            self.kubectl("create", "--namespace=shop", "--filename=-", input=json.dumps(claim))
        start_pod()
        in_pod(f"for file in /files/file {objects.DEVICE}; do "
               "dd if=/dev/urandom of=$file bs=4096 count=256 conv=fsync; done")
        checksums = in_pod(_CHECKSUMS)
        self.run_job()
        delete_namespace()
        self.assertEqual(count(), [1, 1])
        check_recovery()
        delete_namespace()
        self.follow("restore-again")
        self.assertIn("has replaced another one", check_recovery())
        self.kubectl("delete", "crd", "volumesnapshots.snapshot.storage.k8s.io", "--timeout=600s")
        delete_namespace()

        self.rebuild_cluster()
        self.use(storage)
        self.schedule.apply(self.fixture.plane)
        check_recovery()
        self.assertEqual(count(), [4, 4])
