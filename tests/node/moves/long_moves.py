"""`lvmctl move` ends with the same bytes in the new class, or with an intact volume."""

from collections.abc import Iterator

import pytest

from tests.node.support.disk_host import DISKS, DiskHost
from tests.node.support.lvmctl_host import FAILED, MIB, NOT_FOUND, UNAVAILABLE
from tests.node.support.move_host import (advised, digest, finish, in_sync, move_host, old_copy, raw, reboot,
                                          start)
from tests.support import documents
from tools.testbed.grpc_call import call


@pytest.fixture(scope="module")
def host() -> Iterator[DiskHost]:
    with move_host() as node:
        yield node


def old_data(host: DiskHost, path: str) -> str:
    """Activates an old copy, so that a case can read it. Returns the path."""
    host.shell(f"set -e; test ! -e {path}; lvchange -q -ay -K {path}")
    return path


def test_the_guide(host: DiskHost) -> None:
    """[P-MOVE-2, P-MOVE-6] Then the volume returns, and its erased old copy is removed."""
    checksum = host.fill("data")
    old = old_copy(host.shell("set -e\n" + documents.block("lvmctl-move")))
    assert (host.json("describe data")["deviceClass"], host.checksum("data")) == ("thick", checksum)
    for command in (f"mount {old}", f"clone {old} revived", f"resize {old} 1Gi"):
        host.refuses(command, FAILED, "outdated copy")
    host.refuses(f"move {old} --cancel", FAILED, "--force")
    host.ctl(f"move {old} --cancel --force")
    host.shell(f"dd if=/dev/zero of=/dev/vg/{old} count=1 conv=fsync")
    host.ctl("unmount data")
    host.ctl(f"remove {old_copy(host.ctl('move data --class thin').out)} --yes")
    assert host.checksum("data") == checksum
    assert all(group["healthy"] for group in host.json("status")["volumeGroups"])


def test_an_encrypted_volume_under_a_writer(host: DiskHost) -> None:
    """[P-MOVE-1, P-MOVE-3, P-MOVE-5] The writer also discards, and the limits change meanwhile."""
    target = host.encrypted("busy", size="64Mi")
    before = host.volumes()
    host.write("/root/writer", f"for ((n = 0; ; ++n)); do head -c 300K /dev/urandom >{target}/$((n % 20)); "
                               f"sync -f {target}; fstrim {target}; sleep 1; done")
    host.shell("systemd-run --unit writer bash /root/writer")
    start(host, "busy --class far", "in sync")
    host.ctl("limit busy --write-iops 900")
    host.shell(f"systemctl stop writer; echo last >{target}/last")
    files = host.shell(f"md5sum {target}/[0-9]* {target}/last")
    host.ctl("unmount busy")
    old = old_copy(finish(host))
    assert host.volumes() == before | {old}
    assert digest(host, "/dev/far/busy", 999) == digest(host, old_data(host, f"/dev/vg/{old}"), 999)
    assert host.json("describe busy")["ioLimits"] == host.json(f"describe {old}")["ioLimits"]
    host.ctl("mount busy --key-file /root/key")
    assert host.shell(f"md5sum {target}/[0-9]* {target}/last") == files


def test_a_terabyte_stays_sparse(host: DiskHost) -> None:
    """[P-MOVE-5] The rounds carry writes, a write of zeros and a discard."""
    host.ctl("create sparse 1Ti --class thin")
    write = "dd if=/dev/{} of=/dev/vg/sparse bs=64K seek={} count={} iflag=fullblock oflag=direct"
    last = (1 << 24) - 3
    host.shell("; ".join(write.format("urandom", *each) for each in ((0, 320), (last, 3))))
    host.shell("systemd-run --unit holder sh -c 'exec 3</dev/vg/sparse; touch /run/held; exec sleep 999'")
    host.until("rm /run/held")
    start(host, "sparse --class far", "in sync")
    host.shell("; ".join([write.format("urandom", 333, 1), write.format("zero", 3, 2),
                          "blkdiscard -f -o 1088K -l 3M /dev/vg/sparse; systemctl stop holder"]))
    old = old_data(host, f"/dev/vg/{old_copy(finish(host))}")
    for part in ("count=400", f"skip={last - 20}"):
        read = f"dd bs=64K {part} iflag=direct status=none if="
        assert host.shell(f"{read}/dev/far/sparse | md5sum") == host.shell(f"{read}{old} | md5sum")
    assert int(host.shell("dmsetup status far-sparse").split()[3]) * 512 < 20 * MIB


