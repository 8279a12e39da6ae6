"""The node of the cases about encryption, IO limits, pools that grow, and mkfs options."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tools.testbed.grpc_call import call
from tools.testbed.node import machine

from .lvmctl_host import CONFIG, MOUNTS, REPOSITORIES, Host

KEY = "volume-secret-Qm7Zr2Lx9d"
OTHER_KEY = "volume-secret-Bv4Ty8Nw3k"
CLASSES = f"""\
device-classes:
  - {{name: thick, volume-group: vg, default: true, spare-gb: 0}}
  - {{name: thin, volume-group: vg, type: thin, thin-pool: {{name: pool, overprovision-ratio: 10}}}}
  - name: growing
    volume-group: vg
    type: thin
    thin-pool:
      name: small
      overprovision-ratio: 100
      autoextend: {{threshold-percent: 60, step: 32Mi, max-size: 384Mi}}
mkfs-option-classes:
  - {{name: labeled, ext4: [-L, chosen], xfs: [-L, chosen], btrfs: [-L, chosen]}}
  - {{name: broken, ext4: [-O, no-such-feature], xfs: [-l, no-such-option]}}
  - {{name: trial, ext4: [-n]}}
mount-roots: [{MOUNTS}]
transfers: {{local-roots: [{REPOSITORIES}], cpu-percent: 200}}
io-limit-cgroups: [/sys/fs/cgroup/limited.slice]
csi: {{}}
"""
SMALL_POOL = "lvcreate -q -y --type thin-pool -L 64M -n small vg"
_GROUP = f"""
set -e
vgcreate -q vg /dev/disk/by-id/virtio-data0
lvcreate -q -y --type thin-pool -L 2G -n pool vg
{SMALL_POOL}
mkdir -p {REPOSITORIES} /etc/topolvm
printf {KEY} >/root/key; printf {OTHER_KEY} >/root/other
systemctl start limited.slice
"""
_STAGING = "/var/lib/kubelet/plugins/kubernetes.io/csi"


class AttributesHost(Host):
    """/root/key has KEY, and /root/other has OTHER_KEY."""

    def await_health(self) -> None:
        self.until("lvmd health")

    def restart(self) -> None:
        self.shell("systemctl reset-failed; systemctl restart lvmd.service")
        self.await_health()

    def encrypted(self, name: str, fs_type: str = "ext4", size: str = "32Mi") -> str:
        """Creates and mounts a thin encrypted volume. Returns the mount point."""
        self.ctl(f"create {name} {size} --class thin --encrypted")
        self.ctl(f"mount {name} --format {fs_type} --key-file /root/key")
        return f"{MOUNTS}/{name}"

    def digest(self, name: str) -> str:
        """The checksum of all bytes of the LV."""
        return self.shell(f"dd if=/dev/vg/{name} bs=4M iflag=direct status=none | md5sum")

    def stage(self, name: str, key: str | None = KEY) -> Any:
        return call(self.machine, "csi.v1.Node/NodeStageVolume", self.staging(name, key),
                    socket="/var/lib/kubelet/plugins/topolvm.io/csi.sock")

    def staging(self, name: str, key: str | None = KEY) -> dict[str, Any]:
        """The request with which kubelet stages a file system."""
        path = f"{_STAGING}/topolvm.io/{name.encode().hex():0<64}/globalmount"
        self.shell(f"mkdir -p {path}")
        return {"volume_id": name, "staging_target_path": path,
                "secrets": {} if key is None else {"passphrase": key},
                "volume_capability": {"access_mode": {"mode": "SINGLE_NODE_WRITER"},
                                      "mount": {"fs_type": "ext4"}}}

    def kill_at(self, place: str, command: str) -> None:
        """Runs the command in the background, and kills the process that reaches the failpoint."""
        self.shell(f"echo {place} >/run/lvmd.failpoint; chmod 644 /run/lvmd.failpoint; "
                   f"({command}) </dev/null &>/root/killed & "
                   f"until found=$(grep -lx {place} /proc/[0-9]*/task/*/comm 2>/dev/null); [ \"$found\" ]; "
                   "do ((SECONDS < 120)) || { cat /root/killed; exit 1; }; sleep 0.2; done; "
                   "kill -9 $(echo $found | cut -d/ -f3); rm /run/lvmd.failpoint; wait; true")

    @contextmanager
    def configured(self, text: str) -> Iterator[None]:
        self.write(CONFIG, text)
        try:
            self.shell("systemctl restart lvmd.service")
            yield
        finally:
            self.write(CONFIG, CLASSES)
            self.restart()


@pytest.fixture(scope="session")
def shared() -> Iterator[AttributesHost]:
    with machine() as vm:
        prepared = AttributesHost(vm)
        prepared.shell(_GROUP)
        prepared.write(CONFIG, CLASSES)
        prepared.shell(f"lvmd check-config {CONFIG}")
        prepared.shell("systemctl start lvmd.socket lvmd-ro.socket lvmd.service")
        prepared.await_health()
        yield prepared


@pytest.fixture
def host(shared: AttributesHost) -> Iterator[AttributesHost]:
    """Afterwards no volume is left."""
    yield shared
    shared.shell("rm -f /run/lvmd.failpoint; for device in /dev/mapper/vg-*; do umount -qA $device; done; "
                 "for device in /dev/mapper/*crypt; do dmsetup remove --retry $device; done; "
                 "lvremove -qq -f -y -S 'lv_name!=pool && lv_name!=small' vg")
