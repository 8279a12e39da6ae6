"""The release on an arm64 host whose pages have 16 KiB."""

import os
import subprocess
from collections.abc import Iterator

import pytest

from tests.release.support import published
from tests.release.support.published import shell
from tests.support import documents
from tools.image import PROGRAMS
from tools.testbed import packages, vm_session
from tools.testbed.paths import CACHE
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine, Variant, ensure_snapshot, hosts

pytestmark = published.TIMEOUT
# The name of the repository has bytes that are negative only where char is signed.
_NAMES = """
export RESTIC_REPOSITORY=/var/lib/lvmd/repositories/données RESTIC_PASSWORD=password
echo passphrase >/run/key; mkdir -p /run/lvmd/mounts; cd /run/lvmd/mounts
"""
_VOLUMES = """
make() { # NAME CLASS FILE_SYSTEM [--encrypted]
  lvmctl create $1 320Mi --class $2 $4
  lvmctl mount $1 --format $3 ${4:+--key-file /run/key}
  head -c 1M /dev/urandom >$1/größe
  (cd $1 && sha256sum größe >sum)
}
check() { (cd $1 && sha256sum --check sum); }
"""


def _install(machine: Machine) -> None:
    published.connect(machine)
    shell(machine, documents.block("install-apt") + 'lvmctl setup --disk "$DISK" --yes')


def run(machine: Machine, script: str) -> str:
    return shell(machine, _NAMES + _VOLUMES + script)


@pytest.fixture(scope="module")
def arm() -> Iterator[Machine]:
    packages.ensure("arm64_vm")
    if os.geteuid() == 0:  # Without systemd, nothing has registered the emulator.
        subprocess.run(["update-binfmts", "--enable", "qemu-aarch64"], check=False)
    published.directory()
    with Machine(ensure_snapshot(CACHE / "vm", Progress(), Variant(host=hosts.ARM64))) as machine:
        assert shell(machine, "uname -m; getconf PAGESIZE").split() == ["aarch64", "16384"]
        _install(machine)
        yield machine


@pytest.mark.parametrize(("name", "kind", "key"), [
    ("thick", "thick xfs", ""), ("thin", "thin ext4", ""), ("btrfs", "thin btrfs", ""),
    ("encrypted", "thin ext4 --encrypted", "--key-file /run/key")])
def test_a_volume_has_an_expansion_a_snapshot_and_a_backup(arm: Machine, name: str, kind: str,
                                                           key: str) -> None:
    run(arm, f"make {name} {kind}; lvmctl resize {name} 640Mi")
    assert int(run(arm, f"df --output=size -m {name} | tail -1")) > 500
    if name != "thick":
        run(arm, f"lvmctl snapshot {name} {name}-snapshot; lvmctl mount {name}-snapshot {key}\n"
                 f"check {name}-snapshot")
    run(arm, f"lvmctl backup {name} --verify\n" + _restore(name, key))
    run(arm, "lvmctl status")


def _restore(name: str, key: str) -> str:
    return (f"backup=$(lvmctl backup list -o name | grep ^{name}-)\n"
            f"lvmctl restore $backup {name}-restored --class thin\n"
            f"lvmctl mount {name}-restored {key}; check {name}-restored")


def test_the_backups_of_an_amd64_host_are_restored(arm: Machine) -> None:
    with Machine(vm_session.snapshot(Progress())) as amd:
        _install(amd)
        run(amd, "RESTIC_REPOSITORY+=-amd64; make files thin ext4; make blocks thin btrfs\n"
                 "make secret thin ext4 --encrypted\n"
                 "lvmctl backup files --mode files; lvmctl backup blocks --mode blocks; lvmctl backup secret\n"
                 "tar -C /var/lib/lvmd/repositories -cf /run/backups.tar .")
        arm.write_file("/run/backups.tar", amd.read_file("/run/backups.tar"))
    run(arm, "mkdir -p /var/lib/lvmd/repositories; tar -C /var/lib/lvmd/repositories -xf /run/backups.tar")
    for name, key in (("files", ""), ("blocks", ""), ("secret", "--key-file /run/key")):
        run(arm, "RESTIC_REPOSITORY+=-amd64\n" + _restore(name, key))


def test_the_server_has_its_seccomp_filter_and_lvm_runs_as_a_library(arm: Machine) -> None:
    """The unit's filters apply to the supervisor too, so the server must have one more."""
    filters = shell(arm, "for pid in $(systemctl show -P MainPID lvmd) $(pgrep -x lvmd-server); do "
                         "awk '/^Seccomp_filters/ {print $2}' /proc/$pid/status; done").split()
    assert int(filters[1]) == int(filters[0]) + 1 > 1
    trace = shell(arm, "strace -f -o /run/trace -e trace=execve,io_setup,ioctl -p $(pgrep -x lvmd-worker) &\n"
                       "until grep -qE 'TracerPid:.[1-9]' /proc/$(pgrep -x lvmd-worker)/status; do sleep 1; done\n"
                       "for name in a b; do lvmctl create $name 4Mi; done; kill $!; wait; cat /run/trace")
    assert "DM_DEV_CREATE" in trace and "execve" not in trace
    # The override of io_setup() keeps the first context.
    assert trace.count("io_setup(") <= 1


@pytest.mark.parametrize("program", PROGRAMS)
def test_the_image_runs(arm: Machine, program: str) -> None:
    name = f"localhost/{program}:{published.VERSION}"
    assert shell(arm, f"curl -fsS $LVMD_URL/images/latest/{program}.oci.tar | podman load\n"
                      f"podman run --rm --network=none --pull=never {name} --version"
                 ).endswith(f"{program} {published.VERSION}")
