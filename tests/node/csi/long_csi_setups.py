"""Other people's mount options, kubelet directories and volumes: one matrix for each kind. The ids
in brackets are rules of docs/internals/protocol.md."""

import json
import re
import uuid
from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import KUBELET, CsiNode, ok
from tests.node.support.setups import (  # noqa: F401 (fixtures)
    CLASSES, SOCKET, START, STOP, host, node, shared)
from tests.node.support.transfer_node import MIB, local
from tools.testbed.grpc_call import call


@pytest.mark.parametrize(("made", "fs_type", "flags", "shown"), [
    ("ext4", "ext4", "defaults,debug", "debug"),
    ("ext4", "", "data=ordered,noatime,noatime,nodiratime", "noatime"),
    ("ext4", "ext4", "usrquota,grpquota,acl,user_xattr,barrier=0,commit=60", "usrquota"),
    ("ext4", "ext4", "rw,nofail,_netdev,x-systemd.automount,nosymfollow,lazytime", "nosymfollow"),
    ("ext4", "ext4", "stripe=32,dioread_nolock,noinit_itable,discard,errors=continue", "discard"),
    ("ext4", "ext4", "prjquota", "prjquota"),
    ("ext4", "ext4", "ro,noload", "ro"),
    ("ext4", "ext4", 'context="u:r:t:s0:c1,c2",rootcontext=u:r:t:s0,discard', "discard"),
    ("ext3", "ext3", "data=journal", "errors=remount-ro"),
    ("xfs", "xfs", "nouuid,prjquota", "prjquota"),
    ("xfs", "", "wsync,inode64,logbsize=256k,allocsize=64k,uquota", "wsync"),
    ("xfs", "xfs", "ro,norecovery", "norecovery"),
    ("btrfs", "btrfs", "discard=async,noatime,max_inline=1m,compress=zstd:1", "compress=zstd:1"),
    ("btrfs", "", "nodatacow,space_cache=v2,ssd_spread,subvol=/,user_subvol_rm_allowed", "nodatacow"),
])
def test_mount_options(node: CsiNode, made: str, fs_type: str, flags: str, shown: str) -> None:
    """[P-CSI-44]"""
    node.make("a", 300)
    node.shell(f"mkfs.{made} -q /dev/vg_a/a")
    ok(node.stage("a", fs_type, flags))
    ok(node.publish("a", flags))
    assert shown in node.shell(f"findmnt -no OPTIONS {node.target('a')}").split(",")


def test_a_damaged_ext4_is_not_written_when_it_is_staged_for_a_rescue(node: CsiNode) -> None:
    """[P-CSI-33]"""
    node.make("a", 32)
    checksum = "dd if=/dev/vg_a/a bs=1M iflag=direct status=none | md5sum"
    node.shell("mkfs.ext4 -q /dev/vg_a/a && tune2fs -E force_fsck /dev/vg_a/a")
    before = node.shell(checksum)
    ok(node.stage("a", "ext4", "ro,noload"))
    assert node.shell(checksum) == before


def test_a_mount_option_that_the_administrator_permits(host: CsiNode) -> None:
    """[P-CFG-65]"""
    host.make("a", 300)
    host.make("log", 64)
    host.shell("mkfs.xfs -q -l logdev=/dev/vg_a/log /dev/vg_a/a")
    refused = host.stage("a", "xfs", "logdev=/dev/vg_a/log")
    assert (refused.code, "extra-mount-options" in refused.message) == ("INVALID_ARGUMENT", True)
    host.restart(CLASSES + "csi: {extra-mount-options: [logdev]}\n")
    ok(host.stage("a", "xfs", "logdev=/dev/vg_a/log"))


_SNAP = "/var/snap/microk8s/common/var/lib/kubelet"


@pytest.fixture
def bare(host: CsiNode) -> Iterator[CsiNode]:
    """lvmd is stopped, and kubelet has no directory."""
    clear = (f"{STOP}; for device in /dev/mapper/vg_*; do umount -qA $device; done; "
             f"umount -qR {KUBELET} /srv/disk; rm -rf {KUBELET} /srv/disk /var/snap /var/lib/k0s")
    host.shell(f"{clear}; mkdir -p /srv/disk; mount -t tmpfs -o mode=755 none /srv/disk")
    yield host
    host.shell(clear)


