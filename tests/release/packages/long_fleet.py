"""Nodes get the release through Ansible, cloud-init, dnf and rpm."""

import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.release.support import published
from tests.release.support.published import PREVIOUS, VERSION, shell
from tests.support import documents
from tools.testbed.kube.servers import free_ports
from tools.testbed.paths import CACHE
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine, Variant, ensure_snapshot

pytestmark = published.TIMEOUT
_VARIANT = Variant("fleet", ("cloud-init", "dnf", "openssh-server", "python3-apt", "rpm"))
_DISKS = [f"/dev/disk/by-id/virtio-data{number}" for number in range(3)]
_RUNNING = "/proc/$(systemctl show -P MainPID lvmd)/exe --version"
_VOLUME = "lvmctl create data 64Mi --class thin; lvmctl mount data --format ext4; echo hello >/run/lvmd/mounts/data/file"
_FILE = "cat /run/lvmd/mounts/data/file"


@pytest.fixture
def start() -> Iterator[Callable[..., Machine]]:
    """Starts an empty node. The arguments are those of Machine."""
    def started(**options: object) -> Machine:
        machine = stack.enter_context(Machine(saved, processors=1, **options))
        published.connect(machine)
        return machine

    published.directory()
    saved = ensure_snapshot(CACHE / "vm", Progress(), _VARIANT)
    with ExitStack() as stack:
        yield started


def test_the_playbook_installs_and_then_upgrades_one_node_at_a_time(
        start: Callable[..., Machine], tmp_path: Path) -> None:
    subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", tmp_path / "key"], check=True)
    ports = dict(zip(("node-a", "node-b"), free_ports(2)))
    first, second = nodes = [start(forward_ports={port: 22}) for port in ports.values()]
    for node in nodes:
        node.write_file("/root/.ssh/authorized_keys", (tmp_path / "key.pub").read_bytes())
    inventory = re.sub(r"/dev/disk/by-id/[\w-]+", lambda _, disks=iter(_DISKS[:2] * 2): next(disks),
                       documents.block("ansible-inventory").replace("$LVMD_URL", published.URL))
    (tmp_path / "inventory.yaml").write_text(inventory)
    (tmp_path / "host_vars").mkdir()
    for name, port in ports.items():
        (tmp_path / f"host_vars/{name}.json").write_text(json.dumps({
            "ansible_host": "127.0.0.1", "ansible_port": port, "ansible_user": "root",
            "ansible_ssh_private_key_file": str(tmp_path / "key"), "ansible_pipelining": True,
            "ansible_ssh_extra_args": "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no",
            "lvmd_setup_arguments": ["--pool-size", "256Mi", "--kubelet-root", "/var/lib/kubelet"]}))

    def play(**variables: object) -> dict[str, tuple[int, int]]:
        """The numbers of changed and of failed tasks on each node that the run has reached."""
        done = subprocess.run(
            ["bash", "-ec", f"{documents.block('ansible-run').strip()} -e '{json.dumps(variables)}'"],
            cwd=tmp_path, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False,
            env=os.environ | {"LVMD_URL": published.url_on_host(), "LC_ALL": "C.UTF-8", "ANSIBLE_TIMEOUT": "300"})
        print(done.stdout)
        return {name: (int(changed), int(unreachable) + int(failed)) for name, changed, unreachable, failed
                in re.findall(r"(\S+) +: ok=\d+ +changed=(\d+) +unreachable=(\d+) +failed=(\d+)", done.stdout)}

    # The previous version would mirror with LVM, which the present one does not convert by itself.
    # The second disk stays empty, so that the upgrade can add it as the mirror.
    assert play(lvmd_version=PREVIOUS, lvmd_disks=_DISKS[:1], lvmd_mirror=False,
                lvmd_serial=2) == {"node-a": (3, 0), "node-b": (3, 0)}
    for node in nodes:
        shell(node, _VOLUME)

    configuration = first.read_file("/etc/topolvm/lvmd.yaml")
    shell(first, "echo 'device-classes: wrong' >/etc/topolvm/lvmd.yaml")
    assert play(lvmd_version=VERSION, lvmd_disks=[]) == {"node-a": (1, 1)}
    assert shell(second, _RUNNING) == f"lvmd {PREVIOUS}"
    first.write_file("/etc/topolvm/lvmd.yaml", configuration)

    assert play(lvmd_version=VERSION) == {"node-a": (1, 0), "node-b": (2, 0)}
    for node in nodes:
        assert shell(node, f"{_RUNNING}; {_FILE}").split() == ["lvmd", VERSION, "hello"]
        assert shell(node, "pvs --noheadings -o pv_name").startswith("/dev/md")
    # The role keeps a file that differs from the server's, as it would after an exchange of the key.
    shell(first, "sed -i '1i # kept' /etc/apt/sources.list.d/lvmd.sources")
    assert play() == {"node-a": (0, 0), "node-b": (0, 0)}


