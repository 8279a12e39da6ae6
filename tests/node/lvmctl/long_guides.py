"""The manual's commands for a host run unchanged. The log has each block and its output, from which
the manual takes its examples."""

import base64
import re
from collections.abc import Iterator

import pytest

from tests.support import documents
from tools.testbed.node import machine
from tools.testbed.vm import Machine

_GIB = 1 << 30
_SLOW_SECONDS = 900
# The function answers the questions that a reader answers at the terminal.
_SHELL = """\
set -euo pipefail
DISK=/dev/disk/by-id/virtio-data0 NEW_DISK=/dev/disk/by-id/virtio-data1
lvmctl() {
  case "$*" in setup* | remove* | "backup delete"*) set -- "$@" --yes ;; esac
  command lvmctl "$@"
}
"""


class Host:
    """A host that has lvmd's files, and neither a volume group nor a configuration."""

    def __init__(self, vm: Machine) -> None:
        self.vm = vm
        self.variables = ""
        """Commands that run before each script."""

    def shell(self, script: str) -> str:
        return self.vm.run(_SHELL + self.variables + script, timeout=_SLOW_SECONDS,
                           check=True).output.strip()

    def follow(self, name: str) -> str:
        """Runs the block of this name, and returns its output."""
        block = documents.block(name)
        output = self.shell(block)
        print(f"\n<!-- test: {name} -->\n{block}<!-- output -->\n{output}\n<!-- end -->")
        return output

    def until(self, command: str) -> None:
        self.shell(f"until {command}; do sleep 1; done")

    def volumes(self) -> list[str]:
        return sorted(self.shell("lvmctl list -o name").split())

    def lvm_bytes(self, report: str) -> int:
        return int(self.shell(f"{report} --noheadings --nosuffix --units b 2>/dev/null"))


@pytest.fixture
def host() -> Iterator[Host]:
    with machine() as vm:
        yield Host(vm)


def test_getting_started_and_adding_a_disk(host: Host) -> None:
    assert "pool0" in host.follow("lvmctl-setup")
    host.follow("lvmctl-create")
    host.follow("lvmctl-resize")
    assert int(host.shell("findmnt -bno SIZE /run/lvmd/mounts/data")) > 1.5 * _GIB
    host.follow("lvmctl-snapshot")
    assert host.volumes() == ["copy", "data", "monday"]
    host.follow("lvmctl-remove")
    assert host.volumes() == ["data"]

    group, pool = "vgs -o vg_size lvmd", "lvs -o lv_size lvmd/pool0"
    group_before, pool_before = host.lvm_bytes(group), host.lvm_bytes(pool)
    host.follow("lvmctl-add-disk")
    assert host.lvm_bytes(group) == 2 * group_before
    host.follow("lvmctl-extend-pool")
    assert host.lvm_bytes(pool) == pool_before + _GIB
    assert host.shell("cat /run/lvmd/mounts/data/file") == "hello"
    assert re.search(r"(?m)^ok +storage:", host.follow("lvmctl-doctor"))


def test_a_backup_is_restored_here_and_on_a_new_host() -> None:
    with machine() as vm:
        old = Host(vm)
        old.shell(documents.block("lvmctl-setup") + documents.block("lvmctl-create"))
        old.variables = documents.block("lvmctl-repository")
        old.follow("lvmctl-backup")
        [backup] = old.shell("lvmctl backup list -o name").split()
        assert backup in old.follow("lvmctl-backup-check")
        old.follow("lvmctl-restore")
        assert old.shell("cat /run/lvmd/mounts/restored/file") == "hello"
        saved = old.shell('tar -cP "$RESTIC_REPOSITORY" "$RESTIC_PASSWORD_FILE" | base64 -w0')
        old.variables += f"BACKUP={backup}\n"
        old.follow("lvmctl-backup-delete")
        assert backup not in old.shell("lvmctl backup list -o name")

    with machine() as vm:
        new = Host(vm)
        new.shell(documents.block("lvmctl-setup"))
        new.vm.write_file("/run/saved.tar", base64.b64decode(saved))
        new.shell("tar -xPf /run/saved.tar")
        new.variables = old.variables
        assert backup in new.follow("lvmctl-new-host-list")
        new.follow("lvmctl-new-host-restore")
        assert new.shell("cat /run/lvmd/mounts/data/file") == "hello"


def test_a_full_pool_is_recovered(host: Host) -> None:
    host.shell('lvmctl setup --disk "$DISK" --pool-size 256Mi\n'
               "sed -i '/autoextend:/a\\        max-size: 256Mi' /etc/topolvm/lvmd.yaml\n"
               "systemctl restart lvmd\n" + documents.block("lvmctl-create") + "sync")
    fill = "dd if=/dev/zero of=/run/lvmd/mounts/data/large bs=4M count=80 oflag=direct conv=fsync"
    assert host.vm.run(fill, timeout=_SLOW_SECONDS).exit_code != 0
    is_full = "grep -q 'out of data space' <<<$(lvmd health)"
    host.until(is_full)
    assert host.vm.run("lvmctl status").exit_code == 1
    host.variables = "set +e\n"
    shown = host.follow("lvmctl-pool-look")
    assert "out of data space" in shown and "pool-full" in shown
    host.variables = ""

    host.follow("lvmctl-pool-extend")
    host.until(f"! {is_full}")
    host.follow("lvmctl-pool-remount")
    assert host.shell("cat /run/lvmd/mounts/data/file") == "hello"
    host.shell(f"{fill}; lvmctl create more 64Mi --class thin; rm /run/lvmd/mounts/data/large; sync")

    used = "lvs --noheadings -o data_percent lvmd/data 2>/dev/null"
    before = float(host.shell(used))
    host.follow("lvmctl-pool-trim")
    assert float(host.shell(used)) < before / 2


def test_the_free_space_is_erased(host: Host) -> None:
    host.shell("lvmctl setup --loop 256Mi\n"
               "lvcreate --yes --extents 100%FREE --name old lvmd\n"
               "echo former-secret | dd of=/dev/lvmd/old bs=1M seek=1 conv=fsync\n"
               "udevadm settle; lvremove --yes lvmd/old")
    search = "grep -qa former-secret /var/lib/lvmd/loop.img"
    host.shell(search)
    host.follow("erase-free-space")
    assert host.vm.run(search, timeout=_SLOW_SECONDS).exit_code == 1


def test_encryption_limits_growth_and_mkfs_options(host: Host) -> None:
    host.shell(documents.block("lvmctl-setup") + "echo one >/root/passphrase; echo two >/root/new-passphrase")
    host.variables = "cd /root\n"
    host.follow("encryption-create")
    host.shell("echo hello >/run/lvmd/mounts/data/file")
    host.follow("encryption-passphrase")
    host.shell("lvmctl unmount data; mv new-passphrase passphrase")
    host.follow("encryption-by-hand")
    assert host.shell("cat /mnt/file; umount /mnt; cryptsetup close plain") == "hello"
    host.shell("lvmctl remove data")

    assert "wiops=500" in host.follow("limits-create")
    host.shell("lvmctl remove data")

    config = "device-classes:\n" + documents.block("growing-class")
    host.vm.write_file("/etc/topolvm/lvmd.yaml", config.encode())
    host.follow("growing-reload")
    config += "- {name: thick, volume-group: lvmd, default: true, spare-gb: 0}\n"
    host.vm.write_file("/etc/topolvm/lvmd.yaml", (config + documents.block("mkfs-classes")).encode())
    host.follow("mkfs-reload")
    host.follow("mkfs-create")
    assert int(host.shell("stat -fc %c /run/lvmd/mounts/data")) == _GIB // 4096
