"""Cases like those of test_transfers.py and long_transfer_faults.py that take many minutes. The ids
in brackets are rules of docs/internals/protocol.md."""

import unittest
from typing import Any

from tests.node.support.stores import SlowRelay
from tests.node.support.transfer_case import RepositoryCase, TransferCase
from tests.node.support.transfer_node import MIB, Target, local, new_id, remote
from tests.node.support.tree_case import LOST, TreeCase
from tests.support import documents


class Trees(TreeCase):
    """The same as the case for ext4 in test_transfers.py."""

    def test_xfs_over_rest_with_a_user_and_a_ca_while_its_origin_is_written(self) -> None:
        """[P-XFER-5, P-XFER-7, P-XFER-9, P-XFER-10, P-XFER-18, P-MOUNT-6]"""
        self.there_and_back("xfs", remote(self.rest(), "xfs"))

    def test_btrfs_into_a_local_folder(self) -> None:
        """[P-XFER-4, P-XFER-7, P-XFER-9, P-XFER-10, P-XFER-18]"""
        self.there_and_back("btrfs", local("btrfs"), verify=False)

    def test_a_file_system_can_be_stored_as_blocks(self) -> None:
        """[P-XFER-7, P-XFER-9]"""
        node, target = self.node, local("as-blocks")
        node.source("fs", "xfs", 512, hole_mib=16)
        node.unmount("fs")
        node.snapshot("fs", "fs-snap")
        backup = node.succeed(node.start("StartBackup", target, name="fs-snap", device_class="thin",
                                         mode="MODE_BLOCKS"))
        self.assertEqual(backup["mode"], "MODE_BLOCKS")
        node.make("fs-back", 512, "other")
        node.succeed(node.start("StartRestore", target, name="fs-back", device_class="other",
                                snapshot_id=backup["snapshot_id"]))
        node.shell("cmp /dev/vg_a/fs-snap /dev/vg_b/fs-back")


class Repository(RepositoryCase):
    """What is stored, stored again, and deleted."""

    def test_a_second_backup_stores_what_has_changed(self) -> None:
        """[P-XFER-7]"""
        target = local("again")
        origin = self.node.source("again", "ext4", 512)
        self.node.shell(f"head -c 40M /dev/urandom >{origin}/random; sync")
        self.node.snapshot("again", "again-1")
        self.back_up("again-1", target)
        first = self.used(target)
        self.node.shell(f"head -c 1M /dev/urandom >{origin}/more; sync")
        self.node.snapshot("again", "again-2")
        self.back_up("again-2", target)
        self.assertLess(self.used(target) - first, 4 * MIB)
        self.assertEqual(len(self.node.snapshots(target)), 2)
        self.node.unmount("again")

    def test_block_restore_preserves_offsets_and_holes(self) -> None:
        """[P-XFER-7, P-XFER-8, P-XFER-9, P-XFER-10]"""
        node, target = self.node, local("blocks")
        node.make("raw", 128)
        node.trees.make_blocks("/dev/vg_a/raw")
        node.snapshot("raw", "raw-snap")
        backup = self.back_up("raw-snap", target)
        self.assertEqual((backup["mode"], backup["fs_type"]), ("MODE_BLOCKS", ""))
        self.assertIn("lvmd.v1.mode=blocks", node.snapshots(target)[0]["tags"])
        self.assertLess(self.used(target), 8 * MIB)
        node.make("raw-back", 128)
        restored = node.succeed(node.start("StartRestore", target, name="raw-back",
                                           device_class="thin", backup_id=backup["id"]))
        self.assertEqual(restored["verification"]["result"], "RESULT_MATCHES", restored)
        node.shell("cmp /dev/vg_a/raw-snap /dev/vg_a/raw-back")
        used = node.shell("lvs --noheadings -o data_percent vg_a/raw-back")
        self.assertLess(float(used), 10)

    def test_a_deletion_takes_the_backup_and_its_space_and_can_be_repeated(self) -> None:
        """[P-XFER-11]"""
        node, target = self.node, local("deleted")
        origin = node.source("deleted", "ext4", 512, hole_mib=1)
        node.shell(f"head -c 24M /dev/urandom >{origin}/random; sync")
        node.unmount("deleted")
        node.snapshot("deleted", "deleted-snap")
        backup = self.back_up("deleted-snap", target)
        before = self.used(target)
        for _ in range(2):
            node.succeed(node.start("DeleteBackup", target, backup_id=backup["id"]))
        self.assertEqual(node.snapshots(target), [])
        self.assertLess(self.used(target), before - 20 * MIB)
        self.assert_nothing_left(target)
        node.succeed(node.start("DeleteBackup", local("never-made"), backup_id=backup["id"]))
        self.assertEqual(node.run("ls -d /var/lib/lvmd/repositories/never-made")[0], 2)


