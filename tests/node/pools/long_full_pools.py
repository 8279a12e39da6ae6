"""Pools that fill during a shutdown or an unmount, and pools whose metadata fills."""

import re
from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import ok
from tests.node.support.lvmctl_host import FAILED, REPOSITORIES, UNAVAILABLE, repository
from tests.node.support.pool_node import (  # noqa: F401 (fixtures)
    CLASSES, NO_SPACE_TIMEOUT, PoolHost, host, pool_host, shared)

# Each thin device takes a block of metadata. LVM does not know these numbers.
_FILL_METADATA = """python3 - <<'END'
import fcntl, struct
with open("/dev/mapper/control", "wb") as control:
    for number in range(9000, 9000 + %d):
        header = struct.pack("5I28x264s", 4, 0, 0, 1024, 312, b"vg-%s-tpool")
        message = struct.pack("Q704s", 0, f"create_thin {number}".encode())
        fcntl.ioctl(control, 0xC138FD0E, header + message)  # DM_TARGET_MSG
END"""
# Suspends and resumes the pool as lvextend does, until the kernel loses a write in its race. Each
# resumption submits the queued writes again, so they meet the next suspension.
_PROVOKE_RACE = """python3 - <<'END'
import fcntl, struct, time
with open("/dev/mapper/control", "wb") as control:
    for attempt in range(300):
        begin = time.monotonic()
        for flags in (0xC02, 0):  # suspend without a flush, and resume
            request = struct.pack("5I2iI16x264s", 4, 0, 0, 312, 312, 0, 0, flags, b"vg-growing-tpool")
            fcntl.ioctl(control, 0xC138FD06, request)  # DM_DEV_SUSPEND
        if time.monotonic() - begin > 3:
            break
        time.sleep(attempt % 10 / 200)
print(attempt, time.monotonic() - begin)
END"""


@pytest.mark.parametrize("fs_type, options", [("ext4", ""), ("xfs", "--encrypted"), ("btrfs", "")])
def test_an_unmount_reports_lost_writes(host: PoolHost, fs_type: str, options: str) -> None:
    """[P-MOUNT-28]"""
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "1Gi", "fixed", fs_type, options)
    host.shell(f"dd if=/dev/zero of={path} bs=1M count=140")
    host.refuses("unmount a", FAILED, "is unmounted, but it has lost writes")
    host.shell("lvextend -q -L 512M vg/fixed")
    host.until("lvmctl list | grep writes-lost")
    assert "(a): the volume has lost writes" in host.ctl("status", FAILED).out
    host.ctl("remove a --yes")
    assert "lost writes" not in host.ctl("status").out


def fill_beside_a_journal(host: PoolHost) -> None:
    """The new directories of the volume `a` are only in its journal, and need new chunks."""
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    path = host.volume("a", "256Mi", "fixed", "ext4")
    host.ctl("create filler 1Gi --class fixed")
    host.shell(f"mkdir {path}{{1..200}}; echo kept >{path}200/data; sync {path}200/data; "
               "! dd if=/dev/zero of=/dev/vg/filler bs=1M count=200 oflag=direct")


def unmount_with(host: PoolHost, flag: str) -> None:
    """An unmount in a full pool sets or clears needs_recovery, depending on the kernel."""
    host.shell(f"umount /dev/vg/a; printf 'ssv state 3\\nfeature {flag}\\n' | debugfs -w -n -f - /dev/vg/a")


def relieve(host: PoolHost) -> None:
    host.shell("lvextend -q -L 1G vg/fixed")
    host.until("lvmctl status")


def assert_journal_kept(host: PoolHost, name: str = "a") -> None:
    assert host.shell(f"cat $(findmnt -nfo TARGET /dev/vg/{name})/file200/data") == "kept"


def serve_csi(host: PoolHost) -> None:
    host.shell("systemctl stop lvmd")
    host.reconfigure(CLASSES + "csi: {}\n")


@pytest.mark.parametrize("flag", ["needs_recovery", "-needs_recovery"])
def test_staging_in_a_full_pool_keeps_the_journal(host: PoolHost, flag: str) -> None:
    """The refusal does not mark the file system as damaged. [P-MOUNT-29]"""
    serve_csi(host)
    fill_beside_a_journal(host)
    unmount_with(host, flag)
    assert host.stage("a", None).code == "FAILED_PRECONDITION"
    relieve(host)
    ok(host.stage("a", None))
    assert_journal_kept(host)


