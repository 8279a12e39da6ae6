"""`lvmctl move` never removes or hides the newest data, and the commands that it advises work."""

import re
from collections.abc import Iterator
from datetime import datetime

import pytest

from tests.node.support.disk_host import DISKS, DiskHost
from tests.node.support.lvmctl_host import FAILED, MIB, MOUNTS, NOT_FOUND, UNAVAILABLE, repository
from tests.node.support.move_host import advised, digest, in_sync, move_host, old_copy, raw, reboot, start


@pytest.fixture(scope="module")
def host() -> Iterator[DiskHost]:
    with move_host() as node:
        yield node


def overwrite(host: DiskHost, path: str, mib: int) -> str:
    host.shell(f"dd if=/dev/urandom of={path} bs=1M count={mib} iflag=fullblock oflag=direct conv=fsync")
    return digest(host, path, mib)


def await_volumes(host: DiskHost, names: set[str]) -> None:
    """lvmd removes the snapshots of a removed volume a little later."""
    host.until(f"test $(lvmctl list -o name | wc -l) = {len(names)}")
    assert host.volumes() == names


def test_a_new_volume_of_the_same_name_gets_a_new_copy(host: DiskHost) -> None:
    """[P-MOVE-3]"""
    before = host.volumes()
    raw(host, "p", 32)
    in_sync(host, "p", "far")
    host.shell("systemctl stop keeper")
    host.until("lvmctl remove p --yes")
    expected = raw(host, "p", 8)
    moved = host.ctl("move p --class far")
    assert (host.json("describe p")["sizeBytes"], digest(host, "/dev/far/p", 32)) == (8 * MIB, expected)
    for said in (moved.errors, moved.out):
        host.change(advised(said, "remove "))
    await_volumes(host, before | {"p"})


def test_a_thick_volume_stays_during_its_backup(host: DiskHost) -> None:
    """[P-MOVE-2] The mover is stopped while it has the snapshot open."""
    checksum = host.fill("saved", device_class="thick")
    host.ctl("unmount saved")
    before = host.volumes()
    host.shell(f"(lvmctl backup saved {repository('main')}; echo exit $?) &>/root/backup & "
               "until pgrep -x restic; do sleep 0.1; done; kill -STOP $(pgrep -x lvmd-mover)")
    try:
        during = host.volumes()
        assert during > before
        host.refuses("move saved --class far", UNAVAILABLE, "until its backup")
        assert (host.volumes(), host.shell("blockdev --getro /dev/vg/saved")) == (during, "0")
    finally:
        host.run("kill -CONT $(pgrep -x lvmd-mover)")
    host.until("grep ^exit /root/backup")
    assert "exit 0" in host.shell("cat /root/backup")
    await_volumes(host, before)
    assert host.checksum("saved") == checksum


@pytest.mark.parametrize("target", ["far", "thick"])
def test_the_source_is_lost_in_the_middle_of_a_round(host: DiskHost, target: str) -> None:
    """[P-MOVE-8] The round has overwritten the start of the copy, and needs a minute for the rest."""
    name, before = f"torn-{target}", host.volumes()
    host.ctl(f"create {name} 64Mi --class thin")
    head = overwrite(host, f"/dev/vg/{name}", 1)
    expected = digest(host, f"/dev/vg/{name}", 64)
    began = int(host.shell("date +%s"))
    copy = in_sync(host, name, target)
    ended = int(host.shell("date +%s"))
    path = host.json(f"describe {copy}")["path"]
    host.shell(f"yes | dd of=/dev/vg/{name} bs=4M count=16 iflag=fullblock oflag=direct")
    start(host, f"{name} --class {target} --rate-limit 1Mi")
    host.until(f"test \"$(dd if={path} bs=1M count=1 iflag=direct status=none | md5sum)\" != '{head}'")
    host.shell("systemctl stop move; systemctl stop keeper")
    host.until(f"lvremove -qfy vg/{name}")
    host.until(f"! lvmctl describe {name}")
    said = host.refuses(f"move {name} --class {target}", NOT_FOUND).errors
    if target == "thick":
        host.refuses(f"move {copy} --complete --force", FAILED, "never had this data")
        assert "--complete" not in said
        host.change(advised(said, "remove "))
        await_volumes(host, before)
        return
    accepted = host.ctl(advised(said, "--complete")).out
    assert digest(host, path, 64) == expected
    [time] = re.findall(r"the data of (\S+),", accepted)
    assert began <= int(datetime.fromisoformat(time).timestamp()) <= ended
    assert time in host.ctl(f"move {name} --class {target}").out
    await_volumes(host, before | {name})


