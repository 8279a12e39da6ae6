"""Other people's LVM settings, configuration files and disks: one matrix for each kind. The ids in
brackets are rules of docs/internals/protocol.md."""

import json

import pytest

from tests.node.support.csi_node import CsiNode, ok
from tests.node.support.setups import (  # noqa: F401 (fixtures)
    CLASSES, CONFIG, DROP_IN, LOCAL, SOCKET, host, life_cycle, node, shared)
from tests.node.support.transfer_node import MIB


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
    host.write(LOCAL, settings + "\n")
    host.shell("lvcreate -y -L 4M -n by_hand vg_a")
    host.restart()
    life_cycle(host, "thick")
    life_cycle(host, "thin")


def test_the_lock_in_another_directory(host: CsiNode) -> None:
    """[P-RUN-5, P-RUN-26]"""
    host.write(LOCAL, 'global { locking_dir = "/tmp/locks" }\n')
    host.restart()
    host.shell("mkdir -p /tmp/locks; systemd-run -q --collect -u holder flock /tmp/locks/V_vg_a sleep 1h; "
               "while flock -n /tmp/locks/V_vg_a true; do sleep 0.1; done")
    refused = host.call("CreateLV", name="a", size_bytes=4 * MIB)
    host.shell("systemctl stop holder")
    assert (refused.code, "flock (pid" in refused.message) == ("ABORTED", True), refused


def test_another_directory_for_the_configuration_of_lvm(host: CsiNode) -> None:
    """[P-RUN-26]"""
    host.shell("cp -aT /etc/lvm /var/lib/lvm2")
    host.write(LOCAL, 'devices { use_devicesfile = 0 global_filter = ["r|.*|"] }\n')
    host.write(f"{DROP_IN}/lvm.conf", "[Service]\nEnvironment=LVM_SYSTEM_DIR=/var/lib/lvm2\n")
    host.shell("systemctl daemon-reload")
    host.restart()
    life_cycle(host, "thick")


def test_a_read_only_archive_that_lvm_does_not_use(host: CsiNode) -> None:
    """[P-INTENT-5]"""
    host.write(LOCAL, "backup { archive = 0 backup = 0 }\n")
    host.shell("vgchange -l 1 vg_a; mount -t tmpfs -o ro none /etc/lvm/archive")
    refused = host.call("CreateLV", name="a", size_bytes=4 * MIB)
    host.shell("umount /etc/lvm/archive; vgchange -l 0 vg_a")
    assert (refused.code, "Maximum number" in refused.message) == ("INTERNAL", True), refused


def test_a_pool_above_the_threshold_of_lvm_lacks_space(host: CsiNode) -> None:
    """[P-CREATE-6]"""
    host.make("full", 1024)
    host.shell("dd if=/dev/zero of=/dev/vg_a/full bs=1M count=540 oflag=direct; "
               "lvchange --monitor n vg_a/pool; lvcreate -an -Zn -l 100%FREE -n rest vg_a")
    host.write(LOCAL, "activation { thin_pool_autoextend_threshold = 50 }\n")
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
    host.restart(CONFIG + f"lvcreate-option-classes: [{{name: o, options: {json.dumps(options.split())}}}]\n")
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
    host.restart(CONFIG + f"lvcreate-option-classes: [{{name: o, options: {json.dumps(options.split())}}}]\n")
    refused = host.call("CreateLV", name="a", device_class="five", lvcreate_option_class="o",
                        size_bytes=24 * MIB)
    assert refused.code == "INTERNAL", refused


_NSENTER = '/usr/bin/nsenter, -m, -u, -i, -n, -p, -t, "1"'


@pytest.mark.parametrize(("keys", "socket"), [
    ('socket-name: ""', SOCKET),
    ("socket-name: /run/lvmd/lvmd.socket", "/run/lvmd/lvmd.socket"),
    ("socket-name: /tmp/topolvm/lvmd1/lvmd.sock", "/tmp/topolvm/lvmd1/lvmd.sock"),
    (f"lvm-command-prefix: [{_NSENTER}, /usr/sbin/lvm]", SOCKET),
    ('lvm-command-prefix: [nsenter, --target, "1", --all, --, /usr/bin/env, lvm]', SOCKET),
    ("lvm-command-prefix: [/sbin/lvm]\nlvcreate-option-classes: null", SOCKET),
    ('  - {name: rendered, volume-group: vg_r, type: "", spare-gb: 0, stripe: null, stripe-size: "",\n'
     "     lvcreate-options: null, thin-pool: null, overhead-factor: 2.0}", SOCKET),
])
def test_files_of_topolvm_work(host: CsiNode, keys: str, socket: str) -> None:
    """[P-CFG-10, P-CFG-29, P-SOCK-7]"""
    host.write("/etc/topolvm/lvmd.yaml", "".join(CLASSES.splitlines(True)[:3]) + keys + "\n")
    said = host.shell("lvmd check-config /etc/topolvm/lvmd.yaml")
    assert (f"ListenStream={socket}" in said) == (socket != SOCKET)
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
    shared.write("/run/case/lvmd.yaml", CLASSES + keys + "\n")
    assert advice in shared.run("lvmd check-config /run/case/lvmd.yaml")[1]


@pytest.mark.parametrize(("spare", "free_gib"), [("", 10), ("spare-gb: null,", 10), ("spare-gb: 0,", 10),
                                                 ("spare-gb: 9,", 1)])
def test_the_spare_of_a_thin_class(host: CsiNode, spare: str, free_gib: int) -> None:
    """[P-AVAIL-6]"""
    host.restart(CONFIG.replace("type: thin,", f"type: thin, {spare}"))
    assert int(host.must("GetFreeBytes", device_class="thin")["free_bytes"]) == free_gib << 30
    host.make("all", free_gib << 10)
    assert host.call("CreateLV", name="more", device_class="thin",
                     size_bytes=4 * MIB).code == "RESOURCE_EXHAUSTED"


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
        host.restart(CLASSES + "  - {name: d, volume-group: vg_d, spare-gb: 0}\ncsi: {}\n")
        life_cycle(host, "d")
    finally:
        host.shell("vgremove -f vg_d; lvmd accept-volume-group vg_d; dmsetup remove --retry mpathb; "
                   "losetup -D; rm /srv/disk.img")