def test_a_check_that_fails_in_a_full_pool_is_not_damage(host: PoolHost) -> None:
    """Because of the snapshot, each write of e2fsck needs a new chunk. [P-MOUNT-29]"""
    serve_csi(host)
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    host.volume("a", "256Mi", "fixed", "ext4")
    unmount_with(host, "-needs_recovery")
    host.ctl("create filler 1Gi --class fixed")
    ok(host.snapshot("a", "shared", "fixed"))
    host.shell("! dd if=/dev/zero of=/dev/vg/filler bs=1M count=200 oflag=direct")
    assert "make space in the pool" in host.stage("a", None).message
    relieve(host)
    ok(host.stage("a", None))


def test_a_journal_that_is_damaged_is_reported(host: PoolHost) -> None:
    """[P-MOUNT-29, P-COND-4]"""
    serve_csi(host)
    host.volume("a", "256Mi", "fixed", "ext4")
    unmount_with(host, "needs_recovery")
    host.shell("debugfs -w -n -R 'zap_block -f <8> 0' /dev/vg/a")
    assert "`lvmctl repair vg/a`" in host.stage("a", None).message
    host.until("lvmctl status | grep 'the file system is damaged'")
    host.ctl("repair a --yes")
    ok(host.stage("a", None))


def test_a_backup_and_a_mount_keep_a_journal_without_its_flag(host: PoolHost) -> None:
    """[P-MOUNT-29, P-XFER-26]"""
    host.shell(f"mkdir -p {REPOSITORIES}")
    host.reconfigure(CLASSES + f"transfers: {{local-roots: [{REPOSITORIES}]}}\n")
    fill_beside_a_journal(host)
    unmount_with(host, "-needs_recovery")
    relieve(host)
    backup = host.ctl(f"backup a -o name {repository('journal')}").out.strip()
    host.ctl(f"restore {backup} b --class fixed {repository('journal')}")
    for name in "ab":
        host.ctl(f"mount {name}")
        assert_journal_kept(host, name)


def test_an_unmount_keeps_the_journal_for_a_mount_by_hand(host: PoolHost) -> None:
    """In this pool, only the kernel of Debian 13 clears the flag. [P-MOUNT-29]"""
    fill_beside_a_journal(host)
    host.run("lvmctl unmount a")
    # `lvmctl status` keeps failing, because the unmount has recorded a write error.
    host.shell("lvextend -q -L 1G vg/fixed")
    host.shell("! findmnt /dev/vg/a && mount /dev/vg/a /media")
    assert_journal_kept(host)


def test_a_full_pool_is_still_full_after_its_activation(host: PoolHost) -> None:
    """[P-POOL-2]"""
    host.ctl("create filler 1Gi --class fixed")
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}; dd if=/dev/zero of=/dev/vg/filler bs=1M count=200 oflag=direct; "
               "systemctl stop lvmd; udevadm settle; vgchange -an vg && vgchange -ay vg && systemctl start lvmd")
    host.await_health()
    assert " rw " in host.shell("dmsetup status vg-fixed-tpool")
    assert "out of data space" in host.ctl("status", FAILED).out
    host.refuses("snapshot filler s", FAILED, "out of data space")
    host.ctl("remove filler --yes")
    host.until("lvmctl status")


def test_the_mount_helper_leaves_only_the_requested_mount(host: PoolHost) -> None:
    host.volume("a", "64Mi", "fixed", "ext4", "--encrypted")
    host.ctl("unmount a")
    for option in ("nosuid", "noexec", "sync", "ro"):
        for again in ("", "remount,"):
            host.shell(f"mount -t lvmd -o {again}key-file=/root/key,{option} /dev/vg/a /media")
            [mount] = host.shell("grep lvmdcrypt /proc/mounts").splitlines()
            assert {option, "nosuid", "nodev"} <= set(mount.split()[3].split(","))
            assert "norecovery" not in mount
        host.shell("umount /media")
    host.ctl("unmount a")
    host.shell("! dmsetup ls | grep lvmdcrypt && ! ls /run/lvmd/mounts | grep fstab")


def test_lvmctl_waits_for_a_busy_server(host: PoolHost) -> None:
    host.shell("server=$(pgrep -x lvmd-server); kill -STOP $server; (sleep 4; kill -CONT $server) & "
               "lvmctl list")


