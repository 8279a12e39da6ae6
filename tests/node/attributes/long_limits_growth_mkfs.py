"""IO limits, thin pools that grow, and mkfs options. The ids in brackets are rules of
docs/internals/protocol.md."""

from collections.abc import Iterator

import pytest

from tests.node.support.attributes_node import (  # noqa: F401 (fixtures)
    CLASSES, SMALL_POOL, AttributesHost, host, shared)
from tests.node.support.lvmctl_host import CONFIG, FAILED, MOUNTS, USAGE, repository

_IO_MAX = "/sys/fs/cgroup/limited.slice/io.max"
_POOL_MIB = "lvs --noheadings --nosuffix --units m -o size vg/small | cut -d. -f1"


def limited(name: str, limits: str) -> str:
    """The condition that io.max has these limits for the LV."""
    return f"grep \"^$(lsblk -dno MAJ:MIN /dev/vg/{name} | tr -d ' ') {limits}\" {_IO_MAX}"


def test_limits_survive_expansion_restart_and_activation(host: AttributesHost) -> None:
    """[P-IO-1, P-IO-2]"""
    host.ctl("create a 32Mi --write-bytes-per-second 1Mi")
    host.shell(limited("a", "rbps=max wbps=1048576 riops=max wiops=max"))
    host.ctl("limit a --read-iops 50")
    kept = limited("a", "rbps=max wbps=1048576 riops=50 wiops=max")
    host.ctl("resize a 64Mi")
    host.shell(kept)
    host.shell("systemctl restart limited.slice")
    host.until(kept)
    # After a reboot the volume has another device number.
    host.shell("systemctl stop lvmd.service lvmd.socket lvmd-ro.socket; lvchange -an vg/a; "
               "lvcreate -qy -L 4M -n b vg; lvchange -ay vg/a; "
               "systemctl start lvmd.socket lvmd-ro.socket lvmd.service")
    host.until(kept)
    # The worker has lifted the limits for the change.
    host.kill_at("worker.marking", "timeout 30 lvmctl limit a --read-iops 60")
    host.until(limited("a", "rbps=max wbps=1048576 riops=[56]0 wiops=max"))
    host.await_health()
    remove = "limit a --read-iops unlimited --write-bytes-per-second unlimited"
    host.kill_at("worker.marked", f"timeout 30 lvmctl {remove}")
    host.await_health()
    host.ctl(remove)
    assert host.shell(f"cat {_IO_MAX}") == ""
    for value in ("0", "-1", "fast", "1.5.2Mi"):
        host.refuses(f"limit a --read-iops={value}", USAGE, "--read-iops")


def test_a_limit_that_cannot_be_enforced_is_reported(host: AttributesHost) -> None:
    """[P-IO-4]"""
    with host.configured(CLASSES.replace("limited.slice", "missing.slice")):
        assert "io-limit-cgroups" in host.ctl("create a 8Mi --write-iops 10").errors


def test_the_erasure_of_a_volume_is_not_limited(host: AttributesHost) -> None:
    """At its limit, the erasure would take hours. [P-IO-3]"""
    with host.configured(CLASSES.replace("limited.slice", "system.slice")
                         .replace("spare-gb: 0", "spare-gb: 0, erase: zero")):
        host.ctl("create a 64Mi --write-bytes-per-second 4Ki")
        host.ctl("remove a --yes")
        host.until("(($(lvs --noheadings vg | wc -l) == 2))")


def test_a_reload_moves_the_limits_to_other_cgroups(host: AttributesHost) -> None:
    """[P-IO-2]"""
    host.ctl("create a 8Mi --write-iops 10")
    with host.configured(CLASSES):
        host.write(CONFIG, CLASSES.replace("limited.slice", "system.slice"))
        host.shell("systemctl reload lvmd")
        host.until(f"grep wiops=10 /sys/fs/cgroup/system.slice/io.max && ! grep . {_IO_MAX}")


