"""Other people's set-ups: one matrix for each kind. The ids in brackets are rules of
docs/internals/protocol.md."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator

import pytest

from tools.testbed.grpc_call import call
from tools.testbed.node import machine

from .csi_node import KUBELET, CsiNode, ok
from .transfer_node import MIB, local

_GROUP = """
set -e
vgcreate -q vg_a /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 1G -n pool vg_a
for n in 1 2 3 4 5; do
  pvcreate -q -y --setphysicalvolumesize 300M /dev/disk/by-id/virtio-data$n
done
vgcreate -q vg_r /dev/disk/by-id/virtio-data[1-5]
mkdir -p /run/case /etc/lvm/profile
echo 'activation { thin_pool_autoextend_percent = 30 }' >/etc/lvm/profile/case.profile
echo 'report { headings = 0 }' >/etc/lvm/profile/command.profile
"""
_CLASSES = """\
device-classes:
  - {name: thick, volume-group: vg_a, default: true, spare-gb: 0}
  - {name: thin, volume-group: vg_a, type: thin, thin-pool: {name: pool, overprovision-ratio: 10}}
  - {name: five, volume-group: vg_r, spare-gb: 0}
"""
_CONFIG = _CLASSES + "csi: {}\n"
_LOCAL = "/etc/lvm/lvmlocal.conf"
_DROP_IN = "/run/systemd/system/lvmd.service.d"
_STOP = "systemctl stop lvmd.service lvmd.socket lvmd-ro.socket lvmd-csi.socket"
_START = "systemctl daemon-reload && systemctl start lvmd-csi.socket lvmd.service"


@pytest.fixture(scope="module")
def shared() -> Iterator[CsiNode]:
    with machine() as vm:
        yield CsiNode(vm, _GROUP, _CLASSES)


@pytest.fixture
def node(shared: CsiNode) -> Iterator[CsiNode]:
    """Afterwards no volume is left."""
    yield shared
    shared.shell("for device in /dev/mapper/vg_*; do umount -qA $device; done; "
                 "lvremove -qq -f -y -S 'lv_name!=pool' vg_a vg_r")


@pytest.fixture
def host(node: CsiNode) -> Iterator[CsiNode]:
    """Afterwards the configurations of LVM, systemd and lvmd are as before."""
    yield node
    node.kubelet = KUBELET
    node.write("/etc/topolvm/lvmd.yaml", _CONFIG)
    node.shell(f"{_STOP}; : >{_LOCAL}; rm -rf /run/systemd/system/lvmd*.d /etc/systemd/system/lvmd*.d; "
               f"{_START}")
    node.await_serving()


def life_cycle(node: CsiNode, device_class: str, **options: str) -> None:
    volume = {"name": "a", "device_class": device_class}
    made = node.must("CreateLV", **volume, size_bytes=24 * MIB, **options)["volume"]
    assert int(node.shell(f"blockdev --getsize64 {made['path']}")) >= 24 * MIB
    node.must("ResizeLV", **volume, size_bytes=48 * MIB)
    assert int(node.shell(f"blockdev --getsize64 {made['path']}")) >= 48 * MIB
    node.must("RemoveLV", **volume)
    assert node.run(f"test -e {made['path']}")[0] != 0


@pytest.mark.parametrize("settings", [
    'report { output_format = "json" } log { report_command_log = 1 }',
    'report { separator = "," aligned = 0 prefixes = 1 quoted = 0 compact_output = 1 }',
    'report { columns_as_rows = 1 list_item_separator = ";" binary_values_as_numeric = 1 }',
    'log { command_names = 1 prefix = "lvm: " verbose = 1 }',
    'log { silent = 1 file = "/var/log/lvm2.log" level = 5 }',
    'global { units = "g" suffix = 0 si_unit_consistency = 0 umask = 022 use_aio = 0 }',
    'global { locking_dir = "/tmp/locks" }',
    'backup { archive_dir = "/root/lvm/archive" backup_dir = "/boot/lvm" }',
    'backup { archive = 0 backup = 0 }',
    'activation { udev_sync = 0 udev_rules = 0 }',
    'activation { monitoring = 0 verify_udev_operations = 1 volume_list = ["vg_a", "vg_r"] }',
    'devices { filter = ["a|^/dev/disk/by-id/virtio-data|", "r|.*|"] issue_discards = 1 }',
    'devices { preferred_names = ["^/dev/disk/by-id/"] obtain_device_list_from_udev = 1 }',
    'devices { external_device_info_source = "udev" scan_lvs = 1 }',
    'devices { use_devicesfile = 0 scan = ["/dev/disk/by-id"] }',
    'global { system_id_source = "uname" thin_check_executable = "" event_activation = 0 }',
])
def test_lvm_conf(host: CsiNode, settings: str) -> None:
    """[P-RUN-26]"""
    host.write(_LOCAL, settings + "\n")
    host.shell("lvcreate -y -L 4M -n by_hand vg_a")
    host.restart()
    life_cycle(host, "thick")
    life_cycle(host, "thin")


def test_the_lock_in_another_directory(host: CsiNode) -> None:
    """[P-RUN-5, P-RUN-26]"""
    host.write(_LOCAL, 'global { locking_dir = "/tmp/locks" }\n')
    host.restart()
    host.shell("mkdir -p /tmp/locks; systemd-run -q --collect -u holder flock /tmp/locks/V_vg_a sleep 1h; "
               "while flock -n /tmp/locks/V_vg_a true; do sleep 0.1; done")
    refused = host.call("CreateLV", name="a", size_bytes=4 * MIB)
    host.shell("systemctl stop holder")
    assert (refused.code, "flock (pid" in refused.message) == ("ABORTED", True), refused


def test_another_directory_for_the_configuration_of_lvm(host: CsiNode) -> None:
    """[P-RUN-26]"""
    host.shell("cp -aT /etc/lvm /var/lib/lvm2")
    host.write(_LOCAL, 'devices { use_devicesfile = 0 global_filter = ["r|.*|"] }\n')
    host.write(f"{_DROP_IN}/lvm.conf", "[Service]\nEnvironment=LVM_SYSTEM_DIR=/var/lib/lvm2\n")
    host.shell("systemctl daemon-reload")
    host.restart()
    life_cycle(host, "thick")


def test_a_read_only_archive_that_lvm_does_not_use(host: CsiNode) -> None:
    """[P-INTENT-5]"""
    host.write(_LOCAL, "backup { archive = 0 backup = 0 }\n")
    host.shell("vgchange -l 1 vg_a; mount -t tmpfs -o ro none /etc/lvm/archive")
    refused = host.call("CreateLV", name="a", size_bytes=4 * MIB)
    host.shell("umount /etc/lvm/archive; vgchange -l 0 vg_a")
    assert (refused.code, "Maximum number" in refused.message) == ("INTERNAL", True), refused


def test_a_pool_above_the_threshold_of_lvm_lacks_space(host: CsiNode) -> None:
    """[P-CREATE-6]"""
    host.make("full", 1024)
    host.shell("dd if=/dev/zero of=/dev/vg_a/full bs=1M count=540 oflag=direct; "
               "lvchange --monitor n vg_a/pool; lvcreate -an -Zn -l 100%FREE -n rest vg_a")
    host.write(_LOCAL, "activation { thin_pool_autoextend_threshold = 50 }\n")
    assert host.call("CreateLV", name="a", device_class="thin",
                     size_bytes=4 * MIB).code == "RESOURCE_EXHAUSTED"


@pytest.mark.parametrize("version", ["2.02.187(2)-RHEL7", "2.03.40(2)"])
def test_a_version_of_lvm_that_was_not_tested(host: CsiNode, version: str) -> None:
    """[P-EXT-2]"""
    host.shell("cp /sbin/lvm /sbin/lvm.real; mkdir -p /usr/local/real; ln -sf /sbin/lvm.real /usr/local/real/lvm")
    host.write("/run/case/lvm", f"""#!/bin/sh
