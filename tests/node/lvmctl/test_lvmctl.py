"""lvmctl with the real daemon, on a host that `lvmctl setup` has prepared. long_lvmctl.py and
long_lvmctl_setup.py have the slower cases. The ids in brackets are rules of
docs/internals/protocol.md."""

from collections.abc import Iterator

import pytest

from tests.node.support.lvmctl_host import (CANCELLED, DENIED, FAILED, GIB, MIB, MOUNTS, NOT_FOUND, PASSWORD,
                                            UNAVAILABLE, USAGE, Host, member_of, new_host, repository)

DISK = "--disk /dev/disk/by-id/virtio-data0"


@pytest.fixture(scope="module")
def host() -> Iterator[Host]:
    with new_host(DISK) as prepared:
        yield prepared


def test_setup_makes_two_classes_and_changes_nothing_when_repeated(host: Host) -> None:
    """[P-STATUS-1]"""
    status = host.json("status")
    group, = status["volumeGroups"]
    assert (group["name"], group["healthy"]) == ("lvmd", True)
    assert [disk["device"] for disk in group["disks"]] == ["/dev/vdb"]
    pool, = group["thinPools"]
    assert (pool["name"], pool["state"]) == ("pool0", "ok")
    assert 3.9 * GIB < pool["sizeBytes"] <= 4 * GIB
    assert [(each["name"], each["default"]) for each in status["deviceClasses"]] == [
        ("thick", True), ("thin", False)]
    assert host.json(f"setup {DISK}") == {"changed": False, "steps": []}


def test_a_volume_is_mounted_expanded_copied_reverted_and_removed(host: Host) -> None:
    """[P-STATUS-2, P-REVERT-1]"""
    checksum = host.fill("life")
    host.ctl("resize life 100Mi")
    assert int(host.shell(f"findmnt -bno SIZE {MOUNTS}/life")) > 80 * MIB
    life = host.json("describe life")
    assert (life["sizeBytes"], life["content"], life["mounts"]) == (
        100 * MIB, "ext4", [f"{MOUNTS}/life"])
    assert MIB <= life["usedBytes"] < 100 * MIB
    assert MIB <= life["allocatedBytes"] < 100 * MIB
    host.ctl("snapshot life monday")
    host.ctl("clone monday tuesday")
    rows = {row.split()[0]: row.split() for row in host.ctl("list").out.splitlines()}
    assert rows["monday"][4:6] == ["read-only", "life"]
    assert rows["tuesday"][4:6] == ["writable", "monday"]
    host.refuses("remove life --yes", FAILED, f"{MOUNTS}/life", "unmount")
    host.shell(f"rm {MOUNTS}/life/file")
    host.ctl("unmount life")
    host.ctl("revert life monday --yes")
    assert host.checksum("life") == checksum
    host.ctl("unmount life")
    host.ctl("remove life --yes")
    assert "life" not in host.volumes()
    assert host.checksum("tuesday") == checksum


def test_a_volume_is_removed_only_after_a_yes(host: Host) -> None:
    host.ctl("create asked 4Mi")
    host.refuses("remove asked", USAGE, "--yes")
    question = r"Remove volume /dev/lvmd/asked \(4Mi\) .*\[y/N\] "
    host.on_terminal("lvmctl remove asked", (question, "\n"), code=CANCELLED)
    host.on_terminal("lvmctl remove asked", (question, "y\n"))
    assert "asked" not in host.volumes()


def test_a_thick_volume_is_backed_up_and_restored(host: Host) -> None:
    """[P-XFER-27, P-SNAP-16]"""
    checksum = host.fill("saved", device_class="thick")
    options = repository("main")
    before = host.volumes()
    backup = host.ctl(f"backup saved {options} -o name")
    assert host.volumes() == before
    assert "\033" not in backup.errors and "\r" not in backup.errors
    host.ctl(f"restore {backup.out.strip()} restored {options}")
    assert host.checksum("restored") == checksum


WRONG = (
    ("creat a 1Gi", USAGE, 'no command "creat"'),
    ("status -o xml", USAGE, "json"),
    ("status --socket /run/case/none.sock", UNAVAILABLE, "systemctl start lvmd"),
    ("list --class ssd", USAGE, "thick, thin"),
    ("describe none", NOT_FOUND, "lvmctl list"),
    ("create a 10", USAGE, "such as 10Gi"),
    ("create a 1Ti", FAILED, "thick"),
    ("resize none 1Gi", NOT_FOUND, "lvmctl list"),
    ("snapshot none", USAGE, "NAME"),
    ("clone none a --size big", USAGE, "--size"),
    ("remove none --yes", NOT_FOUND, "lvmctl list"),
    ("mount none --format ntfs", USAGE, "ext4"),
    ("unmount none", NOT_FOUND, "lvmctl list"),
    ("backup list", USAGE, "--repository"),
    ("backup check -r /srv/a", USAGE, "--password-file"),
    ("backup delete", USAGE, "BACKUP"),
    ("restore a b -r /srv/a --password-file /root/password", USAGE, "local-roots"),
    (f"backup none --password {PASSWORD}", USAGE, "--password-file"),
    ("setup --disk /dev/vdc --loop 1Gi", USAGE, "--loop"),
    ("doctor --fix", USAGE, "lvmctl doctor --help"),
    ("completion csh", USAGE, "bash, zsh, fish"),
)


@pytest.mark.parametrize(("words", "code", "part"), WRONG, ids=[row[0].split()[0] for row in WRONG])
def test_wrong_input_gets_an_exit_code_and_one_line(host: Host, words: str, code: int,
                                                    part: str) -> None:
    run = host.refuses(words, code, part)
    assert run.out == ""
    assert PASSWORD not in run.errors


def test_help_is_also_a_command(host: Host) -> None:
    assert host.ctl("help").out == host.ctl("--help").out
    assert host.ctl("help backup list").out == host.ctl("backup list --help").out


def test_each_user_may_do_what_their_group_permits(host: Host) -> None:
    """[P-SOCK-2]"""
    host.refuses("list", DENIED, "group lvmd", before=member_of("65532"))
    assert "thick (default)" in host.ctl("status", before=member_of("lvmd-ro")).out
    host.refuses("create member 4Mi", DENIED, "group lvmd", before=member_of("lvmd-ro"))
    host.ctl("create member 4Mi", before=member_of("lvmd"))
    assert "member" in host.ctl("list", before=member_of("lvmd-ro")).out
    host.refuses("setup", DENIED, "sudo", before=member_of("lvmd"))


def test_doctor_finds_no_error_after_setup(host: Host) -> None:
    levels = {finding["subject"]: finding["level"] for finding in host.json("doctor")}
    for subject in ("LVM", "kernel modules", "udev", "group", "restic", "configuration", "storage"):
        assert levels[subject] == "ok", subject