@pytest.mark.parametrize("options", ["", "--encrypted"])
def test_a_throttled_volume_does_not_stall_its_group(host: AttributesHost, options: str) -> None:
    """The limit would let the dirty data out in more than an hour. [P-IO-3]"""
    host.ctl(f"create a 128Mi --class thin {options}")
    host.ctl(f"mount a --format ext4 {'--key-file /root/key' if options else ''}")
    host.ctl("limit a --write-bytes-per-second 4Ki")
    host.shell("systemd-run -q --wait --slice=limited.slice "
               f"dd if=/dev/urandom of={MOUNTS}/a/file bs=1M count=20; sync {MOUNTS}/a/file &>/dev/null &")
    assert host.run("timeout 3 tail --pid=$(pgrep -x sync) -f /dev/null")[0] == 124
    host.ctl("snapshot a s")
    host.ctl("create b 8Mi")
    device = f"$(findmnt -no MAJ:MIN {MOUNTS}/a | tr -d ' ')"
    host.shell(f'grep "^{device} rbps=max wbps=4096" {_IO_MAX} && (($(wc -l <{_IO_MAX}) == 1))')
    assert "IO limits" not in host.ctl("limit a --write-bytes-per-second 8Ki").errors
    host.ctl("limit a --write-bytes-per-second unlimited")


@pytest.fixture
def small(host: AttributesHost) -> Iterator[AttributesHost]:
    """Afterwards the pool has its first size."""
    yield host
    host.shell(f"lvremove -qq -f -y vg/small && {SMALL_POOL}")
    host.restart()


def test_a_pool_grows_up_to_its_maximum(small: AttributesHost) -> None:
    """[P-GROW-1, P-GROW-2]"""
    small.ctl("create a 1Gi --class growing")
    since = small.shell("date +@%s.%6N")
    small.shell("dd if=/dev/zero of=/dev/vg/a bs=1M count=256 oflag=direct || "
                "{ journalctl -n 80 -o short-precise; exit 1; }")
    small.until(f"(($({_POOL_MIB}) == 384))")
    small.until("lvmd health 2>&1 | grep max-size")
    # An extension that interrupts the monitoring has waited for dmeventd.
    assert "monitoring thin pool" not in small.shell(f"journalctl --since {since}").lower()


def test_the_metadata_of_a_pool_grows(small: AttributesHost) -> None:
    """Each thin device takes a block of metadata. [P-GROW-1]"""
    size = "lvs --noheadings --nosuffix --units m -o lv_metadata_size vg/small | cut -d. -f1"
    before = int(small.shell(size))
    small.ctl("create a 8Mi --class growing")
    with small.configured(CLASSES.replace("threshold-percent: 60", "threshold-percent: 25")):
        # Thin devices with high numbers, which LVM does not know and never uses.
        small.shell("set -e; for n in {9000..9199}; do dmsetup message vg-small-tpool 0 create_thin $n; done")
        small.until(f"(($({size}) == {2 * before}))")


@pytest.mark.parametrize("place", ["worker.begun", "worker.ran"])
def test_a_pool_grows_although_the_worker_is_killed(small: AttributesHost, place: str) -> None:
    """[P-GROW-1]"""
    small.ctl("create a 1Gi --class growing")
    small.shell("head -c 100M /dev/urandom >/root/data")
    small.kill_at(place, "dd if=/root/data of=/dev/vg/a bs=1M oflag=direct")
    small.shell("dd if=/dev/vg/a bs=1M count=100 iflag=direct status=none | cmp - /root/data; code=$?; "
                "rm /root/data; exit $code")
    small.until(f"(($({_POOL_MIB}) > 160))")
    small.await_health()


def test_check_config_reports_the_autoextension_of_lvm(host: AttributesHost) -> None:
    """[P-GROW-3]"""
    local = "/etc/lvm/lvmlocal.conf"
    assert "autoextend" not in host.shell(f"lvmd check-config {CONFIG} 2>&1")
    said = host.run(f"echo 'activation {{ thin_pool_autoextend_threshold = 80 }}' >{local}; "
                    f"lvmd check-config {CONFIG} 2>&1; : >{local}")[1]
    assert "thin_pool_autoextend_threshold" in said


@pytest.mark.parametrize("fs_type", ["xfs", "btrfs"])
def test_mkfs_gets_the_options_of_the_class(host: AttributesHost, fs_type: str) -> None:
    """[P-MKFS-1, P-MKFS-2]"""
    host.ctl("create a 320Mi --class thin --mkfs-option-class labeled")
    host.ctl(f"mount a --format {fs_type}")
    assert host.shell("blkid -p -s LABEL -o value /dev/vg/a") == "chosen"


