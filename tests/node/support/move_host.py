"""A host with several classes between which `lvmctl move` moves volumes."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from .disk_host import DISKS, DiskHost, disk_host
from .lvmctl_host import CONFIG, MOUNTS, REPOSITORIES

_CLASSES = f"""\
device-classes:
  - {{name: thick, volume-group: vg, default: true, spare-gb: 0, erase: zero}}
  - {{name: thin, volume-group: vg, type: thin,
      thin-pool: {{name: pool0, overprovision-ratio: 9999}}}}
  - {{name: far, volume-group: far, type: thin, thin-pool: {{name: wide, overprovision-ratio: 9999}}}}
  - {{name: small, volume-group: far, type: thin, thin-pool: {{name: small, overprovision-ratio: 9}}}}
  - {{name: sectors, volume-group: vg4k, spare-gb: 0}}
mount-roots: [{MOUNTS}]
transfers: {{local-roots: [{REPOSITORIES}]}}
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


@contextmanager
def move_host() -> Iterator[DiskHost]:
    with disk_host(1, "--pool-size 512Mi") as node:
        node.shell(_GROUPS)
        node.write(CONFIG, _CLASSES)
        node.restart()
        yield node


def reboot(host: DiskHost) -> None:
    """Cuts the power, and restores the parts of the host that do not survive that."""
    host.machine.cut_power()
    host.shell("mkdir -p /run/case; losetup --find --sector-size 4096 /root/disk4k; "
               "systemctl start limited.slice")
    host.restart()


def digest(host: DiskHost, path: str, mib: int) -> str:
    return host.shell(f"set -o pipefail; dd if={path} bs=1M count={mib} iflag=direct status=none | md5sum")


def raw(host: DiskHost, name: str, mib: int, device_class: str = "thin") -> str:
    """Creates a volume that is full of random data, and returns its digest."""
    host.ctl(f"create {name} {mib}Mi --class {device_class}")
    path = host.json(f"describe {name}")["path"]
    host.shell(f"dd if=/dev/urandom of={path} bs=1M count={mib} iflag=fullblock oflag=direct")
    return digest(host, path, mib)


def start(host: DiskHost, words: str, until: str = "") -> None:
    """Starts a move in the background, and waits until it prints the text, if there is one."""
    host.shell("rm -f /root/move /root/code; systemd-run --collect --unit move sh -c "
               f"'lvmctl move {words} >/root/move 2>&1; echo $? >/root/code'")
    if not until:
        return
    host.until(f"cat /root/move; grep '{until}' /root/move || test -s /root/code")
    assert until in (said := host.shell("cat /root/move")), said


def in_sync(host: DiskHost, name: str, device_class: str) -> str:
    """Interrupts a move when its copy is in sync, and returns the name of the copy. The unit
    `keeper` still has the volume open."""
    path = host.json(f"describe {name}")["path"]
    host.shell(f"systemd-run --collect --unit keeper -p StandardInput=file:{path} --service-type exec "
               "sleep 999")
    before = host.volumes()
    start(host, f"{name} --class {device_class}", "in sync")
    host.shell("systemctl stop move")
    [copy] = set(host.shell("lvmctl list | awk '/ restoring/ {print $1}'").split()) - before
    return copy


def finish(host: DiskHost) -> str:
    host.until("cat /root/move; test -s /root/code")
    said = host.shell("cat /root/move")
    assert host.shell("cat /root/code") == "0", said
    return said


def advised(said: str, part: str) -> str:
    """Returns the arguments of the one command in the message that has this part."""
    [words] = (each for each in re.findall("`lvmctl (.*?)`", said) if part in each)
    return words


def old_copy(said: str) -> str:
    return advised(said, "remove ").split()[1]
