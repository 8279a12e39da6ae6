"""Encrypted volumes. The ids in brackets are rules of docs/internals/protocol.md."""

import json
import shlex
from pathlib import Path

import pytest

from tests.node.support.attributes_node import (  # noqa: F401 (fixtures)
    CLASSES, KEY, OTHER_KEY, AttributesHost, host, shared)
from tests.node.support.lvmctl_host import FAILED, MIB, MOUNTS, USAGE, repository
from tests.node.support.secrecy import search

_TEXT = "plaintext-Jd8Kp3Wz6s"
_MAPPINGS = "dmsetup ls --target crypt | grep -c crypt"
# Changes the JSON in both copies of the header, and corrects their checksums.
_FORGE = """
import hashlib, json
with open("/dev/vg/a", "r+b") as volume:
    for offset in (0, 16384):
        volume.seek(offset)
        binary, metadata = volume.read(4096), json.loads(volume.read(12288).rstrip(bytes(1)))
        digests, segments = metadata["digests"], metadata["segments"]
        {change}
        header = bytearray(binary + json.dumps(metadata).encode().ljust(12288, bytes(1)))
        header[448:512] = bytes(64)
        header[448:480] = hashlib.sha256(header).digest()
        volume.seek(offset)
        volume.write(header)
"""


@pytest.mark.parametrize("fs_type", ["xfs", "btrfs"])
def test_a_volume_is_expanded_and_cryptsetup_opens_it(host: AttributesHost, fs_type: str) -> None:
    """[P-CRYPT-1, P-CRYPT-2]"""
    path = host.encrypted("a", fs_type, "320Mi")
    size = f"blockdev --getsize64 $(findmnt -nvo SOURCE {path})"
    assert int(host.shell(size)) == host.json("describe a")["sizeBytes"] == 320 * MIB
    host.shell(f"echo {_TEXT} >{path}/file")
    host.ctl("resize a 480Mi")
    assert int(host.shell(size)) == 480 * MIB
    assert int(host.shell(f"df -B1 --output=size {path} | tail -1")) > 400 * MIB
    host.ctl("unmount a")
    assert host.run(_MAPPINGS)[1] == "0"
    assert host.shell("cryptsetup open --key-file /root/key /dev/vg/a plain && mkdir -p /root/m && "
                      "mount /dev/mapper/plain /root/m && cat /root/m/file && umount /root/m && "
                      "cryptsetup close plain") == _TEXT
    host.ctl("remove a --yes")


def test_neither_plaintext_nor_key_can_be_found(host: AttributesHost) -> None:
    """[P-CRYPT-2, P-FEATURE-1]"""
    host.ctl("create a 32Mi --encrypted")
    host.ctl("create plain 32Mi")
    host.ctl("mount plain --format ext4")
    assert host.stage("a").ok
    assert not host.stage("a", OTHER_KEY).ok
    host.shell(f"for path in {host.staging('a')['staging_target_path']} {MOUNTS}/plain; do "
               f"yes {_TEXT} | head -c 1M >$path/file; done; sync")
    for name, code in (("plain", 0), ("a", 1)):
        assert host.run(f"dd if=/dev/vg/{name} bs=4M iflag=direct status=none | grep -ac {_TEXT}")[0] == code
    assert "a (encryption)" in host.run("lvmctl doctor")[1]
    host.run("lvmctl doctor --bundle /root/bundle.tar.gz")
    host.write("/root/search.py", Path(search.__file__).read_bytes())
    host.shell("mkdir /root/bundle && tar -C /root/bundle -xf /root/bundle.tar.gz")
    host.shell("(cat /root/key; echo; cat /root/other) | "
               "python3 /root/search.py /root/bundle /run/lvmd /run/udev /etc/lvm /var/lib/lvmd /tmp")


def test_a_wrong_or_missing_key_changes_no_byte(host: AttributesHost) -> None:
    """[P-CRYPT-3]"""
    host.encrypted("a")
    host.ctl("unmount a")
    before = host.digest("a")
    host.refuses("mount a --format ext4 --key-file /root/other", FAILED, "passphrase does not open")
    host.refuses("mount a", USAGE, "--key-file")
    for key in (None, "", OTHER_KEY, KEY + "\n"):
        refused = host.stage("a", key)
        assert not refused.ok and "passphrase" in refused.message, refused
    assert host.digest("a") == before
    assert host.run(_MAPPINGS)[1] == "0"
    host.ctl("create plain 8Mi")
    assert "not encrypted" in host.stage("plain").message
    host.refuses("mount plain --format ext4 --key-file /root/key", FAILED, "not encrypted")
    assert host.run("blkid -p /dev/vg/plain")[0] == 2


