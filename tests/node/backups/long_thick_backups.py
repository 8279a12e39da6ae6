"""Thick volumes are backed up from a temporary snapshot, which never harms them and never stays."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.node.support.csi_node import ok
from tests.node.support.disk_host import DISKS, LVM_RAID, DiskHost, disk_host
from tests.node.support.lvmctl_host import CONFIG, FAILED, MOUNTS, REPOSITORIES, USAGE, repository
from tests.support import documents

_MAIN = repository("main")
_GRPC = "grpcurl -plaintext -connect-timeout 240"
_SERVICE = "unix:///run/topolvm/lvmd.sock proto.LVService"
_SNAPSHOTS = "lvs -o lv_name,lv_tags vg 2>/dev/null | sed -n /:backup=/p"


@pytest.fixture(scope="module")
def host() -> Iterator[DiskHost]:
    with disk_host(1, "--pool-size 64Mi") as node:
        node.write(CONFIG, "device-classes:\n  - {name: thick, volume-group: vg, default: true, "
                   "spare-gb: 0, erase: zero, erase-rate-mib: 1000}\n  - {name: thin, volume-group: vg, "
                   "type: thin, thin-pool: {name: pool0, overprovision-ratio: 9}}\ncsi: {}\n"
                   f"mount-roots: [{MOUNTS}]\ntransfers: {{local-roots: [{REPOSITORIES}]}}\n")
        node.restart()
        node.ctl("create data 32Mi")
        node.ctl("mount data --format ext4")
        node.shell(f"head -c 1M /dev/urandom >{MOUNTS}/data/file")
        node.ctl(f"backup data {_MAIN}")
        yield node


def snapshot_command(source: str, owner: bool = True) -> str:
    request = json.dumps({"name": "temporary", "source_volume": source, "access_type": "ro"})
    return (f"{_GRPC} -H 'lvmd-backup: one' {'-H lvmd-owner:case' * owner} -d '{request}' "
            f"{_SERVICE}/CreateLVSnapshot")


def await_erasure(host: DiskHost) -> None:
    host.until(f"test -z \"$({_SNAPSHOTS})\" && ! lvs vg | grep e7a5ed00 && "
               "! ls /var/lib/lvmd/erasures/vg/zero")


@contextmanager
def paused_backup(host: DiskHost, volume: str) -> Iterator[None]:
    """The mover is stopped while it has the snapshot open. /root/backup gets lvmctl's output."""
    host.shell(f"(lvmctl backup {volume} {_MAIN}; echo exit $?) &>/root/backup & "
               "until pgrep -x restic; do sleep 0.1; done; kill -STOP $(pgrep -x lvmd-mover)")
    try:
        yield
    finally:
        host.run("kill -CONT $(pgrep -x lvmd-mover)")
    host.until("grep ^exit /root/backup")


@pytest.mark.parametrize(("fs_type", "encrypted"), [("xfs", False), ("ext4", True), ("block", True)])
def test_a_backup_has_the_cached_data_and_nothing_later(host: DiskHost, fs_type: str,
                                                        encrypted: bool) -> None:
    """[P-SNAP-16]"""
    claim = host.pod("300Mi" if fs_type == "xfs" else "32Mi", fs_type, encrypted)
    host.shell(f"systemd-run --unit writer --collect sh -c 'exec 3<>{claim.data}; echo cached >&3; "
               "touch /run/written; while sleep 0.2; do seq 999 >&3; done'")
    host.until("rm /run/written")
    with paused_backup(host, claim.name):
        host.shell(f"systemctl stop writer; echo later | dd of={claim.data} conv=notrunc,fsync")
    backup = host.ctl(f"backup list {_MAIN} -o name").out.split()[-1]
    ok(claim.unpublish())
    ok(claim.unstage())
    host.ctl(f"remove {claim.name} --yes --force")
    host.ctl(f"restore {backup} {claim.name} {_MAIN}")
    ok(claim.stage())
    ok(claim.publish())
    assert host.shell(f"head -1 {claim.data}") == "cached"
    await_erasure(host)