def test_metadata_grows_or_is_reported_before_lvm_refuses_volumes(host: PoolHost) -> None:
    """[P-GROW-1, P-HEALTH-9]"""
    host.reconfigure(CLASSES.replace("autoextend: {}", "autoextend: {threshold-percent: 90}"))
    for pool in ("growing", "fixed"):
        host.ctl(f"create in-{pool} 8Mi --class {pool}")
        host.shell(_FILL_METADATA % (700, pool))
    host.until("lvs -o lv_metadata_size vg/growing | grep 8.00m")
    host.ctl("snapshot in-growing s")
    host.ctl("snapshot in-fixed t", FAILED)
    host.until("lvmctl status | grep 'lvextend --poolmetadatasize +64M vg/fixed'")
    host.shell("lvextend -q --poolmetadatasize +64M vg/fixed")
    host.ctl("snapshot in-fixed t")


def test_a_suspension_that_waits_for_a_queued_write_ends(host: PoolHost) -> None:
    """The case holds LVM's lock, as the blocked lvextend does. [P-GROW-6]"""
    device = host.volume("a", "512Mi", "growing")
    host.await_reserved_chunks()
    host.shell(f"echo 30 >{NO_SPACE_TIMEOUT}; systemd-run -q --unit=lock flock /run/lock/lvm/V_vg sleep infinity")
    host.scatter(device, 4000)
    host.shell(f"systemd-run -q --unit=writer sync {device}")
    host.until("dmsetup status --noflush vg-growing-tpool | grep out_of_data_space")
    print(host.shell(_PROVOKE_RACE))
    host.until("journalctl -u lvmd -n 20 | grep 'has freed a reserved chunk'")
    host.shell("systemctl stop lock")
    host.until("! systemctl is-active writer")
    assert host.missing(device, 4000) == 0
    host.await_reserved_chunks()


def test_reserved_chunks_leave_space_in_a_pool_with_large_chunks(host: PoolHost) -> None:
    """A reservation in a new pool could make the creation of its first volume fail. [P-GROW-6]"""
    host.shell("lvremove -qy vg/growing && lvcreate -qy --type thin-pool -L 256M -c 16M -n growing vg")
    assert host.shell("sleep 12; lvs --noheadings -o data_percent vg/growing") == "0.00"
    host.volume("a", "64Mi", "growing")
    host.await_reserved_chunks(1)
    host.shell("lvextend -q -L 512M vg/growing")
    host.await_reserved_chunks(2)


@pytest.mark.parametrize("setting", [", autoextend: {max-size: 64Mi}", ""])
def test_volumes_get_every_chunk_of_a_pool_that_cannot_grow(host: PoolHost, setting: str) -> None:
    """[P-GROW-6]"""
    device = host.volume("a", "64Mi", "growing")
    host.await_reserved_chunks()
    host.reconfigure(CLASSES.replace(", autoextend: {}", setting))
    host.shell(f"dd if=/dev/zero of={device} bs=1M count=64 oflag=direct")
    assert host.pool_mib("growing") == 64


def damage_metadata(host: PoolHost, source: str, pointer: int) -> None:
    """Overwrites the block whose number is at the offset `pointer` of the superblock."""
    *_, disk, start = host.shell("dmsetup table vg-growing_tmeta").split()
    host.shell(f"systemctl stop lvmd; udevadm settle; vgchange -an vg && rm -f /run/lvmd/*.activated && "
               f"block=$(od -An -tu8 -N8 -j $(({start} * 512 + {pointer})) /dev/block/{disk}) && "
               f"dd if=/dev/{source} of=/dev/block/{disk} seek=$(({start} + 8 * block)) count=8 conv=fsync")


@pytest.mark.parametrize("source, pointer", [("urandom", 8), ("zero", 8), ("urandom", 208), ("urandom", 328)],
                         ids=["superblock", "zeroes", "space-map", "details"])
def test_a_repaired_pool_has_its_data_and_uses_extensions(host: PoolHost, source: str, pointer: int) -> None:
    """The volume has the first chunks, which a reserve in empty metadata would take. [P-DISK-7, P-GROW-6]"""
    host.reconfigure(CLASSES.replace(", autoextend: {}", ""))
    host.ctl("create a 160Mi --class growing")
    host.shell("for n in {0..15}; do dd if=/dev/urandom of=/dev/vg/a bs=64K seek=$n count=1 conv=fsync; done")
    content = "head -c 1M /dev/vg/a | md5sum"
    before = host.shell(content)
    damage_metadata(host, source, pointer)
    host.reconfigure(CLASSES)
    host.until("lvmctl status | grep 'lvmctl repair vg/growing'")
    host.shell("sleep 6")  # The observer checks the reserve every 5 s.
    host.ctl("repair vg/growing --yes --allow-old-commit", FAILED if pointer == 8 else 0)
    assert host.shell(content) == before
    host.ctl("repair a --accept --yes")
    host.shell("lvextend -q -L 256M vg/growing; dd if=/dev/zero of=/dev/vg/a bs=1M count=160 oflag=direct & "
               "while kill -0 $! 2>/dev/null; do ! dmesg | grep out-of-data-space || exit; sleep 1; done; wait $!")
    host.shell("lvextend -q --poolmetadatasize 8M vg/growing")
    host.shell(_FILL_METADATA % (1100, "growing"))
    host.ctl("status")


