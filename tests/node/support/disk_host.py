"""A host whose disks a case can pull and attach. Its volume group is `vg`, and lvmd serves kubelet."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.support import documents
from tools.testbed.node import machine

from .attributes_node import KEY, AttributesHost
from .claim import Claim
from .csi_node import ok
from .lvmctl_host import CONFIG, FAILED, MIB

DISKS = [f"/dev/disk/by-id/virtio-data{number}" for number in range(6)]
MIRROR_DISK_BYTES = 320 * MIB
LVM_RAID = "LVM's RAID 1"
"""In place of options: the mirrors that `lvmctl setup --mirror` of version 0.2.0 has made."""
_LVM_RAID = f"""
set -e
vgcreate -q --metadatasize 16m vg {DISKS[0]} {DISKS[1]}
lvcreate -qy --type raid1 -L 64M -n pool0 vg
lvconvert -qy --type thin-pool --zero y --poolmetadatasize 8M vg/pool0
lvconvert -qy --type raid1 --mirrors 1 vg/pool0_tmeta
lvmctl setup --yes --volume-group vg --kubernetes
sed -i '/default: true/a\\    lvcreate-options: [--type=raid1, --mirrors=1]' {CONFIG}
systemctl reload lvmd
"""
_DRIVER = "/sys/bus/virtio/drivers/virtio_blk"


class DiskHost(AttributesHost):
    def pull(self, disk: str) -> None:
        """Removes the disk from the kernel, as suddenly as a cable is pulled."""
        self.shell(f"mkdir -p /run/case; basename $(realpath /sys/block/$(basename $(realpath {disk}))/device) | "
                   f"tee /run/case/$(basename {disk}) >{_DRIVER}/unbind")
        self.until(f"! test -e {disk}")

    def attach(self, disk: str) -> None:
        """The disk gets another name if a table still refers to the former one."""
        self.shell(f"cat /run/case/$(basename {disk}) >{_DRIVER}/bind")
        self.until(f"test -e {disk}")

    def await_status(self, text: str, code: int = FAILED) -> str:
        """Returns the output of `lvmctl status` when it has the text."""
        self.until(f"lvmctl status | grep '{text}'")
        run = self.ctl("status", code)
        print(run)
        return run.out

    def await_all_well(self) -> None:
        self.until("lvmctl status | grep 'is healthy'")

    def advice(self, command: str) -> str:
        """Waits until `lvmctl status` quotes a command that begins so, and returns all of it."""
        return re.findall(f"`({command}[^`]*)`", self.await_status(f"`{command}"))[0]

    def change(self, words: str, code: int = 0) -> str:
        """Runs a command that has a plan, and returns the plan."""
        run = self.ctl(f"{words.removeprefix('lvmctl ')} --yes", code)
        print(run)
        return run.out

    def follow(self, block: str, **variables: str) -> str:
        """Runs a block of the manual, confirms its plans, and returns its output."""
        output = self.shell(
            f"set -e; {' '.join(f'{name}={value}' for name, value in variables.items())}\n"
            'lvmctl() { case "$*" in status) command lvmctl status || true; return ;; '
            '*list | *dry-run) ;; *) set -- "$@" --yes ;; esac; command lvmctl "$@"; }\n'
            + documents.block(block))
        print(output)
        return output

    def create_lvm_raid(self) -> None:
        self.shell(_LVM_RAID)

    def pod(self, options: str = "32Mi --class thin", fs_type: str = "ext4",
            encrypted: bool = False) -> Claim:
        """A published volume that has its own name as its data."""
        claim = Claim(self, encrypted, fs_type).create(options)
        ok(claim.stage())
        ok(claim.publish())
        self.shell(f"echo {claim.name} | dd of={claim.data} conv=fsync")
        return claim

    def assert_works(self, claim: Claim) -> None:
        assert self.shell(f"dd if={claim.data} bs=4k count=1 iflag=direct status=none | head -1"
                          ) == claim.name
        self.shell(f"echo {claim.name} | dd of={claim.data} conv=fsync")

    def changes_of(self, command: str) -> list[int]:
        """Runs the command, and returns the numbers of the worker's ioctl(2) calls that change a
        device."""
        self._trace("", command)
        calls = self.shell("grep ^ioctl /root/trace").splitlines()
        return [number for number, call in enumerate(calls, 1)
                if re.search("DM_(DEV_(SUSPEND|REMOVE|RENAME)|TABLE_LOAD|TARGET_MSG)", call)]

    def kill_before(self, number: int, command: str) -> None:
        """Runs the command, kills the worker before that ioctl(2), and waits for the recovery."""
        self._trace(f"-e inject=ioctl:signal=KILL:when={number}", command)
        self.restart()
        self.until("test -z \"$(find /var/lib/lvmd/intents/vg -type f ! -name '.*')\"")

    def run_slowly(self, command: str) -> None:
        """Runs the command while the worker pauses at each of LVM's locks, so that lvmd observes the
        state after each LVM command."""
        self._trace("-e trace=flock -e inject=flock:delay_enter=300ms", command)

    def _trace(self, options: str, command: str) -> None:
        self.shell("worker=$(cat /run/lvmd/vg.lock); "
                   f"strace -qq -o /root/trace -e trace=ioctl {options} -p $worker & tracer=$!; "
                   "until grep -q 'TracerPid:.[1-9]' /proc/$worker/status; do sleep 0.1; done; "
                   f"{command}; kill $tracer; wait $tracer; true")

    def devices(self) -> list[str]:
        return sorted(self.shell("dmsetup info -c --noheadings -o name,suspended,tables_loaded").split())

    def serials(self) -> list[str]:
        return sorted(disk["serial"] for disk in self.members() or self.json("disk list"))

    def members(self) -> list[dict[str, Any]]:
        return [member for disk in self.json("disk list") for array in disk["arrays"]
                for member in array["members"]]

    def assert_mirrored(self) -> None:
        """Each PV is an array with two disks in sync."""
        self.await_all_well()
        pvs = self.shell("pvs --noheadings -o pv_name").split()
        assert all(pv.startswith("/dev/md") for pv in pvs)
        assert self.shell("cat /proc/mdstat").count("[2/2] [UU]") == len(pvs) > 0

    def replace_legs(self, old: str, new: str) -> None:
        """Runs the commands of LVM that lvmctl names for a missing disk."""
        while (run := self.run(f"lvmctl disk replace {old} {new} --yes 2>&1"))[0] != 0:
            assert "LOST" not in run[1] and "--force" not in run[1]
            extend, *repairs = re.findall("`(.*?)`", run[1].splitlines()[-1])
            self.shell(f"pvs {new} || {extend}")
            for repair in repairs:
                self.shell(f"{repair} --yes")

    def assert_legs_in_sync(self) -> None:
        """Every LV has two legs in sync, on separate disks."""
        self.await_all_well()
        legs: dict[str, dict[str, set[str]]] = {}
        for line in self.shell("pvs --segments --noheadings -o pv_name,lv_name").splitlines():
            disk, _, name = line.strip().partition(" ")
            if name and "pmspare" not in name:
                [(volume, leg)] = re.findall(r"\[(.*)_r(?:image|meta)_(\d+)", name)
                legs.setdefault(volume, {}).setdefault(leg, set()).add(disk)
        for volume, (one, other) in ((name, each.values()) for name, each in legs.items()):
            assert one.isdisjoint(other), (volume, legs)
        assert self.shell("dmsetup status --target raid").count(" 2 AA ") == len(legs) > 0

    def shrink_disks(self, size: int = MIRROR_DISK_BYTES) -> None:
        """md copies whole disks."""
        for number in range(len(DISKS)):
            self.machine.resize(f"data{number}", size)
        self.until(" && ".join(f"test $(blockdev --getsize64 {disk}) = {size}" for disk in DISKS))

    def map_disk(self, name: str, disk: str, *bad_sectors: int) -> str:
        """Creates or changes a device of 300 MiB on the disk. Eight sectors fail from each of the
        ascending `bad_sectors` on. Returns its path."""
        table, start = "", 0
        for bad in (*bad_sectors, 614400):
            table += f"{start} {bad - start} linear {disk} {start + 2048}\n" + f"{bad} 8 error\n" * (bad < 614400)
            start = bad + 8
        self.shell(f"dmsetup create --notable {name}; dmsetup load {name} <<<'{table}' && "
                   f"dmsetup resume {name} && udevadm settle")
        return f"/dev/mapper/{name}"


@contextmanager
def disk_host(disks: int = 1, options: str = "--pool-size 256Mi",
              share: Path | None = None) -> Iterator[DiskHost]:
    """A new VM after `lvmctl setup` with the first of DISKS, or without it for 0 disks."""
    with machine(share) as vm:
        host = DiskHost(vm)
        host.write("/root/key", KEY)
        try:
            if "--mirror" in options:
                host.shrink_disks()
            if options == LVM_RAID:
                host.create_lvm_raid()
            elif disks:
                host.change(f"setup --volume-group vg --kubernetes {options} "
                            + " ".join(f"--disk {disk}" for disk in DISKS[:disks]))
            yield host
        except Exception:
            print(host.run("journalctl -n 90 -o short-monotonic --no-hostname; cat /proc/mdstat; dmsetup status "
                           "--noflush; timeout 20 lvs -a -o +devices; timeout 20 lvmctl status")[1])
            raise