def test_the_host_finds_only_the_new_copy(host: DiskHost) -> None:
    """[P-MOVE-6] After a reboot, one old copy is erased, and the other becomes usable again."""
    moves = {}
    for name, device_class in (("erased", "thick"), ("revived", "thin")):
        checksum = host.fill(name, device_class=device_class)
        host.ctl(f"unmount {name}")
        uuid = host.shell(f"blkid -p -s UUID -o value /dev/vg/{name}")
        moves[name] = uuid, checksum, host.ctl(f"move {name} --class far").out

    def assert_found() -> None:
        for name, (uuid, checksum, _) in moves.items():
            host.until(f"test /dev/disk/by-uuid/{uuid} -ef /dev/far/{name}")
            assert host.shell(f"blkid -c /dev/null -t UUID={uuid} -o device") == f"/dev/mapper/far-{name}"
            assert host.shell(f"set -e; mkdir -p /root/m; mount UUID={uuid} /root/m; findmnt -no SOURCE "
                              "/root/m; md5sum </root/m/file; umount /root/m"
                              ) == f"/dev/mapper/far-{name}\n{checksum}"
        assert all(group["healthy"] for group in host.json("status")["volumeGroups"])
        assert "-old-" not in host.ctl("status").out

    assert_found()
    host.shell("sync")
    reboot(host)
    assert_found()

    uuid, _, said = moves["erased"]
    first, count = host.shell("pvs --segments --noheadings -o pvseg_start,pvseg_size "
                              f"-S lv_name={old_copy(said)} {DISKS[0]}").split()
    offset = int(host.shell(f"pvs --noheadings --nosuffix --units b -o pe_start {DISKS[0]}"))
    zeros = f"cmp -n {4 * int(count)}M -i 0:{offset + 4 * MIB * int(first)} /dev/zero {DISKS[0]}"
    assert host.run(zeros)[0] == 1
    host.change(advised(said, "remove "))
    host.until(f"blockdev --flushbufs {DISKS[0]}; {zeros}")

    _, checksum, said = moves["revived"]
    old = old_copy(said)
    host.ctl(advised(host.refuses(f"move {old} --cancel", FAILED).errors, "--force"))
    assert host.checksum(old) == checksum
    host.shell(f"touch {MOUNTS}/{old}/written")
    assert host.shell(f"lvs --noheadings --binary -o skip_activation vg/{old}") == "0"


@pytest.mark.parametrize("target", ["far", "thick"])
def test_the_host_does_not_find_an_unfinished_copy(host: DiskHost, target: str) -> None:
    """[P-MOVE-10] Without udev's link to the source, libblkid scans all devices."""
    name = f"away-{target}"
    checksum = host.fill(name, device_class="thin")
    host.ctl(f"unmount {name}")
    uuid = host.shell(f"blkid -p -s UUID -o value /dev/vg/{name}")
    copy = in_sync(host, name, target)
    host.shell("systemctl stop keeper")
    copies = host.shell(f"lvs --noheadings -o lv_dm_path -S 'lv_name={copy}||origin={copy}'").split()
    assert len(copies) == (2 if target == "far" else 1)
    found = f"blkid -c /dev/null -t UUID={uuid} -o device | grep -F -e {' -e '.join(copies)}"
    assert host.run(found)[0] == 0
    host.until(f"lvchange -an vg/{name}")
    host.until(f"! ({found})")

    host.shell("sync")
    reboot(host)
    assert host.run(found)[0] == 1
    assert all(group["healthy"] for group in host.json("status")["volumeGroups"])
    host.ctl(f"move {name} --class {target}")
    assert host.checksum(name) == checksum
    assert host.shell(f"lvs --noheadings --binary -o skip_activation -S lv_name={name}") == "0"