def test_the_repair_does_not_let_the_kernel_replace_a_superblock_of_zeroes(host: PoolHost) -> None:
    """After a repair, the mappings are in the first blocks of the metadata. [P-DISK-7]"""
    host.ctl("create a 8Mi --class growing")
    host.shell("dd if=/dev/urandom of=/dev/vg/a bs=1M count=1 conv=fsync")
    before = host.shell("md5sum /dev/vg/a")
    for _ in range(2):
        damage_metadata(host, "zero", 8)
        host.ctl("repair vg/growing --yes --allow-old-commit", FAILED)
        assert host.shell("md5sum /dev/vg/a") == before
    host.restart()


def test_a_repair_searches_for_an_old_commit_only_on_request(host: PoolHost) -> None:
    """In the commit with the most chunks, `a` still has those that `b` has got since. [P-DISK-11]"""
    host.reconfigure(CLASSES.replace(", autoextend: {}", ""))
    for name in "ab":
        host.ctl(f"create {name} 32Mi --class growing")
    host.shell("dd if=/dev/zero of=/dev/vg/a bs=64K count=380 conv=fsync && blkdiscard -f /dev/vg/a && "
               "vgchange -an vg && vgchange -ay vg && "
               "yes secret | dd of=/dev/vg/b bs=64K count=300 iflag=fullblock conv=fsync")
    damage_metadata(host, "urandom", 8)
    before = host.shell("vgs -o seqno vg")
    assert "--allow-old-commit" in host.ctl("repair vg/growing --yes", FAILED).errors
    assert host.shell("vgs -o seqno vg") == before
    run = host.ctl("repair vg/growing --yes --allow-old-commit", FAILED)
    assert "DATA OF OTHER VOLUMES" in run.out
    host.restart()
    host.refuses("mount a", UNAVAILABLE, "data of other volumes", "--accept")


# Prints the block of the first leaf of the volume with this thin id, if it has several leaves.
_FIRST_LEAF = """python3 - <<'END'
import struct
with open("/dev/mapper/vg-growing_tmeta", "rb") as device:
    def values(block):
        device.seek(block * 4096)
        node = device.read(4096)
        count, room = struct.unpack_from("<II", node, 16)
        return dict(zip(struct.unpack_from(f"<{count}Q", node, 32),
                        struct.unpack_from(f"<{count}Q", node, 32 + 8 * room)))
    print(values(values(struct.unpack_from("<Q", device.read(4096), 320)[0])[%s])[0])
END"""


def damage_first_leaf(host: PoolHost, name: str) -> None:
    leaf = int(host.shell(_FIRST_LEAF % host.shell(f"lvs --noheadings -o thin_id vg/{name}")))
    *_, disk, start = host.shell("dmsetup table vg-growing_tmeta").split()
    host.shell("systemctl stop lvmd; udevadm settle; vgchange -an vg && "
               f"dd if=/dev/urandom of=/dev/block/{disk} seek={int(start) + 8 * leaf} count=8 conv=fsync")


def test_a_repair_names_the_damaged_volume_and_keeps_the_others(host: PoolHost) -> None:
    """[P-DISK-11]"""
    host.reconfigure(CLASSES.replace(", autoextend: {}", ""))
    for name in "ab":
        host.ctl(f"create {name} 40Mi --class growing")
    host.shell("dd if=/dev/urandom of=/dev/vg/a bs=1M count=40 iflag=fullblock oflag=direct conv=fsync && for n in {0..19}; "
               "do dd if=/dev/urandom of=/dev/vg/b bs=64K seek=$n count=1 conv=fsync; done")
    content = "md5sum /dev/vg/b; tail -c 16M /dev/vg/a | md5sum"
    before = host.shell(content)
    damage_first_leaf(host, "a")
    errors = host.ctl("repair vg/growing --yes", FAILED).errors
    assert "--accept vg/a" in errors and "vg/b" not in errors
    assert host.shell(content) == before
    host.restart()
    assert "unusable: a\n" in host.ctl("status", FAILED).out
    host.refuses("clone a copy", UNAVAILABLE, "--accept")
    host.ctl("repair a --accept --yes")
    host.until("lvmctl status")


