"""The packages of `./dev package`, on hosts that have nothing else of lvmd."""

import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.node.support.transfer_node import MIB, PASSWORD
from tests.support import documents
from tools.dev import package_command
from tools.testbed import vm_session
from tools.testbed.grpc_call import call
from tools.testbed.paths import ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine

_VERSION = package_command.version()
_NEWER = f"{_VERSION}.1"
_INSTALL = "apt install ./lvmd_*.deb\n" + documents.block("install-by-hand")
_USE = documents.block("grpcurl-tour")
_UNITS = "lvmd.service lvmd.socket lvmd-ro.socket lvmd-reconciler.service"
# Each call is repeated while lvmd is unavailable. grpcurl exits with 64 and the code. While lvmd
# restarts, a connection waits in the socket's queue, on a busy host for more than grpcurl's 10 s.
_CALLS = r"""
call() {
  for _ in $(seq 100); do
    grpcurl -plaintext -connect-timeout 120 -d "{\"device_class\":\"$class\",\"name\":\"n$n\"$2}" \
      unix:///run/topolvm/lvmd.sock proto.LVService/$1 >/run/answer 2>&1 && return
    case $?:$1 in 69:RemoveLV) return ;; 78:*) sleep 0.3 ;; *) break ;; esac
  done
  cat /run/answer >>/run/failed
}
until test -e /run/enough; do
  n=$((n + 1)) class=$(shuf -n1 -e ssd thin)
  call CreateLV ,\"size_bytes\":4194304
  ((RANDOM % 2)) || call ResizeLV ,\"size_bytes\":8388608
  call RemoveLV
  echo $n >>/run/rounds
done
"""


# The time of a case includes two builds for `share`, or a third one without a cache.
pytestmark = pytest.mark.timeout(2 * 60 * 60)


