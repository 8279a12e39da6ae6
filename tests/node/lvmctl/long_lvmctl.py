"""lvmctl with the real daemon: formats, terminals, shells, and backups that go wrong. The ids in
brackets are rules of docs/internals/protocol.md."""

import io
import json
import os
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.node.support.lvmctl_host import (CANCELLED, CONFIG, DENIED, DIALOGUE, FAILED, MIB, NOT_FOUND,
                                            PASSWORD, REPOSITORIES, STOP, UNAVAILABLE, USAGE, Host, new_host,
                                            repository)
from tests.node.support.stores import S3Store, put_programs
from tools.testbed.node import SOCKET
from tools.testbed.paths import INSTALL_TREE, ROOT

CTRL_C = "\x03"


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    programs = tmp_path_factory.mktemp("programs")
    put_programs(programs)
    with new_host("--disk /dev/vdb", share=programs) as prepared:
        yield prepared


@contextmanager
def slow_disk(host: Host) -> Iterator[None]:
    host.throttle("data0", 2 * MIB)
    try:
        yield
    finally:
        host.throttle("data0", 0)


def back_up(host: Host, name: str) -> str:
    """Backs up the volume to the repository of the same name. Returns the id of the backup."""
    return str(host.json(f"backup {name} {repository(name)}")["id"])


def test_each_format_shows_a_volume(host: Host) -> None:
    # The name of a command is also a valid name of a volume.
    created = host.json("create status 5Mi")
    assert (created["name"], created["deviceClass"], created["sizeBytes"]) == (
        "status", "thick", 8 * MIB)
    assert created in host.json("list")
    assert host.ctl("create status 5Mi -o name").out == "status\n"
    assert re.search(r"(?m)^status +thick +8Mi +- +writable +- +- +-$", host.ctl("list").out)
    assert re.search(r"(?m)^status .* lvmd ", host.ctl("list -o wide").out)
    assert '- name: "status"\n  deviceClass: "thick"\n' in host.ctl("-o yaml list").out
    assert "status" not in host.ctl("list --class thin -o name").out.split()
    assert re.search(r"(?m)^Path: +/dev/lvmd/status$", host.ctl("describe lvmd/status").out)
    assert re.search(r"(?m)^lvmd/pool0 .* ok .*\[[#-]{20}\] +\d+%$", host.ctl("status").out)
    host.refuses("list >/dev/full", FAILED, "cannot write")


def test_a_volume_of_a_claim_is_found_by_the_claim_and_is_protected(host: Host) -> None:
    """[P-STATUS-2]"""
    name = "6f1d2c3b-4a59-4e68-9b7a-0c1d2e3f4a5b"
    request = json.dumps({"name": name, "device_class": "thin", "size_bytes": 4 * MIB})
    host.shell(f"grpcurl -plaintext -H 'lvmd-claim: shop/db' -d '{request}' unix://{SOCKET} "
               "proto.LVService/CreateLV")
    assert re.search(rf"(?m)^{name} .* shop/db ", host.ctl("list").out)
    assert host.json("describe shop/db")["claim"] == {"namespace": "shop", "name": "db"}
    host.refuses("resize shop/db 8Mi", FAILED, "expand the claim")
    host.refuses("remove shop/db --yes", FAILED, "delete the claim")
    host.refuses("mount shop/db --format ext4", FAILED, "--force")
    host.refuses("snapshot shop/db copy", USAGE, "UUID")
    host.refuses("describe db", NOT_FOUND, "NAMESPACE/NAME")
    copy = name.replace("6f", "7f")
    host.ctl(f"snapshot shop/db {copy}")
    assert re.search(rf"(?m)^{copy} .* shop/db ", host.ctl("list").out)
    host.ctl(f"remove {copy} --yes --force")
    host.ctl("remove shop/db --yes --force")
    assert name not in host.volumes()


def test_what_a_volume_does_not_permit_is_refused(host: Host) -> None:
    host.ctl("create plain 16Mi")
    host.ctl("create sparse 16Mi --class thin")
    host.refuses("create plain 32Mi", FAILED, "plain exists with 16Mi")
    host.refuses("create huge 1Ti --class thin", FAILED, "class thin has only", "lvextend")
    host.refuses("clone sparse small --size 8Mi", USAGE, "--size")
    host.refuses("create 'a b' 4Mi", USAGE, "a b")
    host.refuses("resize plain 8Mi", USAGE, "cannot shrink")
    host.refuses("snapshot plain other", FAILED, "thin")
    host.refuses("clone sparse plain", FAILED, "exists")
    host.refuses("mount plain", FAILED, "--format")
    host.refuses("mount plain /etc --format ext4", USAGE, "/etc")
    assert host.json("describe plain")["content"] == ""