class Document(TransferCase):
    def test_the_commands_of_the_manual_as_they_stand(self) -> None:
        """The blocks of docs/reference/grpcurl.md, one after another, in one shell."""
        blocks = [documents.block(f"grpcurl-{name}") for name in (
            "function", "create", "grow", "usage", "backup", "watch", "restore", "list", "check",
            "delete")]
        begun, deleted = "".join(blocks[:-1]), blocks[-1]
        self.node.shell("set -euo pipefail\n" + begun)
        alone = documents.block("restic-alone")
        self.assertIn("hello", self.node.shell(f"set -euo pipefail\n{alone}"))
        self.assertEqual(self.node.shell("cat /tmp/back/file"), "hello")
        said = self.node.shell("set -euo pipefail\n" + blocks[0] + deleted)
        self.assertIn('"PHASE_SUCCEEDED"', said)


class Holes(TransferCase):
    def test_a_hole_of_4_gib_is_stored_compared_and_restored_as_a_hole(self) -> None:
        """[P-XFER-7, P-XFER-9, P-XFER-10]"""
        node, target = self.node, local("ext4-hole")
        node.source("ext4-hole", "ext4", 512, hole_mib=4096)
        node.unmount("ext4-hole")
        node.snapshot("ext4-hole", "ext4-snap")
        backup = node.succeed(node.start("StartBackup", target, name="ext4-snap",
                                         device_class="thin", verify=True))
        node.make("ext4-back", 512, "other")
        node.succeed(node.start("StartRestore", target, name="ext4-back",
                                device_class="other", backup_id=backup["id"]))
        left, right = node.mount("ext4-snap"), node.mount("ext4-back", "other")
        self.assertEqual(node.trees.differences(left, right), LOST)
        node.unmount("ext4-snap")
        node.unmount("ext4-back", "other")


class Waiting(TransferCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.node.make("data", 256)
        origin = cls.node.mount("data", fs_type="ext4", format=True)
        cls.node.shell(f"head -c 60M /dev/urandom >{origin}/file; sync")
        cls.node.unmount("data")
        cls.node.snapshot("data", "data-snap")

    def back_up(self, target: Target, identity: str = "") -> dict[str, Any]:
        return self.node.end(self.node.start("StartBackup", target, identity, name="data-snap",
                                             device_class="thin"))

    def test_a_backup_without_progress_fails_after_10_minutes(self) -> None:
        """[P-XFER-14]"""
        store = self.s3()
        with SlowRelay(self.node, store.port, 1 << 20) as relay:
            identity = new_id()
            started = self.node.start("StartBackup", remote(store, "stalled", relay.port), identity,
                                      name="data-snap", device_class="thin")
            self.node.await_copying(started, 1)
            self.node.shell(f"systemctl kill -s STOP {relay.unit}")
            ended = self.node.end(started, 900)
            self.node.shell(f"systemctl kill -s CONT {relay.unit}")
        self.assert_failed(ended, "SnapshotExecutionFailed", "Stalled", transient=True)
        self.assert_nothing_left(None, "vg_a/data-snap")
        self.assertEqual(self.back_up(remote(store, "stalled"))["phase"], "PHASE_SUCCEEDED")


if __name__ == "__main__":
    unittest.main()