@pytest.mark.parametrize(("prepare", "configured", "used"), [
    (f"mkdir {KUBELET} /srv/disk/k; mount --bind /srv/disk/k {KUBELET}", KUBELET, KUBELET),
    (f"mkdir {KUBELET}; mount --bind {KUBELET} {KUBELET}; mount --make-rshared {KUBELET}", KUBELET, KUBELET),
    (f"ln -s /srv/disk {KUBELET}", KUBELET, KUBELET),
    (f"mkdir -m 700 {KUBELET} /srv/disk/pods; ln -s /srv/disk/pods {KUBELET}/pods", KUBELET, KUBELET),
    (f"mkdir {KUBELET} /srv/disk/p; ln -s ../../../srv/disk/p {KUBELET}/plugins", KUBELET, KUBELET),
    (f"mkdir -p {_SNAP}; ln -s {_SNAP} {KUBELET}", KUBELET, _SNAP),
    ("mkdir -p /var/lib/k0s/kubelet", "/var/lib/k0s/kubelet", "/var/lib/k0s/kubelet"),
])
def test_the_directory_of_kubelet(bare: CsiNode, prepare: str, configured: str, used: str) -> None:
    """[P-CSI-2, P-CSI-30, P-CSI-32, P-MOUNT-21]"""
    bare.shell(prepare)
    bare.write("/etc/topolvm/lvmd.yaml", CLASSES + f"csi: {{kubelet-root: {configured}}}\n")
    bare.shell(START)
    bare.await_serving()
    bare.kubelet = used
    bare.make("a", 32)
    ok(bare.stage("a"))
    for _ in range(2):
        ok(bare.publish("a"))
    bare.shell(f"cd {bare.target('a')} && setpriv --reuid 1000 touch file")
    ok(bare.csi("NodeGetVolumeStats", volume_id="a", volume_path=bare.target("a")))
    bare.must("ResizeLV", name="a", device_class="thin", size_bytes=64 * MIB)
    ok(bare.csi("NodeExpandVolume", volume_id="a", volume_path=bare.target("a")))
    [use] = call(bare.machine, "lvmd.v1.MountService/Watch", {}, seconds=5).response["volumes"]
    assert (use["staged"], use["publications"]) == (True, 1)
    ok(bare.unpublish("a"))
    ok(bare.unstage("a"))
    bare.must("RemoveLV", name="a", device_class="thin")


@pytest.mark.parametrize("prepare", [
    f"chown 1000 /srv/disk; ln -s /srv/disk/pods {KUBELET}/pods",
    f"chmod 777 {KUBELET}; ln -s /srv/disk/pods {KUBELET}/pods",
    f"chmod 1777 /srv/disk; ln -s pods /srv/disk/x; chown -h 1000 /srv/disk/x; ln -s /srv/disk/x {KUBELET}/pods",
    f"ln -s /srv/disk/absent {KUBELET}/pods",
])
def test_a_link_that_cannot_be_trusted(bare: CsiNode, prepare: str) -> None:
    """[P-CSI-30, P-CSI-41]"""
    bare.shell(f"mkdir {KUBELET} /srv/disk/pods; {prepare}; {START}")
    bare.await_serving()
    refused = bare.unpublish("a")
    assert (refused.code, "symbolic link" in refused.message) == ("FAILED_PRECONDITION", True), refused


def test_a_host_name_that_comes_late(host: CsiNode) -> None:
    """[P-CSI-7]"""
    def register() -> str:
        ok(call(host.machine, "pluginregistration.Registration/GetInfo", {},
                socket=f"{KUBELET}/plugins_registry/lvmd-topolvm.io-reg.sock"))
        return str(host.csi("NodeGetInfo").response["node_id"])

    host.shell("hostname localhost")
    host.restart()
    host.shell("hostname Worker-1.Example.org")
    assert register() == "worker-1.example.org"
    assert "has changed" not in host.shell("lvmd health")
    host.shell("hostname renamed")
    assert host.csi("NodeGetInfo").response["node_id"] == "worker-1.example.org"
    for command in ("lvmd health", "journalctl -u lvmd -p warning"):
        assert "name has changed to renamed" in host.shell(command)
    assert register() == "renamed"
    host.restart(CLASSES + "csi: {node-name: given}\n")
    host.shell("hostname vm")
    assert register() == "given"
    assert "has changed" not in host.shell("lvmd health")