def test_a_stopped_daemon_is_reported_and_watch_outlasts_it(host: Host) -> None:
    host.shell("systemd-run --quiet --collect --unit=watch -p StandardOutput=file:/run/case/watch "
               "lvmctl status --watch")
    host.until("grep -qs PROVISIONED /run/case/watch")
    host.shell(STOP)
    try:
        for words in ("status", "list", "create a 4Mi", f"backup list {repository('none')}"):
            host.refuses(words, UNAVAILABLE, "systemctl start lvmd")
        host.until("grep -q 'does not listen' /run/case/watch")
    finally:
        host.shell("systemctl start lvmd")
        host.until("lvmctl status")
    host.until("sed -n '/does not listen/,$p' /run/case/watch | grep -q 'is healthy'")
    host.shell("systemctl stop watch")


def test_only_a_terminal_without_no_color_gets_colors(host: Host) -> None:
    host.until("lvmctl status | grep 'is healthy'")
    assert "\033[32mhealthy\033[0m" in host.on_terminal("lvmctl status")
    for plain in (host.on_terminal("env NO_COLOR=1 lvmctl status"),
                  host.ctl("status", before="TERM=xterm").out):
        assert "is healthy" in plain and "\033" not in plain


def test_a_typed_password_is_not_shown_and_is_repeated_for_a_new_repository(host: Host) -> None:
    host.ctl("create typed 4Mi --class thin")
    backup = f"lvmctl backup typed -r {REPOSITORIES}/typed"
    first = ("Password of .*: ", f"{PASSWORD}\n")
    shown = host.on_terminal(f"bash -c '{backup}; echo code $?; stty -a'", (first[0], CTRL_C))
    assert f"code {CANCELLED}" in shown and "echo" in shown.split()
    host.on_terminal(backup, first, ("Repeat the password: ", "a typing error\n"), code=USAGE)
    host.shell(f"! test -e {REPOSITORIES}/typed")
    shown = host.on_terminal(backup, first, ("Repeat the password: ", first[1]))
    assert "Backed up the blocks" in shown and PASSWORD not in shown
    host.refuses(f"backup list -r {REPOSITORIES}/typed", DENIED, "password",
                 before="RESTIC_PASSWORD=wrong")
    assert len(host.json(f"backup list {repository('typed')}")) == 1


def test_a_backup_shows_its_progress_and_a_signal_cancels_it(host: Host) -> None:
    host.fill("large", 128)
    before = host.volumes()
    backup = f"lvmctl backup large {repository('large')}"
    with slow_disk(host):
        host.on_terminal(
            backup, (r"\r\x1b\[Kcopying \[[#-]{20}\] +\d+% +\S+ of \S+ +\S+/s +\S+ left", CTRL_C),
            code=CANCELLED)
        shown = host.shell(
            f"{backup} 2>/run/case/progress & "
            "until grep -qs ^copying /run/case/progress; do kill -0 $! || break; sleep 0.3; done; "
            "lvmctl status; kill -TERM $!; wait $!; echo code $?; cat /run/case/progress")
    assert re.search(r"(?m)^backup +large-\S+ +copying +\[", shown), shown
    assert f"code {CANCELLED}" in shown and "\033" not in shown, shown
    assert host.volumes() == before
    assert host.json(f"backup list {repository('large')}") == []


def test_the_snapshot_of_a_killed_backup_is_reported_and_removed(host: Host) -> None:
    name = "0b5e7c1a-2d3f-4a6b-8c9d-0e1f2a3b4c5d"
    request = json.dumps({"name": name, "size_bytes": 4 * MIB, "tags": ["lvmctl-backup=killed"]})
    host.shell(f"grpcurl -plaintext -d '{request}' unix://{SOCKET} proto.LVService/CreateLV")
    assert host.json(f"describe {name}")["state"] == "temporary"
    assert f"lvmctl remove {name}" in host.ctl("doctor").out
    host.ctl(f"remove {name} --yes")


def test_a_cancelled_restore_is_completed_by_the_same_command(host: Host) -> None:
    checksum = host.fill("paused", 24)
    restore = f"restore {back_up(host, 'paused')} resumed --class thin {repository('paused')}"
    with slow_disk(host):
        host.on_terminal(f"lvmctl {restore}", ("opening|mounting|copying", CTRL_C), code=CANCELLED)
    assert host.json("describe resumed")["state"] == "restoring"
    host.ctl(restore)
    assert host.checksum("resumed") == checksum
    host.refuses(restore, FAILED, "choose another name")


def test_check_finds_the_damaged_backup_and_delete_removes_one(host: Host) -> None:
    """[P-XFER-27]"""
    options = repository("checked")
    host.refuses(f"backup list {options}", NOT_FOUND, "no repository")
    host.shell(f"! test -e {REPOSITORIES}/checked")
    host.ctl("create empty 4Mi --class thin")
    empty = host.json(f"backup empty {options}")["id"]
    host.fill("checked", 2)
    full = back_up(host, "checked")
    assert [(each["id"], each["mode"], each["content"], each["sizeBytes"])
            for each in host.json(f"backup list {options}")] == [
                (empty, "blocks", "", 4 * MIB), (full, "files", "ext4", 36 * MIB)]
    assert "is intact" in host.ctl(f"backup check {full} {options}").out
    host.refuses(f"backup check none {options}", NOT_FOUND, "lvmctl backup list")
    host.refuses(f"backup delete {empty} {options}", USAGE, "--yes")
    host.on_terminal(f"lvmctl backup delete {empty} {options}", (r"permanently\? \[y/N\] ", "y\n"))
    # The largest file of the repository has the data of the volume's file.
    host.shell(f"largest=$(ls -S {REPOSITORIES}/checked/data/*/* | head -1) && "
               "dd if=/dev/zero of=$largest bs=4k seek=16 count=1 conv=notrunc status=none")
    assert [(each["id"], each["intact"]) for each in host.json(f"backup check {options}", FAILED)
            ] == [(full, False)]


