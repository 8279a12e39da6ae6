"""Hosts with multipathd or with SELinux. The ids in brackets are rules of
docs/internals/protocol.md."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.node.support.attributes_node import KEY
from tests.node.support.csi_node import KUBELET
from tests.node.support.disk_host import DiskHost
from tests.node.support.lvmctl_host import MIB, PASSWORD
from tests.node.support.stores import RestStore, put_programs
from tests.support import documents
from tools.testbed import paths
from tools.testbed.vm import Machine, Variant, ensure_snapshot

_VARIANT = Variant(
    name="add-ons", packages=("multipath-tools", "policycoreutils", "selinux-policy-default", "selinux-utils"),
    preparation="systemctl mask --now multipathd.service multipathd.socket")
_SCSI_DISK = "modprobe scsi_debug dev_size_mb=512 && until test -b /dev/sda; do sleep 0.2; done && udevadm settle"
_START_MULTIPATHD = """
set -e
printf 'defaults {\\n find_multipaths no\\n}\\nblacklist {\\n devnode "^vd"\\n}\\n' >/etc/multipath.conf
systemctl unmask multipathd.service multipathd.socket
systemctl start multipathd.service
until dmsetup ls --target multipath | grep -v 'No devices'; do sleep 0.3; done
udevadm settle
"""
_ENFORCE = """
set -e
sed -i s/^SELINUX=.*/SELINUX=enforcing/ /etc/selinux/config
rm -f /.autorelabel
setfiles -F -e /proc -e /sys -e /dev -e /run -e /mnt /etc/selinux/default/contexts/files/file_contexts /
"""


@contextmanager
def new_host(share: Path | None = None, kernel_arguments: str = "") -> Iterator[DiskHost]:
    with Machine(ensure_snapshot(paths.CACHE / "vm", variant=_VARIANT), build_tree=paths.INSTALL_TREE,
                 share=share, kernel_arguments=kernel_arguments) as vm:
        host = DiskHost(vm)
        host.write("/root/key", KEY)
        try:
            yield host
        except Exception:
            print(host.run("journalctl -b -n 80 --no-hostname; journalctl -b | grep AVC | tail -n 40")[1])
            raise


@pytest.mark.parametrize("pool", ["0", "64Mi"], ids=["no active volume", "an active pool"])
def test_lvmd_finds_its_group_when_multipathd_takes_the_disk(pool: str) -> None:
    """[P-STATE-16]"""
    with new_host() as host:
        host.shell(_SCSI_DISK)
        host.ctl(f"setup --yes --volume-group vg --disk /dev/sda --pool-size {pool}")
        host.must("CreateLV", name="first", size_bytes=4 * MIB)
        host.must("RemoveLV", name="first")
        started = host.shell("systemctl show -P MainPID lvmd")
        host.shell(_START_MULTIPATHD)
        assert host.shell("pvs --noheadings -o pv_name").startswith("/dev/mapper/")
        for device_class in ("thick", "thin")[:1 if pool == "0" else 2]:
            host.must("CreateLV", name=device_class, device_class=device_class, size_bytes=4 * MIB)
        host.until("lvmctl status | grep -E '/dev/(mapper/|dm-)'")
        host.ctl("status")
        assert host.shell("systemctl show -P MainPID lvmd") == started


@pytest.mark.timeout(3600)
def test_with_selinux_enforcing_no_work_is_left_to_the_domain_of_systemd(tmp_path: Path) -> None:
    """[P-CSI-2]. Debian's policy lets systemd do more than RHEL's, so this asserts the domains."""
    put_programs(tmp_path)
    with new_host(tmp_path, "security=selinux") as host:
        host.machine.run(f"cd /root && {documents.block('selinux-module')}{_ENFORCE}", timeout=1800, check=True)
        host.machine.reboot()
        assert host.shell("getenforce") == "Enforcing"
        host.ctl("setup --yes --volume-group vg --disk /dev/vdb --pool-size 256Mi --kubernetes")
        domain = "cut -d: -f3 /proc/{}/attr/current"
        service = host.shell(domain.format("$(systemctl show -P MainPID lvmd)"))
        assert host.shell(domain.format(1)) == "init_t" != service

        listeners = host.shell(f"ss --unix --listening --processes | grep {KUBELET}/").splitlines()
        assert len(listeners) == 2 and not [line for line in listeners if "pid=1," in line]
        assert KUBELET not in host.shell("systemctl list-sockets --all")
        claim = host.pod()
        host.assert_works(claim)
        assert "udev has not handled" not in host.shell("journalctl -u lvmd")

        with RestStore(host, "/mnt/rest-server") as store:
            variables = " ".join(f"{name}={value}" for name, value in store.environment.items())
            host.shell(f"{variables} RESTIC_PASSWORD={PASSWORD} lvmctl backup {claim.name} --verify --repository "
                       f"{store.location('one')} --cacert {store.environment['RESTIC_CACERT']} >/root/backup 2>&1 "
                       "</dev/null && touch /root/done &")
            mover = host.shell("until pid=$(pgrep -xo restic --cgroup $(systemctl show -P ControlGroup "
                               "'lvmd-transfer-*') 2>/dev/null); do ((SECONDS < 200)) || { cat /root/backup; exit 1; }; "
                               f"sleep 0.1; done; {domain.format('$(ps -o ppid= -p $pid | xargs)')}")
            assert mover == service
            host.until("test -e /root/done || ! cat /root/backup")