@pytest.mark.parametrize("damage", [
    "dd if=/dev/zero of=/dev/vg/a bs=1M count=17",
    "dd if=/dev/urandom of=/dev/vg/a bs=4k count=64",
    "dd if=/dev/urandom of=/dev/vg/a bs=4k seek=8 count=256",
    "mkfs.ext4 -qF /dev/vg/a",
    "cryptsetup luksConvertKey -q --key-file /root/key --pbkdf argon2id --pbkdf-memory 65536 "
    "--pbkdf-force-iterations 4 /dev/vg/a",
    "cryptsetup luksFormat -q --cipher null --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/vg/a /root/key",
])
def test_a_damaged_or_hostile_header_is_neither_formatted_nor_mounted(host: AttributesHost,
                                                                      damage: str) -> None:
    """[P-CRYPT-4]"""
    host.encrypted("a")
    host.ctl("unmount a")
    host.shell(f"{damage} && sync")
    before = host.digest("a")
    refused = host.stage("a")
    assert refused.code == "FAILED_PRECONDITION", refused
    assert host.digest("a") == before
    assert host.run(_MAPPINGS)[1] == "0"


@pytest.mark.parametrize("change", [
    'digests["0"]["digest"] = ""', 'digests["0"]["digest"] = "AA=="',
    'segments["0"]["sector_size"] = 8192'])
def test_a_forged_header_is_refused(host: AttributesHost, change: str) -> None:
    """[P-CRYPT-3, P-CRYPT-4]"""
    host.encrypted("a")
    host.ctl("unmount a")
    host.write("/root/forge.py", _FORGE.format(change=change))
    host.shell("python3 /root/forge.py && sync")
    host.refuses("mount a --key-file /root/other", FAILED, "lvmd did not write the LUKS2 header")
    assert host.run(_MAPPINGS)[1] == "0"


def test_a_volume_opens_on_a_disk_with_other_sectors(host: AttributesHost) -> None:
    """A backup can be restored on any node. [P-CRYPT-8]"""
    disk = host.shell("truncate -s 128M /root/disk && losetup -f --show --sector-size 4096 /root/disk")
    host.shell(f"vgcreate -q large {disk}")
    config = CLASSES.replace("classes:\n", "classes:\n  - {name: large, volume-group: large, spare-gb: 0}\n", 1)
    with host.configured(config.replace("[-n]", "[-b, '4096']")):
        host.await_health()
        for name, source, target, sector in (("a", "thick", "large", "512"), ("b", "large", "thick", "4096")):
            host.ctl(f"create {name} 16Mi --encrypted --class {source} --mkfs-option-class trial")
            host.ctl(f"create {name}2 16Mi --encrypted --class {target}")
            host.ctl(f"mount {name} --format ext4 --key-file /root/key")
            assert host.shell(f"blockdev --getss /dev/mapper/*-{name}-lvmdcrypt") == sector
            host.shell(f"echo {_TEXT} >{MOUNTS}/{name}/file")
            host.ctl(f"unmount {name}")
            host.shell(f"cp /dev/mapper/*-{name} /dev/mapper/*-{name}2")
            host.ctl(f"mount {name}2 --key-file /root/key")
            assert host.shell(f"cat {MOUNTS}/{name}2/file") == _TEXT
            host.ctl(f"unmount {name}2")
    host.shell(f"vgremove -qf large && losetup -d {disk} && rm /root/disk")


def test_an_error_says_how_to_reach_the_file_system(host: AttributesHost) -> None:
    """[P-CRYPT-2]"""
    host.encrypted("a")
    host.ctl("unmount a")
    host.shell("dd if=/dev/zero of=/dev/vg/a bs=1M seek=16 count=1 conv=fsync")
    host.refuses("mount a --key-file /root/key", FAILED, "cryptsetup open /dev/vg/a vg-a-lvmdcrypt")
    host.refuses("mount a --key-file /dev/zero", USAGE, "8192")


@pytest.mark.parametrize("place", ["mounter.marked", "mounter.header", "mounter.mapped"])
def test_an_interrupted_format_is_repeated(host: AttributesHost, place: str) -> None:
    """[P-CRYPT-2]"""
    host.ctl("create a 32Mi --encrypted")
    mount = "mount a --format ext4 --key-file /root/key"
    host.kill_at(place, f"lvmctl {mount}")
    host.ctl(mount)
    host.shell(f"echo {_TEXT} >{MOUNTS}/a/file")
    host.ctl("unmount a")
    host.ctl(mount)
    assert host.shell(f"cat {MOUNTS}/a/file") == _TEXT


def test_a_failed_first_mount_leaves_no_key_in_the_kernel(host: AttributesHost) -> None:
    """LVM cannot record the file system without its archive. [P-CRYPT-2]"""
    host.ctl("create a 32Mi --encrypted")
    host.shell("mount -t tmpfs -o ro none /etc/lvm/archive")
    refused = host.stage("a")
    host.shell("umount /etc/lvm/archive")
    assert "read-only" in refused.message, refused
    assert host.run(_MAPPINGS)[1] == "0"
    assert host.stage("a").ok


def test_an_interrupted_expansion_is_repeated(host: AttributesHost) -> None:
    """[P-CRYPT-1]"""
    path = host.encrypted("a")
    host.kill_at("mounter.resize", "lvmctl resize a 96Mi")
    host.ctl("resize a 96Mi")
    assert int(host.shell(f"df -B1 --output=size {path} | tail -1")) > 70 * MIB