echo "$1" >>/run/case/commands
[ "$1" != version ] || exec echo "  LVM version:     {version} (2027-01-01)"
exec /usr/local/real/lvm "$@"
""")
    host.shell("install /run/case/lvm /sbin/lvm; : >/run/case/commands")
    try:
        host.restart()
        life_cycle(host, "thick")
    finally:
        host.shell("mv /sbin/lvm.real /sbin/lvm")
    assert "lvcreate" in host.shell("cat /run/case/commands")
    assert f"LVM's version is {version.split('(')[0]}, and" in host.shell("journalctl -u lvmd -o cat")


_OPTIONS = [
    "--type raid1 -m 1 --raidintegrity y",
    "--type=raid1",
    "--type raid1 --mirrors 1 --nosync /dev/vdc /dev/vdd",
    "--type=raid10 --nosync",
    "--type=raid0 --stripes=2 --stripesize=256k",
    "--type raid5 -i 3 --nosync",
    "--type raid6",
    "--type mirror -m 1 --mirrorlog core --nosync",
    "--type striped --stripes 3 --add-tag team",
    "--alloc contiguous --readahead none --setautoactivation n",
    "--type writecache --cachedevice /dev/vdg --cachesize 8m /dev/vdc",
    "--type cache --cachedevice /dev/vdg --cachesize 32m /dev/vdc",
    "--yes --wipesignatures n --zero n",
    "--metadataprofile case --commandprofile command",
]


@pytest.mark.parametrize("options", _OPTIONS)
def test_lvcreate_options(host: CsiNode, options: str) -> None:
    """[P-CFG-40, P-CREATE-1, P-CREATE-6]: whatever works by hand. lvmd's creation comes first, so no
    command by hand has loaded a module."""
    host.restart(_CONFIG + f"lvcreate-option-classes: [{{name: o, options: {json.dumps(options.split())}}}]\n")
    request = {"name": "a", "device_class": "five", "lvcreate_option_class": "o"}
    made = host.call("CreateLV", **request, size_bytes=24 * MIB)
    if not made.ok:
        assert host.run(f"lvcreate -L 24M -n a vg_r {options} </dev/null")[0] != 0, made
        assert made.code != "RESOURCE_EXHAUSTED" and "modprobe" not in made.message, made
        assert "2.03.11" in host.shell("lvm version"), made
        return
    host.shell("dd if=/dev/urandom of=/dev/vg_r/a bs=1M count=24 oflag=direct")
    host.must("RemoveLV", name="a", device_class="five")
    assert host.shell("lvs -a --noheadings vg_r") == ""
    too_large = host.call("CreateLV", **request, size_bytes=1496 * MIB)
    assert too_large.code == "RESOURCE_EXHAUSTED", too_large


@pytest.mark.parametrize("options", ["--type raid0 -i 2 --stripesize 3", "--type raid6 --nosync -i 3",
                                     "--type cache --cachevol absent"])
def test_wrong_lvcreate_options_are_no_lack_of_space(host: CsiNode, options: str) -> None:
    """[P-CREATE-6]"""
    host.restart(_CONFIG + f"lvcreate-option-classes: [{{name: o, options: {json.dumps(options.split())}}}]\n")
    refused = host.call("CreateLV", name="a", device_class="five", lvcreate_option_class="o",
                        size_bytes=24 * MIB)
    assert refused.code == "INTERNAL", refused


_NSENTER = '/usr/bin/nsenter, -m, -u, -i, -n, -p, -t, "1"'
_SOCKET = "/run/topolvm/lvmd.sock"


@pytest.mark.parametrize(("keys", "socket"), [
    ('socket-name: ""', _SOCKET),
    ("socket-name: /run/lvmd/lvmd.socket", "/run/lvmd/lvmd.socket"),
    ("socket-name: /tmp/topolvm/lvmd1/lvmd.sock", "/tmp/topolvm/lvmd1/lvmd.sock"),
    (f"lvm-command-prefix: [{_NSENTER}, /usr/sbin/lvm]", _SOCKET),
    ('lvm-command-prefix: [nsenter, --target, "1", --all, --, /usr/bin/env, lvm]', _SOCKET),
    ("lvm-command-prefix: [/sbin/lvm]\nlvcreate-option-classes: null", _SOCKET),
    ('  - {name: rendered, volume-group: vg_r, type: "", spare-gb: 0, stripe: null, stripe-size: "",\n'
     "     lvcreate-options: null, thin-pool: null, overhead-factor: 2.0}", _SOCKET),
])
def test_files_of_topolvm_work(host: CsiNode, keys: str, socket: str) -> None:
    """[P-CFG-10, P-CFG-29, P-SOCK-7]"""
    host.write("/etc/topolvm/lvmd.yaml", "".join(_CLASSES.splitlines(True)[:3]) + keys + "\n")
    said = host.shell("lvmd check-config /etc/topolvm/lvmd.yaml")
    assert (f"ListenStream={socket}" in said) == (socket != _SOCKET)
    host.restart()
    ok(host.call("CreateLV", socket=socket, name="a", size_bytes=4 * MIB))


@pytest.mark.parametrize(("keys", "advice"), [
    ("lvm-command-prefix: [chroot, /host, lvm]", "remove the key"),
    ("lvm-command-prefix: [/run/current-system/sw/bin/lvm]", "remove the key"),
    ("socket-name: lvmd.sock", "absolute path"),
    ("  - {name: r, volume-group: vg_x}", "spare-gb: is not set"),
    ('lvcreate-option-classes: [{name: o, options: ["--type raid10"]}]', "separate list item"),
    ("  - {name: r, volume-group: vg_x, spare-gb: 100, lvcreate-options: [--type=raid1]}", "set it to 0"),
])
def test_files_of_topolvm_get_advice(shared: CsiNode, keys: str, advice: str) -> None:
    """[P-CFG-18, P-CFG-29, P-CLI-3]"""
    shared.write("/run/case/lvmd.yaml", _CLASSES + keys + "\n")
    assert advice in shared.run("lvmd check-config /run/case/lvmd.yaml")[1]


@pytest.mark.parametrize(("spare", "free_gib"), [("", 10), ("spare-gb: null,", 10), ("spare-gb: 0,", 10),
                                                 ("spare-gb: 9,", 1)])
def test_the_spare_of_a_thin_class(host: CsiNode, spare: str, free_gib: int) -> None:
    """[P-AVAIL-6]"""
    host.restart(_CONFIG.replace("type: thin,", f"type: thin, {spare}"))
    assert int(host.must("GetFreeBytes", device_class="thin")["free_bytes"]) == free_gib << 30
    host.make("all", free_gib << 10)
    assert host.call("CreateLV", name="more", device_class="thin",
                     size_bytes=4 * MIB).code == "RESOURCE_EXHAUSTED"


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
    host.restart(_CLASSES + "csi: {extra-mount-options: [logdev]}\n")
    ok(host.stage("a", "xfs", "logdev=/dev/vg_a/log"))


_SNAP = "/var/snap/microk8s/common/var/lib/kubelet"


@pytest.fixture
def bare(host: CsiNode) -> Iterator[CsiNode]:
    """lvmd is stopped, and kubelet has no directory."""
    clear = (f"{_STOP}; for device in /dev/mapper/vg_*; do umount -qA $device; done; "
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
    (f"mkdir -p {_SNAP}", _SNAP, _SNAP),
    ("mkdir -p /var/lib/k0s/kubelet", "/var/lib/k0s/kubelet", "/var/lib/k0s/kubelet"),
])
def test_the_directory_of_kubelet(bare: CsiNode, prepare: str, configured: str, used: str) -> None:
    """[P-CLI-10, P-CSI-30, P-CSI-32, P-MOUNT-21]"""
    bare.shell(prepare)
    bare.write("/etc/topolvm/lvmd.yaml", _CLASSES + f"csi: {{kubelet-root: {configured}}}\n")
    code, said = bare.run("lvmd check-config /etc/topolvm/lvmd.yaml")
    if code != 0:
        bare.write("/etc/systemd/system/lvmd-csi.socket.d/paths.conf", said[said.index("[Socket]"):] + "\n")
    bare.shell(_START)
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
    bare.shell(f"mkdir {KUBELET} /srv/disk/pods; {prepare}; {_START}")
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
    host.restart(_CLASSES + "csi: {node-name: given}\n")
    host.shell("hostname vm")
    assert register() == "given"
    assert "has changed" not in host.shell("lvmd health")


def _await_listed(node: CsiNode, name: str, device_class: str) -> None:
    request = json.dumps({"device_class": device_class})
    node.shell(f"until lvmd health >/dev/null && grpcurl -plaintext -d '{request}' unix://{_SOCKET} "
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
def test_the_remains_of_a_file_system_are_left_to_a_person(node: CsiNode, earlier: str) -> None:
    """[P-MOUNT-25]: they cannot be told from the volume's own, damaged one."""
    name = _of_topolvm(node, f"blkdiscard -z /dev/vg_a/old && mkfs.{earlier} -q /dev/vg_a/old")
    refused = node.stage(name)
    assert refused.code == "FAILED_PRECONDITION", refused
    node.shell(refused.message.split("`")[-2])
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