def test_recovery_activates_a_hidden_copy(host: DiskHost) -> None:
    """[P-MOVE-10] The power fails during the snapshot of the copy, and its acceptance is killed."""
    expected = raw(host, "hidden", 4)
    copy = in_sync(host, "hidden", "far")
    host.shell("sync; printf 'worker.ran\\n%s\\n' $(cat /run/lvmd/vg.lock) >/run/lvmd.failpoint; "
               "chmod 644 /run/lvmd.failpoint")
    start(host, "hidden --class far")
    host.until("grep -lx worker.ran /proc/[0-9]*/task/*/comm 2>/dev/null | grep .")
    host.shell("sync")
    reboot(host)
    recovered = "test -z \"$(find /var/lib/lvmd/intents -type f ! -name '.*')\""
    host.until(recovered)

    host.until("lvremove -qfy vg/hidden")
    host.until(f"! lvmctl describe hidden && ! test -e /dev/far/{copy} && {recovered}")
    host.kill_at("worker.ran", f"timeout 20 lvmctl move {copy} --complete --force")
    host.until(f"lvmctl move {copy} --complete --force")
    host.ctl("move hidden --class far")
    assert digest(host, "/dev/far/hidden", 4) == expected


def test_an_accepted_copy_outlives_the_return_of_its_source(host: DiskHost) -> None:
    """[P-MOVE-8, P-MOVE-9]"""
    source = raw(host, "back", 4, "far")
    copy = in_sync(host, "back", "thin")
    host.shell("systemctl stop keeper")
    host.pull(DISKS[1])
    host.until("! lvmctl status")
    host.ctl(f"move {copy} --complete --force")
    written = overwrite(host, f"/dev/vg/{copy}", 4)
    host.attach(DISKS[1])
    host.until("lvmctl list | grep '^back .* writable'")

    def assert_both_stay() -> None:
        assert (digest(host, "/dev/far/back", 4), digest(host, f"/dev/vg/{copy}", 4)) == (source, written)

    for words in ("--cancel", "--class thin"):
        said = host.refuses(f"move back {words}", FAILED, "has been usable").errors
        assert_both_stay()
    [copy] = re.findall(r"copy (\S+) stays", host.ctl(advised(said, "--cancel --force")).out)
    assert_both_stay()
    host.ctl("move back --class thick")
    assert (digest(host, "/dev/vg/back", 4), digest(host, f"/dev/vg/{copy}", 4)) == (source, written)


def test_a_write_to_an_unfinished_copy_fails_the_verification(host: DiskHost) -> None:
    """[P-MOVE-5] It comes between two commands, as from a mount by the file system's UUID."""
    expected = raw(host, "touched", 4, "far")
    copy = in_sync(host, "touched", "thick")
    overwrite(host, f"/dev/vg/{copy}", 1)
    host.shell("systemctl stop keeper")
    host.refuses("move touched --class thick", UNAVAILABLE, "differs from its source")
    host.ctl("move touched --class thick")
    assert digest(host, "/dev/vg/touched", 4) == expected


def test_two_lost_volumes_of_one_name_leave_copies(host: DiskHost) -> None:
    """[P-MOVE-3, P-MOVE-8] The person chooses, and the accepted copy has the volume's limits."""
    copies = []
    for mib, device_class in ((8, "thick"), (4, "thin")):
        expected = raw(host, "again", mib, "far")
        host.ctl("limit again --write-iops 500")
        copies.append(in_sync(host, "again", device_class))
        host.shell("systemctl stop keeper")
        host.change("remove again --yes")
    said = host.refuses("move again --class thin", FAILED, "several volumes").errors
    host.change(advised(said, copies[0]))
    host.ctl(advised(host.ctl("move again --class thin", NOT_FOUND).errors, "--complete"))
    host.ctl("move again --class thin")
    assert digest(host, "/dev/vg/again", 4) == expected
    assert "500" in str(host.json("describe again")["ioLimits"])