@pytest.fixture(scope="module")
def share(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The packages, those of a newer version in `newer`, and the programs of the cases."""
    directory = tmp_path_factory.mktemp("packages")
    shutil.copytree(package_command.cached(_VERSION), directory, dirs_exist_ok=True)
    shutil.copytree(package_command.cached(_NEWER), directory / "newer")
    shutil.copy(ROOT / "packaging/smoke-test", directory)
    for name in ("grpcurl", "topolvm-lvmd"):
        shutil.copy(vm_session.go_program(name, Progress()), directory)
    return directory


@pytest.fixture(params=["debian12", "debian13"])
def vm(request: pytest.FixtureRequest, share: Path) -> Iterator[Machine]:
    with Machine(vm_session.snapshot(Progress(), host=request.param), share=share) as machine:
        machine.write_file("/etc/apt/apt.conf.d/yes", b"APT::Get::Assume-Yes true;\n")
        shell(machine, "cp /mnt/grpcurl /usr/local/bin/")
        yield machine


def shell(vm: Machine, script: str) -> str:
    return vm.run(f"set -e; cd /mnt; DISK=/dev/disk/by-id/virtio-data0\n{script}", timeout=1800,
                  check=True).output.strip()


def skip_initramfs(vm: Machine) -> None:
    """Building it takes minutes without KVM, and the case of the manual does that."""
    shell(vm, "echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf")


def test_the_commands_of_the_manual_give_a_volume_a_backup_and_a_restore(vm: Machine) -> None:
    """[P-CFG-51]. Afterwards, a removal and a purge leave the volumes and the backup."""
    assert shell(vm, _INSTALL + _USE).endswith("hello")
    assert "59-lvmd.rules" in shell(vm, "lsinitramfs /boot/initrd.img-*")
    skip_initramfs(vm)
    for command in ("remove", "purge"):
        shell(vm, f"apt {command} lvmd")
        assert "active" not in vm.run(f"systemctl is-active {_UNITS}").output.split()
        assert shell(vm, "find /etc/systemd /usr/lib /usr/libexec -name 'lvmd*'; pgrep -a lvmd || true") == ""
        assert shell(vm, "cat /run/lvmd/mounts/{first,second}/file").split() == ["hello"] * 2
        shell(vm, "test -s /var/lib/lvmd/repositories/first/config -a -s /etc/topolvm/lvmd.yaml")


def test_an_upgrade_and_a_downgrade_disturb_nothing(vm: Machine) -> None:
    """[P-RUN-22, P-SOCK-7, P-XFER-3]"""
    skip_initramfs(vm)
    shell(vm, _INSTALL + "".join(_USE.splitlines(True)[:6]))
    vm.write_file("/run/calls.sh", _CALLS.encode())
    shell(vm, "touch /run/rounds; systemd-run -q -u calls bash /run/calls.sh")
    backup = {"operation": "OPERATION_BACKUP", "id": "b"}
    assert call(vm, "lvmd.v1.TransferService/StartBackup", {
        "id": "b", "name": "monday", "device_class": "thin", "verify": True,
        "repository": {"location": "/var/lib/lvmd/repositories/r"},
        "credentials": {"password": PASSWORD}}).ok
    # So the transfer runs during both changes, however fast the host is.
    shell(vm, "until pkill -STOP -x restic --cgroup "
              "/lvmd-transfer-backup-b.service; do sleep 0.1; done")
    for directory, version in (("newer", _NEWER), (".", _VERSION)):
        shell(vm, f"apt install --allow-downgrades ./{directory}/lvmd_*.deb")
        assert shell(vm, "/proc/$(systemctl show -P MainPID lvmd)/exe --version") == f"lvmd {version}"
        shell(vm, "n=$(wc -l </run/rounds); until (($(wc -l </run/rounds) > n + 1)); do sleep 1; done")
        assert call(vm, "lvmd.v1.TransferService/Get", backup).response["phase"] == "PHASE_RUNNING"
    shell(vm, "pkill -CONT -x restic; touch /run/enough /run/failed")
    assert call(vm, "lvmd.v1.TransferService/Watch", backup, 900).response["phase"] == "PHASE_SUCCEEDED"
    assert shell(vm, "while systemctl -q is-active calls; do sleep 1; done; cat /run/failed") == ""
    assert shell(vm, "echo again >>/run/lvmd/mounts/first/file; cat /run/lvmd/mounts/first/file"
                 ).split() == ["hello", "again"]


def test_the_smoke_test_passes_and_leaves_nothing(vm: Machine) -> None:
    skip_initramfs(vm)
    state = ("find /etc/systemd /etc/topolvm /etc/lvm/{archive,backup} /usr /var/lib /var/cache -path '*lvmd*' "
             "-not -name lvmd.rules 2>/dev/null; losetup; dmsetup ls; ls /etc/lvm/devices/*.devices 2>/dev/null; true")
    before = shell(vm, f"set +e; {state}")
    assert shell(vm, "./smoke-test ./lvmd_*.deb").endswith("PASSED: lvmd works on this host.")
    assert shell(vm, f"set +e; {state}") == before

    shell(vm, "mv /usr/sbin/mkfs.xfs{,.away}; ln -s /bin/false /usr/sbin/mkfs.xfs")
    failed = vm.run("cd /mnt; ./smoke-test ./lvmd_*.deb", timeout=1800)
    assert (failed.exit_code, failed.output.splitlines()[-1]) == (1, "FAILED at an encrypted volume.")
    assert shell(vm, f"set +e; {state}") == before

    vm.write_file("/etc/topolvm/lvmd.yaml", b"mine")
    refused = vm.run("cd /mnt; ./smoke-test ./lvmd_*.deb")
    assert refused.exit_code == 2 and "has been set up here" in refused.output
    assert shell(vm, "cat /etc/topolvm/lvmd.yaml") == "mine"


def test_an_installation_starts_nothing_and_leaves_topolvm_alone(vm: Machine) -> None:
    skip_initramfs(vm)
    vm.write_file("/etc/systemd/system/lvmd.service", b"[Service]\nExecStart=/mnt/topolvm-lvmd "
                  b"--config /etc/topolvm/lvmd.yaml\n[Install]\nWantedBy=multi-user.target\n")
    vm.write_file("/etc/topolvm/lvmd.yaml", b"socket-name: /run/topolvm/lvmd.sock\n"
                  b"device-classes: [{name: ssd, volume-group: vg0, default: true}]\n")
    shell(vm, "vgcreate vg0 $DISK; mkdir -m 700 /run/topolvm; systemctl enable --now lvmd; "
              "until test -S /run/topolvm/lvmd.sock; do sleep 0.2; done")
    state = ("systemctl show -P MainPID lvmd; systemctl is-enabled lvmd; "
             "stat -c '%i %a' /run/topolvm{,/*}; cat /etc/topolvm/lvmd.yaml")
    before = shell(vm, state)
    for command in ("install ./lvmd*.deb", "install ./newer/lvmd*.deb", "purge lvmd lvmd-reconciler"):
        shell(vm, f"apt {command}")
        assert shell(vm, state) == before
        assert vm.run(f"systemctl is-active {_UNITS}").output.split().count("active") == 1


@pytest.mark.parametrize("path", ["/usr/sbin/lvmd", "/usr/lib/systemd/system/lvmd.service"])
def test_no_package_replaces_a_file_of_topolvm(vm: Machine, share: Path, path: str) -> None:
    """The VM has no rpm, so it runs the RPM's script as rpm would."""
    vm.write_file(path, b"of TopoLVM")
    script = subprocess.run(["rpm", "-qp", "--queryformat=%{PREIN}", *share.glob("*.rpm")],
                            check=True, capture_output=True).stdout
    for refused in (vm.run("dpkg --unpack /mnt/lvmd_*.deb", timeout=600), vm.run("sh -s 1", data=script)):
        assert refused.exit_code != 0 and "belongs to another program" in refused.output
    assert shell(vm, f"cat {path}") == "of TopoLVM"
    shell(vm, f"rm {path}")
    vm.run("sh -s 1", data=script, check=True)


def test_the_reconciler_creates_the_volume_of_a_manifest(vm: Machine) -> None:
    skip_initramfs(vm)
    shell(vm, "apt install ./lvmd*.deb")
    for question, answer in (("is-active", "inactive"), ("is-enabled", "disabled")):
        assert set(vm.run(f"systemctl {question} {_UNITS}").output.split()) == {answer}
    shell(vm, _INSTALL + "systemctl enable --now lvmd-reconciler")
    vm.write_file("/etc/lvmd-reconciler/demo.yaml", documents.block("manifest").encode())
    status = shell(vm, "until grep volumeID /var/lib/lvmd-reconciler/demo.status.yaml; do "
                       "((SECONDS < 120)) || { journalctl -u lvmd-reconciler; exit 1; }; sleep 1; done")
    assert shell(vm, f"blockdev --getsize64 /dev/vg0/{status.split()[-1]}") == str(100 * MIB)


def test_the_rpm_needs_the_libraries_by_the_names_of_rhel(share: Path) -> None:
    needs = subprocess.run(["rpm", "-qp", "--requires", *share.glob("*.rpm")], check=True,
                           capture_output=True, text=True).stdout
    assert "libdevmapper.so.1.02()(64bit)" in needs
    assert not re.search(r"1\.02\.1|prometheus|grpc|protobuf|GLIBC_2\.3[5-9]", needs)


def test_a_second_build_elsewhere_is_equal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    package_command.make(Progress(), tmp_path / "first", _VERSION)
    monkeypatch.setenv("CCACHE_DISABLE", "1")
    package_command.make(Progress(), tmp_path / "packages", _VERSION, tmp_path / "work")
    assert (tmp_path / "packages/SHA256SUMS").read_text() == (tmp_path / "first/SHA256SUMS").read_text()