def _await_listed(node: CsiNode, name: str, device_class: str) -> None:
    request = json.dumps({"device_class": device_class})
    node.shell(f"until lvmd health >/dev/null && grpcurl -plaintext -d '{request}' unix://{SOCKET} "
               f"proto.VGService/GetLVList | grep -q '\"{name}\"'; do sleep 0.2; done")


def _of_topolvm(node: CsiNode, earlier: str) -> str:
    """A volume as TopoLVM makes it, on the extents of a volume to which `earlier` was applied."""
    name = str(uuid.uuid4())
    node.shell(f"lvcreate -y -L 300M -n old vg_a && {earlier} && lvremove -y vg_a/old && "
               f"lvcreate -n {name} -L 300M -W y -y vg_a")
    _await_listed(node, name, "thick")
    return name


@pytest.mark.parametrize("fs_type", ["ext4", "xfs", "btrfs"])
def test_a_volume_of_topolvm_on_used_extents_is_formatted(node: CsiNode, fs_type: str) -> None:
    """[P-MOUNT-7]"""
    name = _of_topolvm(node, "blkdiscard -z /dev/vg_a/old && head -c 4M /dev/urandom >/dev/vg_a/old")
    ok(node.stage(name, fs_type))


@pytest.mark.parametrize("earlier", ["ext4", "ext4 -b 2048", "xfs", "btrfs"])
def test_remains_of_a_file_system_must_be_wiped_by_hand(node: CsiNode, earlier: str) -> None:
    """[P-MOUNT-25]: they cannot be told from the volume's own, damaged one."""
    name = _of_topolvm(node, f"blkdiscard -z /dev/vg_a/old && mkfs.{earlier} -q /dev/vg_a/old")
    refused = node.stage(name)
    assert refused.code == "FAILED_PRECONDITION", refused
    [mkfs] = re.findall("`(mkfs[^`]*)`", refused.message)
    node.shell(mkfs)
    ok(node.stage(name))


@pytest.mark.parametrize("republish", [False, True])
def test_a_device_node_that_topolvm_published_is_removed(node: CsiNode, republish: bool) -> None:
    """[P-CSI-39, P-CSI-41]"""
    name = _of_topolvm(node, "true")
    directory = f"{KUBELET}/plugins/kubernetes.io/csi/volumeDevices/publish/pv"
    node.shell(f"mkdir -p {directory}; mknod {directory}/pod b 7 99")
    if republish:
        ok(node.csi("NodePublishVolume", volume_id=name, target_path=f"{directory}/pod",
                    staging_target_path=f"{KUBELET}/plugins/kubernetes.io/csi/volumeDevices/staging/pv",
                    volume_capability={"block": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}))
        assert node.shell(f"blockdev --getsize64 {directory}/pod") == str(300 * MIB)
    ok(node.csi("NodeUnpublishVolume", volume_id=name, target_path=f"{directory}/pod"))
    node.shell(f"rmdir {directory}")


def test_a_reader_leaves_a_device_writable_that_topolvm_published(node: CsiNode) -> None:
    """[P-CSI-40]"""
    name = _of_topolvm(node, "true")
    devices = f"{KUBELET}/plugins/kubernetes.io/csi/volumeDevices"
    published, mapped = f"{devices}/publish/pv", f"{devices}/pv/dev"
    # kubelet binds the node to a path of its own for as long as the pod runs.
    node.shell(f"mkdir -p {published} {mapped} && touch {mapped}/writer && "
               f"cp -aL /dev/vg_a/{name} {published}/writer && mount --bind {{{published},{mapped}}}/writer")
    try:
        ok(node.csi("NodePublishVolume", volume_id=name, target_path=f"{published}/reader", readonly=True,
                    staging_target_path=f"{devices}/staging/pv",
                    volume_capability={"block": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}))
        node.shell(f"echo written | dd of={published}/writer conv=fsync")
    finally:
        node.shell(f"umount {mapped}/writer {published}/reader; rm -r {published} {mapped}")