@pytest.mark.parametrize("fs_type", ["xfs", "btrfs"])
def test_a_snapshot_has_what_was_not_synced(host: AttributesHost, fs_type: str) -> None:
    """[P-CRYPT-5, P-CRYPT-6]"""
    path = host.encrypted("a", fs_type, "320Mi")
    written = host.shell(f"head -c 3M /dev/urandom | tee {path}/file | md5sum")
    host.ctl("snapshot a s")
    host.ctl("clone s c")
    assert host.json("describe c")["sizeBytes"] == 320 * MIB
    host.refuses("mount c", USAGE, "--key-file")
    host.ctl("mount c --key-file /root/key")
    assert host.shell(f"md5sum <{MOUNTS}/c/file") == written


def test_a_kill_during_a_snapshot_leaves_nothing_frozen(host: AttributesHost) -> None:
    """[P-CRYPT-5]"""
    path = host.encrypted("a")
    host.kill_at("flusher.frozen", "timeout 30 lvmctl snapshot a s")
    host.shell(f"echo {_TEXT} >{path}/file && sync")
    host.await_health()
    host.ctl("snapshot a s")


def test_lvmd_does_not_wait_for_a_mapping_that_hangs(host: AttributesHost) -> None:
    """An expansion, a snapshot, a limit or a full pool can each hold up a read. [P-CRYPT-2]"""
    host.encrypted("a")
    since = host.shell("date +@%s.%6N")
    host.shell("dmsetup suspend vg-a-lvmdcrypt")
    try:
        host.restart()
        host.ctl("create b 8Mi")
    finally:
        host.shell("dmsetup resume vg-a-lvmdcrypt")
    assert "do not respond" not in host.shell(f"journalctl -u lvmd --since {since}")


def test_errors_name_the_steps_of_the_administrator(host: AttributesHost) -> None:
    """[P-CRYPT-2]"""
    host.encrypted("a")
    host.ctl("unmount a")
    host.shell("cryptsetup open --key-file /root/key /dev/vg/a own-crypt && "
               "mount --mkdir /dev/mapper/own-crypt /root/own")
    try:
        host.refuses("resize a 64Mi", FAILED, "cryptsetup resize", "/root/own")
    finally:
        host.shell("umount /root/own")


def test_copies_keep_the_old_passphrase(host: AttributesHost) -> None:
    """[P-CRYPT-6, P-CRYPT-7]"""
    path = host.encrypted("a")
    host.shell(f"echo {_TEXT} >{path}/file")
    backup = host.json(f"backup a {repository('a')}")["id"]
    host.refuses(f"backup a {repository('a')} --mode files", FAILED, "vg/a is encrypted")
    host.ctl("clone a c")
    host.shell(r"(cat /root/key; printf '\0') >/root/padded")
    host.refuses("change-passphrase a --key-file /root/key --new-key-file /root/padded", USAGE,
                 "equivalent")
    change = "change-passphrase a --key-file /root/key --new-key-file /root/other"
    host.kill_at("mounter.added", f"lvmctl {change}")
    assert "keep the old passphrase" in host.ctl(change).errors
    host.refuses(change, FAILED, "nothing was changed", "the new one already does")
    host.ctl("unmount a")
    host.refuses("mount a --key-file /root/key", FAILED, "passphrase does not open")
    host.ctl(f"restore {backup} r --class thick {repository('a')}")
    for name, key in (("a", "other"), ("c", "key"), ("r", "key")):
        host.ctl(f"mount {name} --key-file /root/{key}")
        assert host.shell(f"cat {MOUNTS}/{name}/file") == _TEXT


def test_sixteen_volumes_are_staged_at_once_in_256_mib(host: AttributesHost) -> None:
    """[P-CRYPT-4]"""
    calls = ""
    for number in range(16):
        host.shell(f"lvmctl create v{number} 8Mi --encrypted")
        # Like kubelet, repeat a call that was UNAVAILABLE (exit status 78).
        calls += (f"while grpcurl -plaintext -d {shlex.quote(json.dumps(host.staging(f'v{number}')))} "
                  "unix:///var/lib/kubelet/plugins/topolvm.io/csi.sock csi.v1.Node/NodeStageVolume; "
                  "(($? == 78)); do sleep 5; done & ")
    anonymous = "cat /sys/fs/cgroup/system.slice/{lvmd*,system-lvmd*}/memory.stat 2>/dev/null | grep '^anon '"
    # Without KVM, sixteen key derivations can take longer than one command may.
    peak = host.machine.run(
        f"({calls} wait) >/root/staged 2>&1 & while kill -0 $! 2>/dev/null; do {anonymous} | "
        "awk '{sum += $2} END {print sum}'; sleep 0.5; done | sort -n | tail -1",
        timeout=900, check=True).output.strip()
    assert host.run(_MAPPINGS)[1] == "16", host.shell("cat /root/staged")
    print(f"peak: {int(peak) // MIB} MiB")
    assert 0 < int(peak) <= 256 * MIB
