"""`lvmctl move` ends with the same bytes in the new class, or with an intact volume."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests import documents
from tools.testbed.grpc_call import call

from .disk_host import DISKS, DiskHost, disk_host
from .lvmctl_host import CONFIG, FAILED, MIB, MOUNTS, NOT_FOUND, UNAVAILABLE

_CLASSES = f"""\
device-classes:
  - {{name: thick, volume-group: vg, default: true, spare-gb: 0, erase: zero}}
  - {{name: thin, volume-group: vg, type: thin,
      thin-pool: {{name: pool0, overprovision-ratio: 9999}}}}
  - {{name: far, volume-group: far, type: thin, thin-pool: {{name: wide, overprovision-ratio: 9999}}}}
  - {{name: small, volume-group: far, type: thin, thin-pool: {{name: small, overprovision-ratio: 9}}}}
  - {{name: sectors, volume-group: vg4k, spare-gb: 0}}
mount-roots: [{MOUNTS}]
io-limit-cgroups: [/sys/fs/cgroup/limited.slice]
"""
# The pool `wide` has larger chunks than `pool0`, and shows the old data of a new chunk.
_GROUPS = f"""set -e
vgcreate -q far {DISKS[1]}
lvcreate -qy --type thin-pool -L 256M -c 512K -Zn -n wide far
lvcreate -qy --type thin-pool -L 16M -n small far
lvchange -q --errorwhenfull y far/small
lvcreate -qy -V 64M -n earlier -T far/wide
yes | dd of=/dev/far/earlier bs=4M count=16 iflag=fullblock oflag=direct
lvremove -qfy far/earlier
truncate -s 64M /root/disk4k
vgcreate -q vg4k $(losetup --find --show --sector-size 4096 /root/disk4k)
systemctl start limited.slice
"""


@pytest.fixture(scope="module")
def host() -> Iterator[DiskHost]:
    with disk_host(1, "--pool-size 512Mi") as node:
        node.shell(_GROUPS)
        node.write(CONFIG, _CLASSES)
        node.restart()
        yield node


def digest(host: DiskHost, path: str, mib: int) -> str:
    return host.shell(f"dd if={path} bs=1M count={mib} iflag=direct status=none | md5sum")


def raw(host: DiskHost, name: str, mib: int, device_class: str = "thin") -> str:
    """Creates a volume that is full of random data, and returns its digest."""
    host.ctl(f"create {name} {mib}Mi --class {device_class}")
    path = host.json(f"describe {name}")["path"]
    host.shell(f"dd if=/dev/urandom of={path} bs=1M count={mib} iflag=fullblock oflag=direct")
    return digest(host, path, mib)


def start(host: DiskHost, words: str, until: str) -> None:
    """Starts a move in the background, and waits until it prints the text."""
    host.shell("rm -f /root/move /root/code; systemd-run --collect --unit move sh -c "
               f"'lvmctl move {words} >/root/move 2>&1; echo $? >/root/code'")
    host.until(f"cat /root/move; grep '{until}' /root/move || test -s /root/code")
    assert until in (said := host.shell("cat /root/move")), said


def finish(host: DiskHost) -> str:
    host.until("cat /root/move; test -s /root/code")
    said = host.shell("cat /root/move")
    assert host.shell("cat /root/code") == "0", said
    return said


def old_copy(said: str) -> str:
    return re.findall("`lvmctl remove (.*?)`", said)[0]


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
    assert digest(host, "/dev/far/busy", 999) == digest(host, f"/dev/vg/{old}", 999)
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
    old = old_copy(finish(host))
    for part in ("count=400", f"skip={last - 20}"):
        read = f"dd bs=64K {part} iflag=direct status=none if="
        assert host.shell(f"{read}/dev/far/sparse | md5sum") == host.shell(f"{read}/dev/vg/{old} | md5sum")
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
    raw(host, "wide", 24, "thick")
    before = host.volumes()
    for name in ("large", "wide"):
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
    assert digest(host, "/dev/vg/crowded", 64) == digest(host, f"/dev/far/{old}", 64)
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
    before = host.volumes()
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
    host.refuses("move far/twin --cancel", FAILED, "several volume groups")
    host.ctl("remove far/twin --yes")
    host.ctl("move twin --class thin")
    host.shell(f"lvrename -q vg twin {copy}")
    host.until(f"lvmctl describe {copy}")
    host.refuses("move twin --cancel", FAILED, "too late")
    host.ctl("move twin --class thin")
    assert digest(host, "/dev/vg/twin", 8) == expected


def test_a_copy_outlives_its_source(host: DiskHost) -> None:
    """[P-MOVE-3]"""
    expected = raw(host, "lost", 4)
    host.shell("systemd-run --collect --unit keeper -p StandardInput=file:/dev/vg/lost --service-type exec sleep 999")
    start(host, "lost --class far", "in sync")
    host.shell("systemctl stop move; systemctl stop keeper")
    host.until("lvremove -qfy vg/lost")
    host.until("! lvmctl describe lost")
    [copy] = re.findall("`lvmctl remove (.*?)`", host.ctl("move lost --class far", NOT_FOUND).errors)
    host.ctl(f"move {copy} --complete --force")
    host.ctl("move lost --class far")
    assert digest(host, "/dev/far/lost", 4) == expected
    host.refuses("move lost --complete --force", FAILED, "not an incomplete copy")


def test_a_copy_resumes_after_a_power_cut(host: DiskHost) -> None:
    """[P-MOVE-2, P-MOVE-3]"""
    expected = raw(host, "cut", 64, "thick")
    host.shell("sync")
    start(host, "cut --class far --rate-limit 1Mi", "copying the closed volume")
    host.until("lvs -o tags far | grep 'checkpoint=0//cut/[1-9]'")
    host.machine.cut_power()
    host.shell("mkdir -p /run/case; losetup --find --sector-size 4096 /root/disk4k; "
               "systemctl start limited.slice")
    host.restart()
    host.until("lvmctl describe cut | grep sealed")
    assert host.shell("blockdev --getro /dev/vg/cut") == "1"
    host.ctl("move cut --class far")
    assert digest(host, "/dev/far/cut", 64) == expected


def test_a_group_that_lacks_a_disk(host: DiskHost) -> None:
    """The last case. LVM could not rename the old copy."""
    host.ctl("create stranded 4Mi --class thick")
    host.shell(f"vgextend -q vg {DISKS[2]}")
    host.pull(DISKS[2])
    host.await_status("is missing")
    host.refuses("move stranded --class far", UNAVAILABLE, "lvmctl disk replace")
    assert "writable" in host.ctl("describe stranded").out
