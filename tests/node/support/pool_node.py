"""The node of the cases in which snapshots and erasures meet writers and pools that fill."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tools.testbed.node import Answer, machine

from .attributes_node import KEY, AttributesHost
from .lvmctl_host import CONFIG, MOUNTS

CLASSES = f"""\
device-classes:
  - {{name: thick, volume-group: vg, default: true, spare-gb: 0, erase: zero, erase-rate-mib: 1}}
  - {{name: fixed, volume-group: vg, type: thin, erase: zero,
     thin-pool: {{name: fixed, overprovision-ratio: 1000000}}}}
  - {{name: growing, volume-group: vg, type: thin, erase: zero,
     thin-pool: {{name: growing, overprovision-ratio: 1000, autoextend: {{}}}}}}
mkfs-option-classes: [{{name: labeled, ext4: [-L, chosen]}}]
mount-roots: [{MOUNTS}]
io-limit-cgroups: [/sys/fs/cgroup/limited.slice]
"""
NO_SPACE_TIMEOUT = "/sys/module/dm_thin_pool/parameters/no_space_timeout"
_POOLS = """
lvcreate -q -y --type thin-pool -L 128M -n fixed vg
lvcreate -q -y --type thin-pool -L 64M -n growing vg
"""
# Only a snapshot or an fsync writes the cache, however slow the host is.
_GROUP = f"""
set -e
sysctl -q vm.dirty_writeback_centisecs=0 vm.dirty_background_ratio=50 vm.dirty_ratio=60
vgcreate -q vg /dev/disk/by-id/virtio-data0
{_POOLS}
printf {KEY} >/root/key
systemctl start limited.slice
sync
"""
_RESET = f"""
rm -f /run/lvmd.failpoint; systemctl stop writer; systemctl reset-failed; pkill -xf 'sleep infinity'
lvextend -qq -L +128M vg/fixed
umount -q {MOUNTS}/*; umount -qA /dev/vg/a; losetup -D
for device in /dev/mapper/*crypt; do dmsetup remove --retry $device; done
until lvremove -qq -f -y vg; do ((SECONDS < 120)) || exit; pkill -x lvmd-eraser; done
set -e
echo 60 >{NO_SPACE_TIMEOUT}; dmesg --clear
{_POOLS}
"""


class PoolHost(AttributesHost):
    config = CLASSES
    is_used = False

    def volume(self, name: str, size: str, device_class: str, fs_type: str = "",
               options: str = "") -> str:
        """Creates a volume. Returns the path of a file in it, or without `fs_type` its device."""
        self.ctl(f"create {name} {size} --class {device_class} {options}")
        return self.open(name, fs_type, options)

    def open(self, name: str, fs_type: str = "", options: str = "") -> str:
        if not fs_type:
            # Like kubelet's loop device, this keeps the cache when a writer closes the volume.
            self.shell(f"losetup -f /dev/vg/{name}")
            return f"/dev/vg/{name}"
        key = "--key-file /root/key" if "--encrypted" in options else ""
        self.ctl(f"mount {name} --format {fs_type} {key}")
        return f"{MOUNTS}/{name}/file"

    def begin_snapshot(self, source: str, name: str, device_class: str) -> None:
        """`end(name)` returns the response."""
        self.begin(name, "CreateLVSnapshot", name=name, source_volume=source,
                   device_class=device_class, access_type="rw")

    def snapshot(self, source: str, name: str, device_class: str) -> Answer:
        """On a slow host, the flush can outlast one call."""
        for _ in range(5):
            self.begin_snapshot(source, name, device_class)
            if (answer := self.end(name)).code != "DEADLINE_EXCEEDED":
                break
        return answer

    def scatter(self, path: str, count: int) -> None:
        """Makes one buffered write of 4 KiB in each of the first `count` ranges of 64 KiB."""
        self.shell(f"python3 /root/scatter.py write {path} {count}")

    def missing(self, path: str, count: int) -> int:
        """The number of these writes that are not on the disk."""
        return int(self.shell(f"python3 /root/scatter.py missing {path} {count}"))

    def start_writer(self, path: str, count: int) -> None:
        """Like `scatter`, but the writer then repeats its writes until `stop_writer`."""
        self.shell("rm -f /run/case/{stop,stopped,written}; systemd-run -q --slice=limited.slice "
                   f"--unit=writer python3 /root/scatter.py repeat {path} {count}")
        self.until("test -e /run/case/written")

    def stop_writer(self) -> None:
        """The case fails if a write or the final fsync has failed."""
        self.shell("touch /run/case/stop")
        self.until("! systemctl is-active writer")
        self.shell("test -e /run/case/stopped || { journalctl -u writer; exit 1; }")

    def await_reserved_chunks(self, count: int = 8) -> None:
        """Waits until the pool `growing` has that many, and no device that writes one. [P-GROW-6]"""
        self.until("dmsetup message vg-growing-tpool 0 reserve_metadata_snap; "
                   "count=$(thin_dump -m /dev/mapper/vg-growing_tmeta | "
                   "grep -c 'dev_id=.167772... mapped_blocks=.1\"'); "
                   "dmsetup message vg-growing-tpool 0 release_metadata_snap; "
                   f"((count == {count})) && ! dmsetup ls | grep reserved-chunk")

    def reboot_cleanly(self) -> None:
        """Fails unless the shutdown completes, because the VM also restarts after a kernel panic."""
        earlier = len(self.machine.console())
        self.machine.reboot()
        console = self.machine.console()[earlier:]
        # pytest shows this only after a failure.
        print(self.run("journalctl -b -1 -n 300 -o short-monotonic --no-hostname")[1])
        assert "reboot: Restarting system" in console, f"the shutdown did not complete:\n{console}"

    def blocked_io(self) -> str:
        """Describes the processes and devices that wait for IO."""
        return self.run("for task in $(grep -l '^State:.D' /proc/[0-9]*/status); do "
                        "cat ${task%status}{comm,stack}; done; dmsetup info -c; "
                        "dmsetup status --noflush; grep . /sys/block/dm-*/inflight; "
                        "dmesg | grep device-mapper | tail; journalctl -u lvmd -n 20")[1]

    def pool_mib(self, name: str) -> int:
        return int(float(self.shell(f"lvs --noheadings --nosuffix --units m -o size vg/{name}")))

    def reconfigure(self, text: str) -> None:
        if text != self.config:
            self.config = text
            self.write(CONFIG, text)
            self.restart()


@contextmanager
def pool_host() -> Iterator[PoolHost]:
    with machine() as vm:
        prepared = PoolHost(vm)
        prepared.shell(_GROUP)
        prepared.write("/root/scatter.py", Path(__file__).with_name("scatter.py").read_bytes())
        prepared.write(CONFIG, CLASSES)
        prepared.shell("systemctl start lvmd.socket lvmd-ro.socket lvmd.service")
        prepared.await_health()
        yield prepared


@pytest.fixture(scope="module")
def shared() -> Iterator[PoolHost]:
    with pool_host() as prepared:
        yield prepared


@pytest.fixture
def host(shared: PoolHost) -> Iterator[PoolHost]:
    """It has new pools and no volume."""
    if shared.is_used:
        shared.throttle("data0", 0)
        shared.shell(_RESET)
        shared.reconfigure(CLASSES)
        shared.await_health()
    shared.is_used = True
    yield shared
    # pytest shows this only after a failure.
    print(shared.run("journalctl -n 50 -o short-monotonic; dmsetup status --noflush")[1])