def test_an_overflow_fails_the_backup_and_the_reserve_is_erased(host: DiskHost) -> None:
    """[P-SNAP-16, P-SNAP-17] The reserve is half of four free extents."""
    await_erasure(host)
    host.shell("lvcreate -qy -an -Zn -n filler -l $(($(vgs --noheadings -o vg_free_count vg) - 4)) vg")
    first = int(host.shell(f"pvs --segments --noheadings -o pvseg_start -S segtype=free {DISKS[0]}"
                           ).split()[-1])
    free = f"dd if={DISKS[0]} bs=4M skip={first} count=5 iflag=direct status=none | grep -c overwritten"
    host.shell(f"yes overwritten | head -c 16M | dd of={MOUNTS}/data/large conv=fsync")
    before = host.ctl(f"backup list {_MAIN}").out
    try:
        with paused_backup(host, "data"):
            host.shell(f"dd if=/dev/zero of={MOUNTS}/data/large bs=1M count=16 conv=notrunc,fsync")
            assert host.run(free)[1] != "0"
        assert "overflowed" in host.shell("cat /root/backup")
        assert f"exit {FAILED}" in host.shell("cat /root/backup")
        assert host.ctl(f"backup list {_MAIN}").out == before
        await_erasure(host)
        assert host.run(free)[1] == "0"
        host.shell(f"echo 3 >/proc/sys/vm/drop_caches; cmp -n 16M /dev/zero {MOUNTS}/data/large")
        host.shell("lvextend -q -l +100%FREE vg/filler")
        host.refuses(f"backup data {_MAIN}", FAILED, "no free space")
    finally:
        host.shell(f"lvremove -qfy vg/filler; rm {MOUNTS}/data/large")
    host.await_all_well()


def test_an_expansion_waits_with_the_reason(host: DiskHost) -> None:
    """[P-SNAP-17]"""
    with paused_backup(host, "data"):
        host.shell("(lvmctl resize data 48Mi; echo exit $?) &>/root/resize &")
        host.until("grep 'waiting: .* until its backup data-' /root/resize")
        removal = host.call("RemoveLV", name="data")
        assert (removal.code, "backup" in removal.message) == ("UNAVAILABLE", True)
    host.until("grep 'exit 0' /root/backup && grep 'exit 0' /root/resize")
    assert host.json("describe data")["sizeBytes"] == 48 << 20


def test_the_snapshot_goes_while_a_hook_has_frozen_the_source(host: DiskHost) -> None:
    """[P-SNAP-16]"""
    host.shell(f"fsfreeze --freeze {MOUNTS}/data")
    try:
        assert "warning" not in host.ctl(f"backup data {_MAIN}").errors
        assert host.shell(_SNAPSHOTS) == ""
    finally:
        host.shell(f"fsfreeze --unfreeze {MOUNTS}/data")


def test_a_kill_at_any_step_leaves_a_working_source_and_nothing_else(host: DiskHost) -> None:
    """[P-SNAP-18, P-INTENT-4, P-INTENT-6]"""
    await_erasure(host)
    devices, checksum = host.devices(), host.checksum("data")
    create = snapshot_command("data")
    remove = f"{_GRPC} -d '{json.dumps({'name': 'temporary'})}' {_SERVICE}/RemoveLV"
    steps = [(create, number) for number in host.changes_of(create)]
    steps += [(remove, number) for number in host.changes_of(remove)]
    assert len(steps) > 10
    for command, number in steps:
        print(command.rpartition("/")[2], number)
        await_erasure(host)
        if command == remove:
            host.shell(create)
        host.kill_before(number, command)
        host.shell(f"timeout 60 dd if=/dev/zero of={MOUNTS}/data/probe count=1 conv=fsync")
        host.run(remove)
        await_erasure(host)
        assert host.devices() == devices
    host.shell("echo 3 >/proc/sys/vm/drop_caches")
    assert host.checksum("data") == checksum


def test_a_schedule_prunes_only_its_own_backups(host: DiskHost) -> None:
    """[P-XFER-32] This runs the guide. There is no volume `list`, but there is such a subcommand."""
    host.shell("cp /root/password /root/repository-password")
    by_hand = host.ctl(f"backup list {_MAIN} -o name").out.split()
    host.shell(documents.block("backup-timer"))
    second = host.ctl(f"backup data --schedule nightly {_MAIN} -o name").out.strip()
    host.refuses(f"backup prune {_MAIN}", USAGE, "--keep-last")
    [first] = host.json(f"backup prune --keep-last 1 --dry-run {_MAIN}")
    assert first not in (*by_hand, second)
    assert "Keeping 2 of 2" in host.shell(f"{documents.block('backup-prune').strip()} {_MAIN} 2>&1")
    host.shell("sed -i 's/=data/=list data/; s/KEEP=.*/KEEP=--keep-last 2/' "
               "/etc/topolvm/backup/nightly.env")
    assert host.run("systemctl start lvmd-backup@nightly.service")[0] != 0
    *kept, _third = host.ctl(f"backup list {_MAIN} -o name").out.split()
    assert kept == [*by_hand, second]
    host.shell("systemctl disable --now lvmd-backup@nightly.timer")