@pytest.mark.parametrize("victim", ["lvmctl", "send", "receive", "lvmd"])
def test_a_kill_during_the_copy(host: DiskHost, victim: str) -> None:
    """[P-MOVE-2, P-MOVE-3]"""
    name = f"killed-{victim}"
    expected = raw(host, name, 16, "thick")
    start(host, f"{name} --class far --rate-limit 1Mi", "copying the closed volume")
    host.until("systemctl list-units --state running 'lvmd-transfer-receive-*' | grep lvmd-")
    unit = {"lvmctl": "move", "lvmd": "lvmd"}.get(victim, f"'lvmd-transfer-{victim}-*'")
    host.shell(f"sleep 5; systemctl kill -s KILL {unit}")
    if victim == "lvmd":
        host.restart()
    host.until("! systemctl is-active move")
    if host.run("grep Moved /root/move")[0] != 0:
        host.refuses(f"mount {name}", FAILED, "being moved")
        assert host.shell(f"blockdev --getro /dev/vg/{name}") == "1"
        host.ctl(f"move {name} --class far")
    assert digest(host, f"/dev/far/{name}", 16) == expected


def test_a_kill_at_any_step_of_the_worker(host: DiskHost) -> None:
    """[P-MOVE-2, P-MOVE-6] The steps are those of the creation, the seal and the two renames."""
    expected = raw(host, "steps", 4)
    host.ctl("create probe 4Mi --class thin")
    command = "lvmctl move steps --class thick"
    for number in host.changes_of("lvmctl move probe --class thick"):
        host.kill_before(number, command)
        host.shell(command)
        host.until("test -e /dev/vg/steps")
        assert digest(host, "/dev/vg/steps", 4) == expected, number
        assert host.shell("lvs --noheadings -o name -S 'lv_permissions=writeable && name=~^steps' vg"
                          ) == "steps", number
        assert not any("Suspended" in device for device in host.devices()), number
        # The old copy becomes the volume again.
        old, = (name for name in host.volumes() if name.startswith("steps-old-"))
        host.shell(f"set -e; lvmctl move {old} --cancel --force; lvmctl remove steps --yes; "
                   f"lvrename -q vg {old} steps")
        host.until("lvmctl describe steps")
        print(number)


def test_a_full_target_pool_and_a_cancellation(host: DiskHost) -> None:
    """[P-MOVE-2, P-MOVE-7] The pool is too small at first, and then another volume fills it."""
    expected = raw(host, "large", 24)
    raw(host, "broad", 24, "thick")
    before = host.volumes()
    for name in ("large", "broad"):
        host.refuses(f"move {name} --class small", FAILED, "has room for")
    assert host.volumes() == before
    host.shell("lvextend -q -L 32M far/small")
    host.until("lvmctl status | grep 'far/small  *32Mi'")
    start(host, "large --class small --rate-limit 1Mi", "copying the closed volume")
    host.shell("lvcreate -qy -V 16M -n filler -T far/small; dd if=/dev/zero of=/dev/far/filler "
               "bs=1M count=12 oflag=direct")
    host.until("grep -e --cancel /root/move")
    host.refuses("move large --class far", FAILED, "being moved to class small")
    host.ctl("move large --cancel")
    host.shell("lvremove -qfy far/filler")
    assert digest(host, "/dev/vg/large", 24) == expected
    assert host.shell("blockdev --getro /dev/vg/large") == "0"


def test_a_volume_leaves_a_full_pool(host: DiskHost) -> None:
    """[P-MOVE-5] Its last writes have taken the last chunks, and were never flushed."""
    host.ctl("create crowded 64Mi --class small")
    host.shell("! dd if=/dev/urandom of=/dev/far/crowded bs=64K iflag=fullblock oflag=direct")
    old = old_copy(host.ctl("move crowded --class thick").out)
    assert digest(host, "/dev/vg/crowded", 64) == digest(host, old_data(host, f"/dev/far/{old}"), 64)
    host.ctl(f"remove {old} --yes")


def test_an_expansion_during_the_rounds(host: DiskHost) -> None:
    """[P-MOVE-1]"""
    checksum = host.fill("grown")
    before = host.volumes()
    start(host, "grown --class far", "in sync")
    host.ctl("resize grown 100Mi")
    host.until("grep 'starts again' /root/move")
    host.ctl("unmount grown")
    old = old_copy(finish(host))
    assert (host.json("describe grown")["sizeBytes"], host.checksum("grown")) == (100 * MIB, checksum)
    host.until(f"test $(lvmctl list -o name | wc -l) = {len(before | {old})}")