def test_a_pool_with_many_snapshots_is_repaired(host: PoolHost) -> None:
    """Without their shared leaves, the mappings do not fit into 4 MiB. [P-DISK-7]"""
    host.reconfigure(CLASSES.replace(", autoextend: {}", ""))
    host.shell("lvextend -q -L 1100M vg/growing; lvchange -q --zero n vg/growing")
    host.ctl("create a 1Gi --class growing")
    host.ctl("create b 40Mi --class growing")
    host.shell("""python3 -c 'import os
for name, chunks in ("a", 16384), ("b", 640):
    fd = os.open("/dev/vg/" + name, os.O_WRONLY)
    for chunk in range(chunks):
        os.pwrite(fd, chunk.to_bytes(8) * 512, chunk << 16)
    os.fsync(fd)' && for n in {1..9}; do lvcreate -q -s -kn -n s$n vg/a; done""")
    content = "for name in a s9; do tail -c 16M /dev/vg/$name | md5sum; done"
    before = host.shell(content)
    damage_first_leaf(host, "b")
    errors = host.ctl("repair vg/growing --yes", FAILED).errors
    assert "--accept vg/b" in errors and "vg/a" not in errors
    assert host.shell(content) == before
    assert "repair" not in host.shell("lvs vg")
    host.restart()


def test_a_pool_that_is_not_active_yet_needs_no_repair(host: PoolHost) -> None:
    """As in the first seconds of a boot. [P-COND-3]"""
    host.ctl("create a 32Mi --class growing")
    host.until("vgchange -an vg")
    host.until("lvmctl list | grep inactive")
    assert "repair" not in host.refuses("mount a --format ext4", FAILED, "is starting").errors


@pytest.fixture
def new_host() -> Iterator[PoolHost]:
    """For a case with a reboot, which resets the settings of the host."""
    with pool_host() as made:
        yield made


def test_a_pool_grows_for_what_a_shutdown_writes(new_host: PoolHost) -> None:
    """One volume is throttled, and a service writes the other one while it stops. [P-GROW-5]"""
    host = new_host
    host.reconfigure(CLASSES.replace("limited.slice", "kubepods.slice"))
    host.shell(f"systemctl enable -q lvmd.service; echo 30 >{NO_SPACE_TIMEOUT}; "
               "mkdir -p /var/log/journal; journalctl --flush")
    path = host.volume("a", "512Mi", "growing", "ext4")
    device = host.volume("b", "256Mi", "growing")
    host.shell(f"fallocate -l 100M {path}; sync")
    host.shell("systemd-run -q --slice=kubepods -p IOAccounting=yes sleep infinity")
    host.ctl("limit a --write-bytes-per-second 4Ki")
    host.shell("grep wbps=4096 /sys/fs/cgroup/kubepods.slice/io.max && "
               f"systemd-run -q --wait --slice=kubepods python3 /root/scatter.py write {path} 1500")
    host.shell("systemd-run -q -p 'ExecStop=/bin/sleep 20' "
               f"-p 'ExecStop=/usr/bin/python3 /root/scatter.py write {device} 2500' sleep infinity")
    host.reboot_cleanly()
    host.await_health()
    host.ctl("limit a --write-bytes-per-second unlimited")
    assert (host.missing(host.open("a", "ext4"), 1500), host.missing(device, 2500)) == (0, 0)


def test_a_permanent_mount_keeps_its_journal_over_a_reboot_in_a_full_pool(new_host: PoolHost) -> None:
    """[P-MOUNT-29]"""
    host = new_host
    fill_beside_a_journal(host)
    host.shell("systemctl enable -q lvmd.service; echo /dev/vg/a /srv/a ext4 nofail 0 2 >>/etc/fstab")
    entry = re.findall("`/dev/VG/NAME PATH (.*) 0 0`", host.ctl("doctor", FAILED).out)[0]
    host.shell(f"sed -i '$c/dev/vg/a /srv/a {entry},x-systemd.device-timeout=600' /etc/fstab; "
               "sync /etc /etc/fstab; "
               "echo options dm_thin_pool no_space_timeout=2 >/etc/modprobe.d/thin.conf; umount /dev/vg/a")
    host.reboot_cleanly()
    host.until("systemctl is-failed /srv/a")
    relieve(host)
    host.shell("systemctl start /srv/a && grep kept /srv/a/file200/data && umount /srv/a")
    host.ctl("unmount a")
    host.shell("systemctl start /srv/a && grep kept /srv/a/file200/data")