@pytest.mark.parametrize("make", [
    "losetup -b 4096 -f --show /srv/disk.img",
    # LVM recognises the paths of a multipath device only if they are SCSI or NVMe devices.
    "modprobe dm_round_robin && modprobe scsi_debug dev_size_mb=128 add_host=2 vpd_use_hostno=0 && "
    "until test -b /dev/sdb; do sleep 0.2; done && udevadm settle && "
    "dmsetup create mpathb --uuid mpath-3600 --table '0 262144 multipath 2 queue_mode bio 0 1 1 "
    "round-robin 0 2 1 /dev/sda 1 /dev/sdb 1' && echo /dev/mapper/mpathb",
], ids=["sectors of 4 KiB", "multipath"])
def test_other_disks(host: CsiNode, make: str) -> None:
    """[P-STATE-7]"""
    host.shell(f"truncate -s 256M /srv/disk.img && vgcreate vg_d $({make}) && "
               "lvcreate -y -L 4M -n by_hand vg_d")
    try:
        host.restart(_CLASSES + "  - {name: d, volume-group: vg_d, spare-gb: 0}\ncsi: {}\n")
        life_cycle(host, "d")
    finally:
        host.shell("vgremove -f vg_d; lvmd accept-volume-group vg_d; dmsetup remove --retry mpathb; "
                   "losetup -D; rm /srv/disk.img")
