"""Removed volumes that lvmd keeps: crashes, the needs of live volumes, and clocks. The ids in
brackets are rules of docs/internals/protocol.md."""

from collections.abc import Iterator

import pytest

from tests.node.support.disk_host import DISKS, DiskHost, disk_host
from tests.node.support.lvmctl_host import CONFIG, DENIED, FAILED, MIB, NOT_FOUND, UNAVAILABLE, member_of
from tests.support import documents

_SETTLED = "! lvs vg | grep e7a5ed00"
_RECOVERED = "lvmd health && test -z \"$(find /var/lib/lvmd/intents/vg -type f ! -name '.*')\""


@pytest.fixture(scope="module")
def shared() -> Iterator[DiskHost]:
    with disk_host(0) as made:
        made.shrink_disks()
        made.change(f"setup --volume-group vg --kubernetes --pool-size 64Mi --disk {DISKS[0]} --disk {DISKS[1]}")
        made.shell(f"cp {CONFIG} /root/lvmd.yaml; sync")
        yield made


@pytest.fixture
def host(shared: DiskHost) -> Iterator[DiskHost]:
    yield shared
    print(shared.run("journalctl -u lvmd -n 40 -o cat; lvs -a -o +tags vg")[1])
    shared.shell(f"rm -f /run/lvmd.failpoint; cp /root/lvmd.yaml {CONFIG}; systemctl reload lvmd")
    for name in shared.volumes():
        shared.ctl(f"remove {name} --yes --force")
    shared.ctl("release --all --yes")
    shared.until(_SETTLED)


def configure(host: DiskHost, script: str) -> None:
    host.shell(f"sed -i '{script}' {CONFIG} && systemctl reload lvmd")


def write(host: DiskHost, name: str, mib: int, options: str = "", size: int = 0) -> None:
    host.ctl(f"create {name} {size or mib}Mi {options}")
    host.shell(f"dd if=<(yes {name}.$(printf %0999d 0)) of=/dev/vg/{name} bs=1M count={mib} "
               "iflag=fullblock oflag=direct conv=fsync")


def digest(host: DiskHost, name: str) -> str:
    return host.shell(f"dd if=/dev/vg/{name} bs=1M iflag=direct status=none | md5sum")


def remove(host: DiskHost, *names: str) -> None:
    for name in names:
        host.ctl(f"remove {name} --yes")


def kept(host: DiskHost) -> list[str]:
    return [each["name"] for each in host.json("list --removed")]


def offered_mib(host: DiskHost) -> int:
    return int(host.must("GetFreeBytes")["free_bytes"]) // MIB


def bring_back(host: DiskHost, name: str, checksum: str) -> None:
    """The volume must be either kept or back."""
    host.until(_RECOVERED)
    if kept(host) == [name]:
        assert not host.volumes()
        host.ctl(f"undelete {name}")
    assert (kept(host), host.volumes(), digest(host, name)) == ([], {name}, checksum)
    state = host.shell(f"lvs --noheadings -o attr,tags vg/{name}")
    assert state[9] == "-" and "removed" not in state, state


def test_attributes_and_limits_return_and_nobody_else_reaches_the_data(host: DiskHost) -> None:
    """[P-KEEP-1, P-KEEP-2, P-KEEP-6, P-KEEP-7]"""
    host.ctl("create secret 16Mi --class thin --encrypted --write-iops 500")
    host.ctl("mount secret --format ext4 --key-file /root/key")
    host.shell("echo text >/run/lvmd/mounts/secret/file")
    host.ctl("unmount secret")
    host.ctl("snapshot secret before")
    host.ctl("snapshot secret dropped")
    described = host.json("describe secret")
    remove(host, "dropped", "secret")
    [removed] = host.json("list --removed")
    for answer in (host.stage(removed["lvName"]), host.call("RemoveLV", name=removed["lvName"], device_class="thin"),
                   host.call("CreateLVSnapshot", name="copy", source_volume=removed["lvName"],
                             device_class="thin", access_type="rw")):
        assert answer.code == "INVALID_ARGUMENT"
    host.refuses("release secret --yes", DENIED, before=member_of("lvmd"))
    host.refuses("undelete dropped", NOT_FOUND)
    host.shell("NAME=secret\n" + documents.block("undelete-volume"))
    for key in ("encrypted", "ioLimits", "sizeBytes", "content", "state"):
        assert host.json("describe secret")[key] == described[key]
    host.ctl("revert secret before --yes")
    host.ctl("mount secret --key-file /root/key")
    assert host.shell("cat /run/lvmd/mounts/secret/file") == "text"
    host.ctl("unmount secret")


