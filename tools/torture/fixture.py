"""The node under test: a VM with the groups of layout.py, lvmd with its unit, and the client."""

import json
from dataclasses import dataclass
from typing import Any

from tools.testbed.vm import Machine

from . import facts
from .layout import (
    CONFIG, DATA_OFFSET, ERASURE_PREFIX, EXTENT, FAULTY_GROUP, GROUPS, LANE_GROUPS, MEMBER_DISK_BYTES,
    MEMBER_DISKS, MEMBERS, MIRRORED_GROUP, POOL, POOL_BYTES, POOL_DISK, PV_BYTES, PVS, SIDES, SLOT,
    TENANT_ARRAY, TENANT_GROUP, linear_table, tenant_config,
)
from .model import Entry, Operation, Volume
from .plan import lines
from .tally import RIGHT_AGAIN_SECONDS
from .tenants.combination import DIRECTORY as TENANCY

CONFIG_PATH = "/etc/topolvm/lvmd.yaml"
_SLOW_SECONDS = 300
_BOOT_SECONDS = 120
_STOP_FILE = "/run/torture-stop"
# On a separate disk, so that no fault of the system under test can lose it.
_DIRECTORY = "/torture"
CLIENT = "/usr/libexec/lvmd/tests/torture-client"
_DEVICES_PATH = "/usr/local/sbin/torture-devices"
# udev assembles the tenants' array. Beside other IO, md would copy only 1 MB/s.
_DEVICES = """\
#!/bin/sh
set -e
modprobe -a dm_thin_pool raid1
echo 200000 >/proc/sys/dev/raid/speed_limit_min
udevadm settle
""" + "".join(f"dmsetup create {name} --table '{linear_table(name)}'\n" for name in PVS | MEMBERS)
_UNIT = f"""\
[Unit]
Description=The devices below the volume groups of the torture run
After=systemd-udevd.service
Before=lvmd.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart={_DEVICES_PATH}
[Install]
WantedBy=multi-user.target
"""
# On a busy host the VM takes minutes to boot. With systemd's default of 90 s it would enter
# emergency mode.
_WAIT = "x-systemd.device-timeout=900"
# lvmd's records are on a file system with a journal, as on hosts. The VM's root has none.
_PREPARE = f"""
set -e
mkfs.ext4 -q -F /dev/vdf 64M && mkfs.ext4 -q -F /dev/vdg 512M
mkdir -p {_DIRECTORY} /var/lib/lvmd /var/lib/kubelet /etc/topolvm
chmod 700 /var/lib/lvmd
printf '/dev/vdf /var/lib/lvmd ext4 {_WAIT} 0 0\\n/dev/vdg {_DIRECTORY} ext4 {_WAIT} 0 0\\n' >>/etc/fstab
echo 'none /var/lib/kubelet tmpfs mode=755 0 0' >>/etc/fstab
# kubelet gives the pods this weight for each CPU.
printf '[Slice]\\nCPUWeight=39\\n' >/etc/systemd/system/tenants.slice
systemctl daemon-reload
mount /var/lib/kubelet && mount /var/lib/lvmd && mount {_DIRECTORY}
chmod +x {_DEVICES_PATH}
systemctl -q enable --now torture-devices.service
udevadm settle
"""

# Without `backup=0`, lvs would write the backups. The old copy of a move has the activation skip flag.
_AWAIT_ACTIVE = f"""
while test $SECONDS -lt {_BOOT_SECONDS}; do
  inactive=$(lvs --noheadings --config backup/backup=0 -o lv_name \\
    --select 'lv_active="" && skip_activation=0' {" ".join(GROUPS)}) &&
    test -z "$(grep -v {ERASURE_PREFIX} <<<"$inactive")" && exit 0
  sleep 3
done
exit 1
"""


@dataclass(frozen=True)
class Read:
    error: int
    contents: dict[str, int]