def test_refusals_leave_nothing(host: DiskHost) -> None:
    """[P-MOVE-3, P-MOVE-4, P-MOVE-6]"""
    host.ctl("create stays 4Mi --class thin")
    host.ctl("snapshot stays stays-1")
    host.ctl("create stays 4Mi --class far")
    before = host.volumes()
    host.refuses("move vg/stays --class far", FAILED, "already has an LV stays")
    host.ctl("remove far/stays --yes")
    host.refuses("move stays --class sectors", FAILED, "4096")
    host.refuses("move stays-1 --class far", FAILED, "read-only")
    host.refuses("move stays --cancel", FAILED, "not being moved")
    volume = {"name": "stays", "device_class": "thin", "id": "other"}
    for change in ({"rename": "renamed"}, {"complete": {}}):
        answer = call(host.machine, "lvmd.v1.MoveService/UpdateMove", volume | change)
        assert answer.code == "FAILED_PRECONDITION"
    for operation, name in (("OPERATION_RECEIVE", "stays"), ("OPERATION_SEND", "stays-1")):
        answer = call(host.machine, "lvmd.v1.TransferService/StartStream", volume | {
            "operation": operation, "name": name, "stream": {"size_bytes": 4 * MIB, "alignment": MIB}})
        assert "of move other" in answer.message
    assert host.volumes() == before
    assert host.shell("blockdev --getro /dev/vg/stays") == "0"


def test_cancellations_that_could_remove_the_wrong_copy(host: DiskHost) -> None:
    """[P-MOVE-6] Another group has the same name, and then the move is between its renames."""
    expected = raw(host, "twin", 8, "thick")
    before = host.volumes()
    start(host, "twin --class thin --rate-limit 1Mi", "copying the closed volume")
    host.shell("systemctl stop move")
    [copy] = host.volumes() - before
    host.ctl("create twin 4Mi --class far")
    host.refuses("move far/twin --cancel", FAILED, "not being moved")
    assert copy in host.volumes()
    host.ctl("remove far/twin --yes")
    host.ctl("move twin --class thin")
    host.shell(f"lvrename -q vg twin {copy}")
    host.until(f"lvmctl describe {copy}")
    host.ctl(advised(host.refuses("move twin --cancel", FAILED, "too late").errors, "--class"))
    assert digest(host, "/dev/vg/twin", 8) == expected


def test_a_copy_outlives_its_source(host: DiskHost) -> None:
    """[P-MOVE-3]"""
    expected = raw(host, "lost", 4)
    in_sync(host, "lost", "far")
    host.shell("systemctl stop keeper")
    host.until("lvremove -qfy vg/lost")
    host.until("! lvmctl describe lost")
    host.ctl(advised(host.ctl("move lost --class far", NOT_FOUND).errors, "--complete"))
    host.ctl("move lost --class far")
    assert digest(host, "/dev/far/lost", 4) == expected
    host.refuses("move lost --complete --force", FAILED, "not an incomplete copy")


def test_a_copy_resumes_after_a_power_cut(host: DiskHost) -> None:
    """[P-MOVE-2, P-MOVE-3]"""
    expected = raw(host, "cut", 64, "thick")
    host.shell("sync")
    start(host, "cut --class far --rate-limit 1Mi", "copying the closed volume")
    host.until("lvs -o tags far | grep 'checkpoint=0//cut/[1-9]'")
    reboot(host)
    host.until("lvmctl describe cut | grep sealed")
    assert host.shell("blockdev --getro /dev/vg/cut") == "1"
    host.ctl("move cut --class far")
    assert digest(host, "/dev/far/cut", 64) == expected


def test_a_group_that_lacks_a_disk(host: DiskHost) -> None:
    """LVM could not rename the old copy."""
    host.ctl("create stranded 4Mi --class thick")
    host.shell(f"vgextend -q vg {DISKS[2]}")
    host.pull(DISKS[2])
    host.await_status("is missing")
    host.refuses("move stranded --class far", UNAVAILABLE, "lvmctl disk replace")
    assert "writable" in host.ctl("describe stranded").out
    host.shell("vgreduce -q --removemissing vg")
    host.await_health()