@pytest.mark.parametrize("device_class", ["thick", "thin"])
def test_a_kill_at_each_change_of_a_device(host: DiskHost, device_class: str) -> None:
    """[P-KEEP-8]"""
    write(host, "data", 4, f"--class {device_class}")
    checksum = digest(host, "data")
    command = "lvmctl remove data --yes && lvmctl undelete data"
    numbers = host.changes_of(command)
    assert len(numbers) >= 3
    for number in numbers:
        host.kill_before(number, command)
        bring_back(host, "data", checksum)


@pytest.mark.parametrize("how", ["kill", "power cut"])
def test_an_interruption_after_each_command(host: DiskHost, how: str) -> None:
    """[P-KEEP-8]"""
    write(host, "data", 4, "--class thin")
    checksum = digest(host, "data")
    for command, steps in (("remove data --yes", 3), ("undelete data", 4)):
        for step in range(steps + 1):
            if command.startswith("undelete"):
                remove(host, "data")
            # Each failpoint opens the file once, and the first of them precedes the commands.
            host.shell(f"""worker=$(cat /run/lvmd/vg.lock)
                strace -qq -o /root/trace -P /run/lvmd.failpoint -e trace=openat \\
                  -e inject=openat:signal=STOP:when={step + 1} -p $worker </dev/null &>/dev/null & tracer=$!
                until grep -q 'TracerPid:.[1-9]' /proc/$worker/status; do sleep 0.1; done
                lvmctl {command} </dev/null &>/dev/null &
                until grep -q 'stopped by SIGSTOP' /root/trace; do ((SECONDS < 120)) || exit 1; sleep 0.2; done""")
            print(command, step, host.shell("lvs --noheadings -o name,attr,tags -S 'pool_lv=pool0'"))
            if how == "kill":
                host.shell("kill -KILL $(cat /run/lvmd/vg.lock)")
            else:
                host.machine.cut_power()
            bring_back(host, "data", checksum)


def test_a_request_gets_the_space_of_the_oldest_after_its_erasure(host: DiskHost) -> None:
    """[P-KEEP-3, P-KEEP-4]"""
    configure(host, "s/default: true/&\\n    erase-rate-mib: 4/")
    empty = offered_mib(host)
    for name in ("older", "younger"):
        write(host, name, 100)
    remove(host, "older", "younger")
    assert offered_mib(host) == empty
    host.refuses(f"create huge {empty + 4}Mi", FAILED)
    assert kept(host) == ["older", "younger"]
    size = empty - 200 + 8
    for _ in range(2):
        host.refuses(f"create new {size}Mi", UNAVAILABLE, "try again in about")
        assert (kept(host), offered_mib(host)) == (["younger"], empty)
    host.until(f"lvmctl create new {size}Mi")
    host.shell(f"cmp -n {size}M /dev/vg/new /dev/zero")
    host.until("journalctl -u lvmd | grep 'vg/younger, because less than a fifth'")


def test_a_pool_releases_before_it_grows(host: DiskHost) -> None:
    """[P-KEEP-4]"""
    size = "lvs --noheadings -o size vg/pool0"
    before = host.shell(size)
    write(host, "older", 28, "--class thin")
    write(host, "younger", 4, "--class thin")
    remove(host, "older", "younger")
    write(host, "live", 36, "--class thin")
    host.until("! lvmctl list --removed | grep older")
    assert (kept(host), host.shell(size)) == (["younger"], before)