class Fixture:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        for disk in MEMBER_DISKS:
            machine.resize(disk, MEMBER_DISK_BYTES)
            self.shell(f"until test $(blockdev --getsize64 /dev/disk/by-id/virtio-{disk}) = "
                       f"{MEMBER_DISK_BYTES}; do sleep 0.2; done")
        machine.write_file(_DEVICES_PATH, _DEVICES.encode(), 0o755)
        machine.write_file("/etc/systemd/system/torture-devices.service", _UNIT.encode())
        self.shell(_PREPARE)
        for group, pvs in ((FAULTY_GROUP, f"{POOL_DISK} /dev/mapper/pv_a1"),
                           (MIRRORED_GROUP, "/dev/mapper/pv_b0 /dev/mapper/pv_b1")):
            # A small metadata area, which can be filled in seconds, has space for a hundred volumes.
            self.shell(f"pvcreate -q -y --metadatasize 128k --dataalignment 128k "
                       f"--setphysicalvolumesize {PV_BYTES}b {pvs} && vgcreate -q {group} {pvs}")
            self._create_pool(group)
        # The array is that of `lvmctl setup --mirror`, but new disks are equal without a first copy.
        members = " ".join(f"/dev/mapper/{side[0]}" for side in SIDES)
        self.shell(f"mdadm --create {TENANT_ARRAY} --run --level=1 --raid-devices=2 --metadata=1.2 "
                   f"--bitmap=internal --homehost=any --data-offset={DATA_OFFSET // 1024}K "
                   f"--assume-clean {members} && udevadm settle && "
                   f"vgcreate -q {TENANT_GROUP} {TENANT_ARRAY} && "
                   f"lvcreate -q -y --type thin-pool -l 1 -n {POOL} {TENANT_GROUP}")
        self._tenant_config = tenant_config(None)
        self.write_config(CONFIG)
        self.shell("systemctl -q enable --now lvmd.socket lvmd.service && sync || "
                   "{ journalctl -n 20 -u lvmd; exit 1; }")
        said = self.await_health(_BOOT_SECONDS)
        if said:
            raise RuntimeError(f"lvmd does not serve before the first round: {said}")

    def _create_pool(self, group: str) -> None:
        if group == MIRRORED_GROUP:
            self.shell(f"lvcreate -q -y --type raid1 -L {POOL_BYTES}b -n {POOL} {group} && "
                       f"lvcreate -q -y --type raid1 -l 1 -n metadata {group} && "
                       f"lvconvert -q -y --type thin-pool --poolmetadata metadata {group}/{POOL}")
            return
        # The pool is on the first PV only, so that faults of the other PVs do not affect it.
        # Data, metadata and spare always get the same extents, because nothing erases them.
        self.shell(f"lvcreate -q -y --type thin-pool -L {POOL_BYTES}b -n {POOL} {group} "
                   f"{POOL_DISK}:0-{POOL_BYTES // EXTENT + 1}")

    def reset_pools(self, state: str) -> None:
        """Removes all thin volumes of the lanes. `state` is as `Fault.pools`."""
        for group in LANE_GROUPS:
            if state == "empty":
                self.shell(f"lvremove -q -f {group}/{POOL}")
                self._create_pool(group)
            else:
                self.shell(f"lvremove -q -f --select pool_lv={POOL} {group} && "
                           f"lvchange -q -an {group}/{POOL}")
        self.await_health(_BOOT_SECONDS)

    def shell(self, command: str, timeout: float = _SLOW_SECONDS) -> str:
        """Runs the command and returns its output. Raises CommandFailed if it fails."""
        return self.machine.run(command, timeout=timeout, check=True).output.strip()

    def try_shell(self, command: str, timeout: float = _SLOW_SECONDS) -> str:
        return self.machine.run(command, timeout=timeout).output.strip()

    def now(self) -> int:
        """ms since the epoch, by the guest's clock."""
        return int(self.shell("date +%s%3N"))

    def write_config(self, text: str) -> None:
        """`text` has the classes of the lanes."""
        self.machine.write_file(CONFIG_PATH, (text + self._tenant_config).encode())

    def configure_tenants(self, text: str) -> None:
        self._tenant_config = text
        self.write_config(CONFIG)
        self.shell("systemctl reload lvmd.service")
        self.await_health(_BOOT_SECONDS)

    def pids(self, prefix: str) -> list[int]:
        """The processes whose command line begins with this text."""
        output = self.shell("ps -eo pid=,args=")
        split = (line.split(None, 1) for line in output.splitlines())
        return [int(words[0]) for words in split
                if len(words) == 2 and f"{words[1]} ".startswith(prefix)]

    def await_health(self, seconds: int) -> str:
        """Returns "" when everything is SERVING, or the output of `lvmd health` if that takes too
        long."""
        done = self.machine.run(
            f"while test $SECONDS -lt {seconds}; do timeout 15 lvmd health >/tmp/torture-health 2>&1 "
            "&& exit 0; sleep 3; done; cat /tmp/torture-health; exit 1", timeout=seconds * 2 + 60)
        return "" if done.exit_code == 0 else done.output.strip()

    def await_erasures(self, seconds: int) -> str:
        """Returns "" when the space of all removed volumes is free, or the output of `lvmd health`
        if that takes too long."""
        done = self.machine.run(
            f"while test $SECONDS -lt {seconds}; do said=$(timeout 15 lvmd health 2>&1) && "
            "[[ $said != *'is erasing'* ]] && "
            f"[[ $(timeout 60 lvs -o lv_name {' '.join(GROUPS)} 2>&1) != *{ERASURE_PREFIX}* ]] && "
            'exit 0; sleep 3; done; echo "health: $said"; exit 1', timeout=seconds * 2 + 60)
        return "" if done.exit_code == 0 else done.output.strip()

    def start_client(self, number: int, plan: list[Operation], patience: int) -> None:
        self.machine.write_file(f"{_DIRECTORY}/plan-{number}", lines(plan))
        self.shell(f"rm -f {_STOP_FILE}; sync -f {_DIRECTORY}")
        self.resume_client(number, patience)

    def resume_client(self, number: int, patience: int) -> None:
        groups = " ".join(f"--group {group}" for group in GROUPS)
        self.shell(f"systemctl reset-failed torture-client 2>/dev/null; "
                   f"systemd-run -q --collect --unit=torture-client --slice=tenants.slice "
                   f"{CLIENT} run "
                   f"--plan {_DIRECTORY}/plan-{number} --journal {_DIRECTORY}/journal-{number} "
                   f"--stop-file {_STOP_FILE} --patience {patience} {groups}")

    def await_entries(self, number: int, entries: int, seconds: int) -> None:
        """Waits until the client's journal has this number of new entries, or the time is over."""
        journal = f"{_DIRECTORY}/journal-{number}"
        self.shell(f"touch {journal}; mapfile before <{journal}; "
                   f"while sleep 0.5; mapfile now <{journal}; "
                   f"((SECONDS < {seconds} && ${{#now[@]}} < ${{#before[@]}} + {entries})); do :; done")

    def end_client(self, seconds: int) -> bool:
        """Waits until the client has finished its running operations. False if that takes too
        long."""
        done = self.machine.run(
            f"touch {_STOP_FILE}; while test $SECONDS -lt {seconds}; do "
            "test -d /sys/fs/cgroup/tenants.slice/torture-client.service || exit 0; sleep 2; "
            "done; exit 1",
            timeout=seconds * 2 + 60)
        return done.exit_code == 0

    def kill_client(self) -> None:
        self.try_shell("systemctl kill -s KILL torture-client; sleep 1")

    def journal(self, number: int) -> list[Entry]:
        text = self.machine.read_file(f"{_DIRECTORY}/journal-{number}").decode(errors="replace")
        return [json.loads(line) for line in text.split("\n")[:-1]]

    def evidence(self, number: int, since: int) -> str:
        """Information about a round with findings: logs since `since` (ms), and the actual
        state."""
        return self.machine.run(
            f"journalctl --no-pager -o short-unix -u 'lvmd*' -u 'torture*' --since @{since // 1000}; "
            f"echo; journalctl --no-pager -o short-unix -k --since @{since // 1000}; "
            f"echo; cat {TENANCY}/combination; echo; cat {TENANCY}/journal; "
            f"echo; cat {_DIRECTORY}/journal-{number}; echo; date +%s; timeout 15 lvmd health; "
            "systemctl list-jobs; systemctl status --no-pager -n 0 lvmd.service; uptime; "
            "udevadm control --ping --timeout=5; ls -l /run/udev/queue; "
            "ps -eo pid,ppid,stat,lstart,wchan:24,args | grep -v ' \\['; cat /proc/locks; ls -li /run/lock/lvm; "
            "for pid in $(pgrep -x lvmd-worker); do timeout 6 strace -f -tt -T -p $pid 2>&1 | tail -40; done; "
            "cat /proc/mdstat; tail /var/lib/lvmd/arrays/*; timeout 15 lvmctl status; "
            "ls -lR /var/lib/lvmd/intents /run/lvmd; dmsetup info -c; dmsetup table; dmsetup status; "
            "timeout 60 lvs -a -o +lv_tags,lv_uuid,thin_id", timeout=_SLOW_SECONDS).output

    def facts(self) -> facts.Facts:
        return facts.parse(self.machine.run(facts.COMMAND, timeout=_SLOW_SECONDS).output)

    def read(self, volumes: list[Volume]) -> dict[tuple[str, int], Read]:
        """The content of each slot, by the volume's name and the slot's offset."""
        wanted = [(volume, offset) for volume in volumes for offset in sorted(volume.slots)]
        if not wanted:
            return {}
        asked = "".join(json.dumps({"path": f"/dev/{volume.group}/{volume.name}", "offset": offset,
                                    "bytes": SLOT}) + "\n" for volume, offset in wanted)
        done = self.machine.run([CLIENT, "read"], timeout=_SLOW_SECONDS, data=asked.encode(),
                                check=True)
        answers: list[dict[str, Any]] = [json.loads(line) for line in done.output.splitlines()]
        return {(volume.name, offset): Read(answer["errno"], answer["contents"])
                for (volume, offset), answer in zip(wanted, answers, strict=True)}

    def falsely_healthy(self) -> list[str]:
        """The volumes of the lanes that cannot be read, although lvmd has called them healthy before
        and after the time in which it must notice a fault."""
        suspects = None
        for pause in (0, RIGHT_AGAIN_SECONDS):
            listed = json.loads(self.try_shell(f"sleep {pause}; lvmctl list -o json 2>/dev/null"))
            paths = " ".join(each["path"] for each in listed if each["volumeGroup"] in LANE_GROUPS
                             and each["condition"]["state"] in ("healthy", "degraded")
                             and (suspects is None or each["path"] in suspects))
            suspects = self.try_shell(
                f"for path in {paths}; do dd if=$path of=/dev/null bs=4k count=1 iflag=direct 2>&1 | "
                "grep -q Input/output && echo $path; done").split()
            if not suspects:
                break
        return suspects

    def swap(self, pv: str, table: str) -> None:
        """Replaces the device-mapper table of a PV or a member, as suddenly as a disk fails."""
        self.shell(f"dmsetup suspend --noflush --nolockfs {pv} && "
                   f"dmsetup load {pv} <<<'{table}' && dmsetup resume {pv}", timeout=60)

    def cut_power(self) -> None:
        """First writes the root file system, which has no journal, to its disk, because it is not
        under test. Returns when LVM has activated the volumes, which on a busy host takes longer
        than the boot."""
        self.shell("sync -f /")
        self.machine.cut_power()
        # Volumes that stay inactive are a finding of the round.
        self.try_shell(_AWAIT_ACTIVE)