@pytest.mark.parametrize("place", ["mounter.blank", "mounter.made"])
def test_the_options_apply_although_the_mounter_is_killed(host: AttributesHost, place: str) -> None:
    """On an encrypted volume, whose mapping the killed mounter leaves. [P-MKFS-1, P-CRYPT-2]"""
    host.ctl("create a 32Mi --encrypted --mkfs-option-class labeled")
    mount = "mount a --format ext4 --key-file /root/key"
    host.kill_at(place, f"lvmctl {mount}")
    host.ctl(mount)
    assert host.shell(f"blkid -p -s LABEL -o value $(findmnt -nvo SOURCE {MOUNTS}/a)") == "chosen"


def test_a_restore_uses_the_options(host: AttributesHost) -> None:
    """[P-MKFS-2]"""
    written = host.fill("a")
    backup = host.json(f"backup a {repository('plain')}")["id"]
    restore = f"restore {backup} r {repository('plain')} --mkfs-option-class"
    host.refuses(f"{restore} trial", FAILED, "remove the incomplete volume r")
    assert "lvmctl remove r" in host.ctl(f"{restore} labeled", FAILED).errors
    host.ctl("remove r --yes")
    host.ctl(f"{restore} labeled")
    assert host.checksum("r") == written
    assert host.shell("blkid -p -s LABEL -o value /dev/vg/r") == "chosen"


def test_a_restore_uses_reloaded_options(host: AttributesHost) -> None:
    """[P-MKFS-2]"""
    host.fill("a")
    backup = host.json(f"backup a {repository('plain')}")["id"]
    with host.configured(CLASSES):
        host.shell("sed -i s/chosen/reloaded/g /etc/topolvm/lvmd.yaml && systemctl reload lvmd")
        host.ctl(f"restore {backup} r {repository('plain')} --mkfs-option-class labeled")
    assert host.shell("blkid -p -s LABEL -o value /dev/vg/r") == "reloaded"


def test_bad_mkfs_options_are_errors(host: AttributesHost) -> None:
    """[P-MKFS-2]"""
    host.refuses("create a 8Mi --mkfs-option-class none", USAGE, "none")
    assert host.volumes() == set()
    host.ctl("create a 8Mi --mkfs-option-class broken")
    assert "no-such-feature" in host.ctl("mount a --format ext4", FAILED).errors
    host.ctl("create c 320Mi --class thin --encrypted --mkfs-option-class broken")
    errors = host.ctl("mount c --format xfs --key-file /root/key", FAILED).errors
    assert "no-such-option" in errors and "cryptsetup" not in errors
    host.ctl("create b 8Mi --mkfs-option-class trial")
    host.refuses("mount b --format ext4", FAILED, "written no file system")
    assert ":fs=" not in host.shell("lvs -o lv_tags vg/b")


_METADATA_OF_A_CRASH = """
set -e
load() { dmsetup load vg-small_tdata --table "$1"; dmsetup resume vg-small_tdata; }
data=$(dmsetup table vg-small_tdata) metadata=$(dmsetup table vg-small_tmeta)
read _ size _ place <<<$data
load "0 $size delay $place 0 $place 600000 $place 0"
dd if=/dev/zero of=/dev/vg/a bs=64k seek=1 count=1 oflag=direct &
until dmsetup status vg-small-tpool | grep ' 2/'; do sleep 0.2; done
# A message commits the allocation, while the chunk is not mapped yet.
dmsetup message vg-small-tpool 0 reserve_metadata_snap
dmsetup message vg-small-tpool 0 release_metadata_snap
dd if=/dev/mapper/vg-small_tmeta of=/root/metadata bs=1M iflag=direct
load "$data"; wait
lvchange -an vg/a vg/small
dmsetup create metadata --table "$metadata"
dd if=/root/metadata of=/dev/mapper/metadata bs=1M oflag=direct
dmsetup remove --retry metadata
"""


def test_a_pool_is_activated_after_a_crash_during_an_allocation(small: AttributesHost) -> None:
    """Only thin_check 1.0 and newer, as on Debian 13, rejects this metadata. [P-REPAIR-3]"""
    small.ctl("create a 8Mi --class growing")
    small.shell("echo kept | dd of=/dev/vg/a conv=fsync")
    small.shell(_METADATA_OF_A_CRASH)
    # These commands do what a boot does.
    print(small.shell("thin_check /root/metadata; vgchange -aay vg; rm /run/lvmd/vg.activated"))
    small.restart()
    small.until("head -c 4 /dev/vg/a | grep kept")