def test_a_move_does_not_count_on_the_size_of_a_kept_volume(host: DiskHost) -> None:
    """[P-KEEP-3]"""
    configure(host, "/autoextend:/,+3d")
    write(host, "live", 36, "--class thin")
    host.ctl("create empty 100Mi --class thin")
    remove(host, "empty")
    host.ctl("create source 48Mi")
    host.refuses("move source --class thin", FAILED, "has room for")
    assert kept(host) == ["empty"]


def test_a_removal_relieves_a_full_pool(host: DiskHost) -> None:
    """[P-KEEP-4]"""
    configure(host, "/autoextend:/,+3d")
    write(host, "old", 40, "--class thin")
    remove(host, "old")
    write(host, "live", 64, "--class thin")
    assert "undelete" not in host.ctl("remove live --yes").out
    assert float(host.shell("lvs --noheadings -o data_percent vg/pool0")) < 5


def test_the_time_ends_although_the_clock_jumps(host: DiskHost) -> None:
    """[P-KEEP-5]"""
    write(host, "daily", 4)
    configure(host, "s/24h/5s/")
    write(host, "brief", 4)
    remove(host, "brief")
    host.shell(f"cp /root/lvmd.yaml {CONFIG}; systemctl reload lvmd")
    remove(host, "daily")
    try:
        host.shell("date -s '+1 year'")
        host.until("journalctl -u lvmd | grep 'vg/brief, because its time has ended'")
        host.restart()
        # A removal releases all that is due before it returns.
        write(host, "next", 4)
        remove(host, "next")
        assert kept(host) == ["daily", "next"]
    finally:
        host.shell("date -s '-1 year'")
    host.until("! lvs --noheadings -o name vg | grep 'e7a5ed00.*0 *$'")
    assert host.run(f"cat {DISKS[0]} {DISKS[1]} | grep -cF brief.000")[1].strip() == "0"


def test_a_retired_source_and_a_raid_volume(host: DiskHost) -> None:
    """[P-KEEP-1, P-KEEP-3, P-KEEP-6]"""
    write(host, "data", 8, "--class thin")
    host.ctl("move data --class thick")
    [old] = host.volumes() - {"data"}
    host.ctl(f"remove {old} --yes --force")
    host.ctl(f"undelete {old}")
    assert host.json(f"describe {old}")["state"] == "moved"
    host.shell(f"! test -e /dev/vg/{old}")

    configure(host, "s/default: true/&\\n    lvcreate-options: [--type=raid1, --mirrors=1]/")
    empty = offered_mib(host)
    write(host, "mirrored", 40)
    checksum = digest(host, "mirrored")
    remove(host, "mirrored")
    assert offered_mib(host) == empty
    host.ctl("undelete mirrored")
    assert digest(host, "mirrored") == checksum
    remove(host, "mirrored")
    host.until(f"lvmctl create all {empty}Mi")
    host.shell(f"cmp -n {empty}M /dev/vg/all /dev/zero")


def test_kept_volumes_do_not_block_the_removal_of_a_disk(host: DiskHost) -> None:
    """[P-KEEP-4]"""
    write(host, "large", 1, size=280)
    write(host, "small", 4)
    write(host, "live", 20)
    checksums = {name: digest(host, name) for name in ("small", "live")}
    remove(host, "large", "small")
    assert kept(host) == ["large", "small"]
    plan = host.change(f"disk remove {DISKS[0]}")
    assert "removed volume large" in plan and "small" not in plan
    host.ctl("undelete small")
    assert {name: digest(host, name) for name in host.volumes()} == checksums
    host.change(f"setup --disk {DISKS[0]}")
    configure(host, "s/default: true/&\\n    lvcreate-options: [--type=raid1, --mirrors=1]/")
    host.ctl("create mirrored 32Mi")
    remove(host, "mirrored")
    assert "removed volume mirrored" in host.change(f"disk remove {DISKS[0]}")
    host.change(f"setup --disk {DISKS[0]}")
