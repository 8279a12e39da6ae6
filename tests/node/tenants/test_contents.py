"""lvmd trusts neither the bytes in a volume nor a caller other than root, and never replaces data
by emptiness."""

import hashlib
import json
import shlex
import struct
import unittest
import zlib
from typing import Any

import pytest

from tests.node.support.transfer_node import CONFIG, GROUP, MIB, MOUNTS, TransferNode, local, new_id
from tools.testbed.grpc_call import SOCKET, Answer, answer, call
from tools.testbed.node import machine

_KUBELET = "/var/lib/kubelet"
_CSI = f"{_KUBELET}/plugins/kubernetes.io/csi"
_REPOSITORY = local("contents")
_PANIC = "mkfs.ext4 -q -F -e panic {0} && debugfs -w -R 'clri <2>' {0}"


def _staging(name: str) -> str:
    return f"{_CSI}/topolvm.io/{hashlib.sha256(name.encode()).hexdigest()}/globalmount"


def _capability(**access: Any) -> dict[str, Any]:
    return {"access_mode": {"mode": "SINGLE_NODE_WRITER"}, **access}


def _end_of_gpt(sectors: int) -> bytes:
    """The last 33 sectors of a disk with an empty GPT: the copies of the entries and the header."""
    entries = bytes(128 * 128)
    header = bytearray(struct.pack("<8s4I4Q16sQ3I", b"EFI PART", 0x10000, 92, 0, 0, sectors - 1, 1, 34,
                                   sectors - 34, b"disk", sectors - 33, 128, 128, zlib.crc32(entries)))
    struct.pack_into("<I", header, 16, zlib.crc32(header))
    return entries + header.ljust(512, b"\0")