def test_a_new_volume_does_not_displace_the_backups_of_its_namesake(host: DiskHost) -> None:
    """[P-XFER-32] A reverted volume is not new."""
    backup = f"backup again --schedule renewed {_MAIN} -o name"
    host.ctl("create again 4Mi --class thin")
    host.ctl(backup)
    host.shell("set -e; lvmctl remove again --yes; lvmctl create again 4Mi --class thin")
    expired = host.ctl(backup).out.strip()
    host.shell("set -e; lvmctl snapshot again again-1; lvmctl revert again again-1 --yes")
    host.ctl(backup)
    assert host.json(f"backup prune again --keep-last 1 --dry-run {_MAIN}") == [expired]


def test_a_damaged_backup_does_not_count(host: DiskHost) -> None:
    """[P-XFER-32] The second backup reuses the damaged pack of the first."""
    backup = f"backup data --schedule checked {repository('damaged')} -o name"
    first = host.ctl(backup).out
    host.shell(f"dd if=/dev/zero of=$(ls -S {REPOSITORIES}/damaged/data/*/* | head -1) "
               "bs=1k seek=100 count=1 conv=notrunc,fsync")
    host.refuses(f"{backup} --verify", FAILED, "damaged")
    assert host.ctl(f"backup list {repository('damaged')} -o name").out == first


def test_a_backup_waits_for_a_move_to_another_disk(host: DiskHost) -> None:
    """[P-SNAP-16] With an interval of 999 s, the first pvmove does not end the move."""
    await_erasure(host)
    host.shell(f"set -e; vgextend -q vg {DISKS[1]}; systemd-run --unit move "
               f"pvmove -i +999 --config global/use_lvmpolld=0 -n data {DISKS[0]} {DISKS[1]}")
    host.until("dmsetup table vg-pvmove0 | grep mirror")
    host.shell(f"(lvmctl backup data {_MAIN}; echo exit $?) &>/root/backup &")
    host.until("grep 'waiting: volume data is being moved' /root/backup")
    host.shell("systemctl stop move; pvmove -i 1")
    host.until("grep 'exit 0' /root/backup")


def test_lvmd_removes_the_snapshot_after_a_kill_of_lvmctl_and_after_a_power_cut(host: DiskHost) -> None:
    """[P-SNAP-18]"""
    checksum = host.checksum("data")
    host.fill("thin")
    host.shell(f"lvmctl backup thin {_MAIN} &>/dev/null & until pgrep -x restic; do sleep 0.1; done; "
               "kill -9 $!")
    await_erasure(host)
    assert "thin-" in host.ctl(f"backup list {_MAIN}").out
    host.shell(f"sync; lvmctl backup data {_MAIN} &>/dev/null & until pgrep -x restic; do sleep 0.1; "
               f"done; echo after | dd of={MOUNTS}/data/probe conv=fsync; test -n \"$({_SNAPSHOTS})\"")
    host.machine.cut_power()
    host.await_health()
    await_erasure(host)
    assert host.checksum("data") == checksum
    assert host.shell(f"cat {MOUNTS}/data/probe") == "after"
    host.await_all_well()


def test_a_mirror_outlives_the_disk_of_its_snapshot() -> None:
    """[P-SNAP-16, P-SNAP-18]"""
    with disk_host(2, LVM_RAID) as host:
        claim = host.pod("32Mi")
        host.ctl(f"backup {claim.name} {_MAIN}")
        host.await_all_well()
        host.shell(snapshot_command(claim.name))
        disk = host.shell("lvs --noheadings -o devices vg/temporary").partition("(")[0]
        index = [host.shell(f"realpath {each}") for each in DISKS[:2]].index(disk)
        host.pull(DISKS[index])
        host.assert_works(claim)
        host.until(f"test -z \"$({_SNAPSHOTS})\"")
        host.replace_legs(DISKS[index], DISKS[2])
        host.assert_works(claim)
        host.assert_legs_in_sync()