@pytest.mark.parametrize("fs_type", ["ext4", "xfs", "btrfs"])
def test_a_volume_that_topolvm_mounted_read_only_gets_a_second_pod(node: CsiNode, fs_type: str) -> None:
    """[P-CSI-37]"""
    name = _of_topolvm(node, "true")
    first = node.target(name).replace("1234-5678", "1234-0000")
    node.shell(f"mkdir -p {node.staging(name)} {first} && mkfs.{fs_type} -q /dev/vg_a/{name} && "
               f"mount -o ro /dev/vg_a/{name} {first}")
    ok(node.publish(name))
    node.shell(f"touch {node.target(name)}/new && test -e {first}/new && ! touch {first}/other")


def test_a_volume_of_topolvm_is_activated_after_a_boot(host: CsiNode) -> None:
    """[P-REPAIR-1]"""
    name = _of_topolvm(host, "true")
    host.shell(f"lvcreate -L 4M -n of_host vg_a && lvchange -an vg_a/{name} vg_a/of_host && "
               "rm /run/lvmd/vg_a.activated")
    host.restart()
    host.shell(f"until test -e /run/lvmd/vg_a.activated; do sleep 0.2; done; test -b /dev/vg_a/{name} "
               "&& ! test -e /dev/vg_a/of_host")


@pytest.mark.parametrize("fs_type", ["ext4", "xfs", "btrfs"])
def test_clones_are_mounted_beside_their_source(node: CsiNode, fs_type: str) -> None:
    """[P-MOUNT-26, P-SNAP-11, P-XFER-26]"""
    node.make("a", 300)
    ok(node.stage("a", fs_type))
    for source, clone in (("a", "b"), ("a", "c"), ("b", "d")):
        node.shell(f"echo {clone} >{node.staging(source)}/{clone}")
        node.must("CreateLVSnapshot", name=clone, device_class="thin", source_volume=source,
                  access_type="rw")
        ok(node.stage(clone, fs_type))
        assert node.shell(f"cat {node.staging(clone)}/{clone}") == clone
    # In a snapshot by TopoLVM, fsync leaves a log tree in a btrfs.
    name = str(uuid.uuid4())
    node.shell(f"sync; echo e | dd of={node.staging('a')}/e conv=fsync; lvcreate -s -kn -n {name} vg_a/a")
    _await_listed(node, name, "thin")
    ok(node.stage(name, fs_type))
    assert node.shell(f"cat {node.staging(name)}/e") == "e"
    ok(node.unstage("d"))
    if fs_type == "btrfs":
        node.shell("btrfs check /dev/vg_a/d")
        assert len(set(node.shell("blkid -p -s UUID -o value /dev/vg_a/[a-d]").split())) == 4
    ok(node.stage("d", fs_type))

    node.snapshot("a", "copy-a")
    backup = node.succeed(node.start("StartBackup", local("r"), name="copy-a", device_class="thin"))
    node.make("restored", 300)
    node.succeed(node.start("StartRestore", local("r"), name="restored", device_class="thin",
                            backup_id=backup["id"]))
    # The copy is mounted first.
    ok(node.unstage("a"))
    ok(node.stage("restored", fs_type))
    ok(node.stage("a", fs_type))
    assert node.shell(f"cat {node.staging('restored')}/c") == "c"


@pytest.mark.parametrize("fs_type", ["xfs", "btrfs"])
def test_a_copy_of_the_blocks_is_mounted_beside_its_source(node: CsiNode, fs_type: str) -> None:
    """[P-MOUNT-6, P-MOUNT-26]"""
    for name in "ab":
        node.make(name, 300)
    node.shell(f"mkfs.{fs_type} -q /dev/vg_a/a && dd if=/dev/vg_a/a of=/dev/vg_a/b bs=1M conv=sparse,fsync")
    node.shell(f"echo a >{node.mount('a')}/file")
    assert node.shell(f"ls {node.mount('b')}") == ""