class Contents(unittest.TestCase):
    node: TransferNode

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = TransferNode(cls.enterClassContext(machine()),
                                GROUP, CONFIG + "csi: {}\n")

    def check(self, answered: Any, code: str = "OK", *parts: str) -> None:
        self.assertEqual(answered.code, code, answered)
        for part in parts:
            self.assertIn(part, answered.message)

    def csi(self, method: str, name: str, **request: Any) -> Answer:
        return call(self.node.machine, f"csi.v1.Node/{method}", {"volume_id": name, **request},
                    socket=f"{_KUBELET}/plugins/topolvm.io/csi.sock")

    def as_member(self, method: str, **request: Any) -> Answer:
        """Calls as the reconciler's pod does."""
        return answer(*self.node.run(
            "setpriv --reuid 65532 --regid lvmd --clear-groups grpcurl -plaintext -format-error "
            f"-d {shlex.quote(json.dumps(request))} unix://{SOCKET} {method}"))

    def stage(self, name: str, fs_type: str = "ext4") -> Answer:
        self.node.shell(f"mkdir -p {_staging(name)}")
        return self.csi("NodeStageVolume", name, staging_target_path=_staging(name),
                        volume_capability=_capability(mount={"fs_type": fs_type}))

    def unstage(self, name: str) -> None:
        self.check(self.csi("NodeUnstageVolume", name, staging_target_path=_staging(name)))

    def publish_block(self, name: str) -> Answer:
        self.node.shell(f"mkdir -p {_CSI}/volumeDevices/{{staging,publish}}/{name}")
        return self.csi("NodePublishVolume", name, volume_capability=_capability(block={}),
                        staging_target_path=f"{_CSI}/volumeDevices/staging/{name}",
                        target_path=f"{_CSI}/volumeDevices/publish/{name}/1234-5678")

    def clone(self, source: str, name: str) -> Any:
        return self.node.call("CreateLVSnapshot", name=name, device_class="thin",
                              source_volume=source, access_type="rw")

    def back_up(self, name: str, mode: str = "MODE_AUTO") -> dict[str, Any]:
        """Backs up a new snapshot of the volume."""
        snapshot = f"snap-{new_id()[:8]}"
        self.node.snapshot(name, snapshot)
        return self.node.end(self.node.start("StartBackup", _REPOSITORY, name=snapshot,
                                             device_class="thin", mode=mode))

    def assert_copied(self, backup: dict[str, Any], mode: str) -> None:
        self.assertEqual((backup["phase"], backup["mode"]), ("PHASE_SUCCEEDED", mode), backup)

    def restore(self, backup: dict[str, Any], name: str, device_class: str = "thin") -> Any:
        return self.node.end(self.node.start("StartRestore", _REPOSITORY, name=name,
                                             device_class=device_class, backup_id=backup["id"]))

    def tags(self, volume: str) -> str:
        return self.node.shell(f"lvs --noheadings -o lv_tags {volume}")

    @pytest.mark.long
    def test_a_block_volume_that_panics_the_kernel_is_copied_as_blocks(self) -> None:
        """[P-TAG-9, P-XFER-26, P-MOUNT-5]"""
        self.node.make("panic", 8)
        self.check(self.publish_block("panic"))
        self.node.shell(_PANIC.format("/dev/vg_a/panic"))
        self.check(self.clone("panic", "panic-clone"))
        self.assert_copied(self.back_up("panic-clone"), "MODE_BLOCKS")
        self.check(self.as_member("lvmd.v1.MountService/Mount", name="panic-clone",
                                  device_class="thin"), "PERMISSION_DENIED")
        self.check(self.as_member("proto.LVService/CreateLVSnapshot", name="plain", device_class="thin",
                                  source_volume="panic", access_type="rw"), "PERMISSION_DENIED", "UUID")
        self.check(self.stage("panic-clone"), "FAILED_PRECONDITION")

    @pytest.mark.long
    def test_a_block_volume_is_restored_byte_for_byte_onto_used_extents(self) -> None:
        """[P-TAG-9, P-XFER-9, P-XFER-26]"""
        node = self.node
        node.make("guest", 16)
        self.check(self.publish_block("guest"))
        node.shell("mkfs.ext4 -q -L guest /dev/vg_a/guest")
        self.assertIn("raw block volume", self.back_up("guest", "MODE_FILES")["error"]["message"])
        backup = self.back_up("guest")
        node.make("guest-back", 16, "other")
        node.shell("dd if=/dev/urandom of=/dev/vg_b/guest-back bs=1M seek=1 count=15 conv=fsync")
        self.assert_copied(self.restore(backup, "guest-back", "other"), "MODE_BLOCKS")
        node.shell("cmp /dev/vg_a/guest /dev/vg_b/guest-back")
        self.assertIn("lvmd.v1:mode=block", self.tags("vg_b/guest-back"))
        node.shell("blkdiscard -f -z -l 1M /dev/vg_b/guest-back")
        self.assertEqual(self.restore(backup, "guest-back", "other")["error"]["reason"], "NotBlank")
        self.check(self.stage("guest-back"), "FAILED_PRECONDITION", "raw block device")

    @pytest.mark.long
    def test_a_volume_of_topolvm_is_copied_as_blocks_until_kubelet_has_mounted_it(self) -> None:
        """[P-XFER-26]"""
        name = new_id()
        self.node.shell(f"lvcreate -V 8M -n {name} vg_a/pool && mkfs.ext4 -q /dev/vg_a/{name}")
        self.node.make(name, 8)
        self.node.mount(name)
        self.assert_copied(self.back_up(name), "MODE_BLOCKS")
        self.node.shell(f"mount --mkdir /dev/vg_a/{name} {_staging(name)}")
        self.check(self.csi("NodeGetVolumeStats", name, volume_path=_staging(name)))
        self.assert_copied(self.back_up(name), "MODE_FILES")

    @pytest.mark.long
    def test_a_file_that_is_only_in_the_journal_is_not_lost(self) -> None:
        """[P-XFER-26]"""
        node = self.node
        for kind, size in (("ext4", 16), ("xfs", 300), ("btrfs", 128)):
            with self.subTest(kind):
                name = f"crashed-{kind}"
                for volume in (kind, name, f"{name}-back"):
                    node.make(volume, size)
                target = node.mount(kind, fs_type=kind, format=True)
                if kind != "btrfs":
                    node.shell(f"touch {target}/early")
                    self.assert_copied(self.back_up(kind), "MODE_FILES")
                write = f"echo precious >{target}/file && sync {target}/file"
                # btrfs cannot be shut down, and its superblock is at the start of the copy.
                node.shell(f"mount -o remount,commit=3600 {target} && sync && {write}"
                           if kind == "btrfs" else f"{write} && xfs_io -x -c shutdown {target}")
                node.shell(f"dd if=/dev/vg_a/{kind} of=/dev/vg_a/{name} bs=1M iflag=direct "
                           "conv=sparse,fsync")
                node.unmount(kind)
                node.must("RemoveLV", name=kind, device_class="thin")
                self.assertIn("journal", self.back_up(name, "MODE_FILES")["error"]["message"])
                self.assert_copied(self.restore(self.back_up(name), f"{name}-back"), "MODE_BLOCKS")
                self.assertIn(f"lvmd.v1:fs={kind}", self.tags(f"vg_a/{name}-back"))
                self.assertEqual(node.shell(f"cat {node.mount(f'{name}-back')}/file"), "precious")
                node.unmount(f"{name}-back")
                self.assert_copied(self.back_up(f"{name}-back"), "MODE_FILES")

    def expand_over_a_signature(self, kind: str, size: int, staged_before: bool) -> None:
        node, name = self.node, new_id()
        node.make("old", 2 * size, "other")
        sectors = 2 * size * MIB // 512
        node.write("/run/case/gpt", _end_of_gpt(sectors))
        node.shell(f"dd if=/run/case/gpt of=/dev/vg_b/old seek={sectors - 33} conv=fsync")
        node.must("RemoveLV", name="old", device_class="other")
        node.make(name, size, "other")
        if staged_before:
            self.check(self.stage(name, kind))
        node.must("ResizeLV", name=name, device_class="other", size_bytes=2 * size * MIB)
        self.unstage(name)
        self.assertIn("gpt", node.shell(f"wipefs /dev/vg_b/{name}"))
        self.check(self.stage(name, kind))

    @pytest.mark.long
    def test_an_old_signature_in_added_extents_is_ignored(self) -> None:
        """[P-MOUNT-4]"""
        self.expand_over_a_signature("ext4", 64, staged_before=True)

    @pytest.mark.long
    def test_an_old_signature_prevents_neither_mkfs_nor_another_file_system(self) -> None:
        """[P-MOUNT-4, P-MOUNT-7]"""
        for kind, size, staged in (("xfs", 300, True), ("xfs", 152, False), ("btrfs", 64, False)):
            with self.subTest(kind=kind, staged=staged):
                self.expand_over_a_signature(kind, size, staged)

    @pytest.mark.long
    def test_a_volume_on_the_extents_of_a_zfs_disk(self) -> None:
        """[P-CREATE-7]: each of the 256 uberblocks at the end is a signature."""
        self.node.make("zfs", 64, "other")
        uberblock = struct.pack("<Q", 0xBAB10C).ljust(1024, b"\0")
        self.node.write("/run/case/zfs", 2 * (bytes(128 << 10) + 128 * uberblock))
        self.node.shell("dd if=/run/case/zfs of=/dev/vg_b/zfs bs=512k seek=127 conv=fsync")
        self.node.must("RemoveLV", name="zfs", device_class="other")
        self.node.make("next", 64, "other")

    @pytest.mark.long
    def test_a_new_file_system_is_not_mounted_without_its_record(self) -> None:
        """[P-TAG-9]"""
        self.node.make("locked", 8)
        lock = "/run/lock/lvm/V_vg_a"
        self.node.shell(f"systemd-run -q --unit=holder flock {lock} sleep infinity; "
                        f"while flock -n {lock} true; do sleep 0.1; done")
        first = self.stage("locked")
        self.node.shell(f"systemctl stop holder && ! mountpoint {_staging('locked')}")
        self.check(first, "ABORTED")
        self.check(self.stage("locked"))
        self.assertIn("lvmd.v1:fs=ext4", self.tags("vg_a/locked"))

    def test_a_volume_that_had_a_file_system_is_formatted_only_on_purpose(self) -> None:
        """[P-TAG-9, P-MOUNT-25]"""
        node = self.node
        node.make("used", 16)
        self.check(self.stage("used"))
        self.unstage("used")
        node.shell("blkdiscard -f -z -l 1M /dev/vg_a/used")
        self.check(self.clone("used", "used-clone"))
        self.check(self.stage("used-clone"), "FAILED_PRECONDITION")
        refused = self.stage("used")
        self.check(refused, "FAILED_PRECONDITION", "e2fsck")
        node.shell(refused.message.split("`")[3])
        self.check(self.stage("used"))

    @pytest.mark.long
    def test_a_damaged_volume_without_a_record_is_not_formatted(self) -> None:
        """[P-MOUNT-25]"""
        for kind, size in (("ext4", 32), ("ext4", 600), ("xfs", 1024), ("btrfs", 128)):
            with self.subTest(kind=kind, size=size):
                name = new_id()
                self.node.shell(f"lvcreate -V {size}M -n {name} vg_a/pool && cd /dev/vg_a && "
                                f"mkfs.{kind} -q {name} && blkdiscard -f -z -l 1M {name}")
                # The reply to a change brings the newest state.
                self.node.make(name, size)
                self.check(self.stage(name, kind), "FAILED_PRECONDITION", f"({kind})")

    @pytest.mark.long
    def test_a_degraded_group_blocks_no_staging(self) -> None:
        """[P-TAG-9]"""
        node, files, raw, disk = self.node, new_id(), new_id(), "/dev/disk/by-id/virtio-data2"
        for name in (files, raw, "no-claim"):
            node.make(name, 8, "other")
        self.addCleanup(node.shell, "vgreduce --removemissing -f vg_b && "
                        "until lvmd health; do sleep 0.2; done")
        node.shell(f"mkfs.ext4 -q /dev/vg_b/{files} && vgextend vg_b {disk} && "
                   f"blkdiscard -f -z -l 2M {disk} && while lvmd health; do sleep 0.2; done")
        self.check(self.stage(files))
        self.check(self.publish_block(raw))
        self.check(self.publish_block("no-claim"), "UNAVAILABLE")
        self.assertNotIn("lvmd.v1:fs", self.tags(f"vg_b/{files}"))

    def test_nothing_reads_a_volume_during_its_restore(self) -> None:
        """[P-CSI-12]"""
        node = self.node
        node.shell("lvcreate -V 8M -n half --addtag lvmd.v1:restore=r1 vg_a/pool")
        self.check(self.clone("half", "half-clone"), "UNAVAILABLE", "r1")
        self.check(call(node.machine, "lvmd.v1.MountService/Mount", {
            "name": "half", "device_class": "thin", "fs_type": "ext4", "format": True}),
            "UNAVAILABLE", "r1")
        self.check(node.start("StartBackup", _REPOSITORY, name="half", device_class="thin"),
                   "UNAVAILABLE", "r1")

    @pytest.mark.long
    def test_a_mount_that_cannot_be_reached_is_not_absent(self) -> None:
        """[P-CSI-41]"""
        node, pods = self.node, f"{_KUBELET}/pods"
        target = f"{pods}/1234-5678/volumes/kubernetes.io~csi/pvc-1/mount"
        node.make("linked", 8)
        node.shell(f"mkdir -p /srv/pods && ln -s /srv/pods {pods} && mkdir -p {target} && "
                   f"mkfs.ext4 -q /dev/vg_a/linked && mount /dev/vg_a/linked {target}")
        node.shell("chown 1000 /srv")
        self.check(self.csi("NodeUnpublishVolume", "linked", target_path=target),
                   "FAILED_PRECONDITION", "symbolic link")
        self.check(self.csi("NodeGetVolumeStats", "linked", volume_path=target),
                   "FAILED_PRECONDITION", "symbolic link")
        node.shell("chown 0 /srv")
        self.check(self.csi("NodeUnpublishVolume", "linked", target_path=target))
        self.assertEqual(node.run("findmnt /dev/vg_a/linked")[0], 1)
        node.shell(f"rm {pods} && mkdir -p {target} && mount /dev/vg_a/linked {target} && "
                   f"mount -t tmpfs cover {pods}")
        self.check(self.csi("NodeUnpublishVolume", "linked", target_path=target),
                   "FAILED_PRECONDITION", "hides it")

    def test_a_member_of_the_group_cannot_use_the_volumes_of_the_host(self) -> None:
        """[P-SOCK-9, P-CODE-15, P-MOUNT-2]"""
        node, root = self.node, {"name": "root", "device_class": "thin"}
        own = {"name": "own", "device_class": "thin"}
        transfer = {**root, "id": "theft", **_REPOSITORY.words()}
        node.shell("lvcreate -V 8M -n root vg_a/pool && mkfs.ext4 -q /dev/vg_a/root")
        for method, request in (
                ("proto.LVService/RemoveLV", root),
                ("proto.LVService/ResizeLV", {**root, "size_bytes": 16 * MIB}),
                ("proto.LVService/CreateLVSnapshot",
                 {**own, "source_volume": "root", "access_type": "rw"}),
                ("lvmd.v1.OwnerService/SetOwner", {**root, "owner": "me"}),
                ("lvmd.v1.MountService/Mount", root),
                ("lvmd.v1.TransferService/StartBackup", transfer),
                ("lvmd.v1.TransferService/StartRestore", {**transfer, "backup_id": "b"})):
            self.check(self.as_member(method, **request), "PERMISSION_DENIED", "only root")
        target = node.mount("root")
        node.make("own", 8)
        mount, unmount = "lvmd.v1.MountService/Mount", "lvmd.v1.MountService/Unmount"
        self.check(self.as_member(unmount, target=target), "PERMISSION_DENIED")
        self.check(self.as_member(unmount, target=f"{target}/lost+found"), "FAILED_PRECONDITION")
        self.check(self.as_member(mount, **own, fs_type="ext4", format=True))
        self.check(self.as_member(mount, **own, target=f"{target}/etc/nologin"),
                   "FAILED_PRECONDITION", "inside another mount")
        self.assertEqual(node.shell(f"ls {target}"), "lost+found")
        self.check(self.as_member(unmount, target=f"{MOUNTS}/own"))

    @pytest.mark.long
    def test_a_member_of_the_group_cannot_show_an_image_to_udev(self) -> None:
        """[P-SOCK-9]"""
        node, image, restored, clone = self.node, new_id(), new_id(), new_id()
        for name in (image, restored, "named"):
            node.make(name, 8)
        node.shell(f"mkfs.ext4 -q -L BOOT /dev/vg_a/{image}")
        backup = self.back_up(image)
        # udev reads that snapshot, whose name root has chosen.
        node.shell(f"lvremove -y -S origin={image} vg_a")
        for name, phase in (("named", "PHASE_FAILED"), (restored, "PHASE_SUCCEEDED")):
            self.check(self.as_member("lvmd.v1.TransferService/StartRestore", id=name, name=name,
                                      backup_id=backup["id"], device_class="thin", **_REPOSITORY.words()))
            ended = node.end(node.transfers("Get", {"operation": "OPERATION_RESTORE", "id": name}))
            self.assertEqual(ended["phase"], phase, ended)
        self.check(self.clone(restored, clone))
        for source in (restored, clone):
            self.check(self.as_member("proto.LVService/CreateLVSnapshot", name="copy", device_class="thin",
                                      source_volume=source, access_type="rw"), "PERMISSION_DENIED", "UUID")
        self.assertEqual(node.run("udevadm settle; test -e /dev/disk/by-label/BOOT")[0], 1)

    @pytest.mark.long
    def test_two_backups_of_one_btrfs_each_have_their_own_files(self) -> None:
        """[P-XFER-7]"""
        node = self.node
        node.make("days", 200)
        self.check(self.stage("days", "btrfs"))
        for day in ("monday", "tuesday"):
            node.shell(f"cd {_staging('days')}; echo {day} >day; head -c 6M /dev/urandom >{day}; sync")
            node.snapshot("days", day)
        self.unstage("days")
        first = node.start("StartBackup", _REPOSITORY, name="monday", device_class="thin")
        paused = node.shell("until pid=$(pgrep -f '[b]ackup --host=lvmd'); do sleep 0.1; done; "
                            "kill -STOP $pid; echo $pid")
        second = node.end(node.start("StartBackup", _REPOSITORY, name="tuesday", device_class="thin"))
        node.shell(f"kill -CONT {paused}")
        node.succeed(first)
        node.make("today", 200)
        self.assertEqual(self.restore(second, "today")["phase"], "PHASE_SUCCEEDED")
        self.check(self.stage("today", "btrfs"))
        self.assertEqual(node.shell(f"cat {_staging('today')}/day"), "tuesday")

    @pytest.mark.long
    def test_files_that_look_like_a_signature(self) -> None:
        """[P-MOUNT-4]"""
        self.node.make("files", 300)
        self.check(self.stage("files", "xfs"))
        self.node.write("/run/case/block", b"SKUL\xba\xbe\x00\x02".ljust(4096, b"\0") * 32)
        self.node.shell(f"for n in 1 2 3 4; do cp /run/case/block {_staging('files')}/$n; sync; done")
        self.unstage("files")
        self.assertIn("crypto_LUKS", self.node.shell("wipefs /dev/vg_a/files"))
        self.check(self.stage("files", "xfs"))