def test_cloud_init_sets_up_a_node_at_its_first_boot(start: Callable[..., Machine]) -> None:
    node = start()
    data = re.sub(r"/dev/disk/by-id/[\w-]+", lambda _, disks=iter(_DISKS): next(disks),
                  documents.block("cloud-init").replace("$LVMD_URL", published.URL))
    node.write_file("/var/lib/cloud/seed/nocloud/user-data", data.encode())
    node.write_file("/var/lib/cloud/seed/nocloud/meta-data", b"instance-id: node\n")
    # The VM has its own network settings, and no route to Debian's mirrors.
    node.write_file("/etc/cloud/cloud.cfg.d/vm.cfg",
                    b"network: {config: disabled}\napt: {preserve_sources_list: true}\nlocale: false\n")
    node.reboot()
    shell(node, "cloud-init status --wait || { tail -50 /var/log/cloud-init-output.log; exit 1; }")
    assert shell(node, f"lvmctl status; {_VOLUME}; {_FILE}").endswith("hello")
    assert shell(node, "pvs --noheadings -o pv_name").startswith("/dev/md")
    shell(node, "test -S /var/lib/kubelet/plugins_registry/lvmd-topolvm.io-reg.sock")


def _host_package(directory: Path) -> bytes:
    """An empty RPM that provides what the host's Debian packages have, because rpm does not know them."""
    needs = subprocess.check_output(
        ["rpm", "-qp", "--nosignature", "--requires", *published.directory().glob("rpm/*.x86_64.rpm")], text=True)
    names = {line.split()[0] for line in needs.splitlines() if not line.startswith("rpmlib(")}
    (directory / "host.spec").write_text(
        "Name: host\nVersion: 1\nRelease: 1\nSummary: host\nLicense: none\nBuildArch: noarch\n"
        + "".join(f"Provides: {name}\n" for name in sorted(names)) + "%description\n%files\n")
    subprocess.run(["rpmbuild", "--quiet", "-bb", f"--define=_topdir {directory}", directory / "host.spec"], check=True)
    return next(directory.glob("RPMS/*/*.rpm")).read_bytes()


def test_rpm_installs_upgrades_and_erases_and_dnf_checks_the_signatures(
        start: Callable[..., Machine], tmp_path: Path) -> None:
    """The host is Debian 12, with links for the names that device-mapper's libraries have on RHEL."""
    node = start()
    node.write_file("/run/host.rpm", _host_package(tmp_path))
    shell(node, "for file in /lib/*/libdevmapper*.so.1.02.1; do ln -s $file ${file%.1}; done\n"
                "mkdir -p /etc/yum.repos.d; printf '[main]\\nassumeyes=1\\n' >/etc/dnf/dnf.conf\n"
                "rpm --install /run/host.rpm; rpm --import $LVMD_URL/lvmd.asc")
    old, new = (f"--define '_pkgverify_level all' $LVMD_URL/rpm/lvmd-{version}-1.x86_64.rpm"
                for version in (PREVIOUS, VERSION))
    shell(node, f'rpm --install {old}; lvmctl setup --disk "$DISK" --yes; {_VOLUME}')
    assert shell(node, f"rpm --upgrade {new}; rpm --verify lvmd; {_RUNNING}").endswith(f"lvmd {VERSION}")
    shell(node, "lvmctl snapshot data monday; rpm --erase lvmd")
    assert shell(node, "find /etc/systemd /usr/lib -name 'lvmd*'; pgrep -a lvmd || true") == ""
    assert shell(node, _FILE) == "hello"

    shell(node, "rpm --erase --allmatches gpg-pubkey\n" + documents.block("install-dnf").replace("dracut", "true"))
    assert "monday" in shell(node, "lvmctl setup --yes; lvmctl list")