def test_the_keys_of_s3_come_from_the_environment(host: Host) -> None:
    host.ctl("create remote 4Mi --class thin")
    with S3Store(host, "/mnt/versitygw") as store:
        variables = f"RESTIC_REPOSITORY={store.location('remote')} RESTIC_PASSWORD={PASSWORD}"
        host.refuses("backup remote", USAGE, "AWS_ACCESS_KEY_ID", before=variables)
        variables += "".join(f" {name}={value}" for name, value in store.environment.items())
        backup = host.ctl("backup remote -o name", before=variables).out
        assert host.ctl("backup list -o name", before=variables).out == backup


def test_the_repository_and_its_password_are_enough_on_a_new_host(host: Host) -> None:
    """[P-XFER-27]"""
    checksum = host.fill("lost")
    back_up(host, "lost")
    archive = host.machine.run(f"tar -cC {REPOSITORIES} lost", check=True).data
    with new_host("--disk /dev/vdc --pool-size 0") as other:
        other.machine.run(f"mkdir -p {REPOSITORIES} && tar -xC {REPOSITORIES}", data=archive,
                          check=True)
        backup, = other.ctl(f"backup list {repository('lost')} -o name").out.split()
        other.ctl(f"restore {backup} found {repository('lost')}")
        assert other.checksum("found") == checksum


def test_the_bundle_has_the_state_and_no_secret(host: Host) -> None:
    host.ctl("create bundled 4Mi --class thin")
    back_up(host, "bundled")
    host.shell(f"{{ cat {CONFIG}; echo '# {PASSWORD}'; echo 'token: {PASSWORD}'; }} >/root/my.yaml")
    doctor = "doctor --config /root/my.yaml --bundle"
    host.ctl(doctor, before=f"RESTIC_PASSWORD={PASSWORD}")
    assert host.shell("stat -c %a /root/lvmd-bundle.tar.gz") == "600"
    with tarfile.open(fileobj=io.BytesIO(host.machine.read_file("/root/lvmd-bundle.tar.gz"))) as tar:
        files = {Path(member.name).name: file.read().decode(errors="replace")
                 for member in tar if (file := tar.extractfile(member))}
    for name, part in (("lvmd.yaml", "pool0"), ("status.yaml", "pool0"), ("lvs", "bundled"),
                       ("volumes.yaml", "bundled"), ("journal", "bundled"), ("doctor.yaml", "LVM")):
        assert part in files[name], f"{name}:\n{files[name]}"
    assert [name for name, text in files.items() if PASSWORD in text] == []
    host.refuses(f"{doctor} /root/my.yaml", FAILED, "exists")


def test_bash_completes_commands_options_classes_and_volumes(host: Host) -> None:
    host.ctl("create tabulated 4Mi")
    shown = host.on_terminal(
        "env 'PS1=ready> ' bash --norc -i", ("ready> ", "source <(lvmctl completion bash)\n"),
        ("ready> ", "lvmctl desc\ttabu\t--out\tj\t\n"), ("ready> ", "lvmctl list --cl\tthic\t\n"),
        ("ready> ", "exit\n"))
    assert '"name": "tabulated"' in shown
    assert re.search(r"tabulated +thick", shown)


def on_this_host(home: Path, *command: str | Path) -> str:
    """The VM has neither zsh nor fish, so they run here, without lvmd."""
    done = subprocess.run(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, cwd=home,
        env={"HOME": str(home), "PATH": f"{INSTALL_TREE}/usr/bin:{os.environ['PATH']}",
             "LD_LIBRARY_PATH": os.environ.get("LD_LIBRARY_PATH", "")})
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_zsh_completes_commands_and_options(tmp_path: Path) -> None:
    load = f"autoload compinit; compinit -u -D; source {ROOT}/lvmctl/completion/lvmctl.zsh\n"
    # zsh enables bracketed paste when it reads a line.
    dialogue = [(r"\[\?2004h", keys) for keys in (load, "lvmctl unmo\t--he\t\n", "exit\n")]
    assert "unmount a volume" in on_this_host(
        tmp_path, sys.executable, DIALOGUE, json.dumps(dialogue), "zsh", "-f")


def test_fish_completes_commands_and_values(tmp_path: Path) -> None:
    script = (f"source {ROOT}/lvmctl/completion/lvmctl.fish; complete -C 'lvmctl unmo'; "
              "complete -C 'lvmctl backup a --mode '")
    assert on_this_host(tmp_path, "fish", "--no-config", "-c", script).split() == [
        "unmount", "auto", "blocks", "files"]
