"""The layout of the node under test: three volume groups, each with a thin pool and two classes.
The lanes of the client use two of them, and the tenants use the third, which is on an md mirror."""

from dataclasses import dataclass

from .tenants.combination import GROUP as TENANT_GROUP
from .tenants.combination import GROUP_BYTES, MIB, POOL, Combination, device_class

EXTENT = 4 * MIB
BLOCK = 4096
SLOT = 16 * BLOCK
"""Contents are written and compared in pieces of this size."""

POOL_BYTES = 256 * MIB
OVERPROVISION = 4
PV_BYTES = 1024 * MIB
ERASURE_PREFIX = "e7a5ed00-"


@dataclass(frozen=True)
class DeviceClass:
    name: str
    group: str
    thin: bool
    erases: bool = False
    mirrored: bool = False


LANE_GROUPS = ("vg_a", "vg_b")
GROUPS = (*LANE_GROUPS, TENANT_GROUP)
FAULTY_GROUP = "vg_a"
"""The group whose devices faults affect. The other groups must not be affected."""
MIRRORED_GROUP = "vg_b"
"""The group whose disks are replaced. It has two of its three PVs at any time."""

CLASSES = {entry.name: entry for entry in (
    DeviceClass("thick-a", "vg_a", False, erases=True),
    DeviceClass("thin-a", "vg_a", True, erases=True),
    DeviceClass("thick-b", "vg_b", False, mirrored=True), DeviceClass("thin-b", "vg_b", True))}

LANES = ("thick-a", "thin-a", "thin-a", "thick-b", "thin-b")
"""The class that each lane of the client uses. Lanes share no volumes."""

# Most PVs are device-mapper devices, so that the devices below them can be changed while they are in
# use. They begin after the first MiB of the disk, so that LVM finds no label on the disk itself. A
# disk that was unplugged may get another name in /dev.
_DISKS = "/dev/disk/by-id/virtio-data"
PV_START_SECTORS = 2048
# The disk and the first sector.
PVS = {"pv_a1": (f"{_DISKS}1", PV_START_SECTORS),
       **{f"pv_b{n}": (f"{_DISKS}0", PV_START_SECTORS + n * PV_BYTES // 512) for n in range(3)}}
POOL_DISK = f"{_DISKS}2"
"""The PV that has the pool of FAULTY_GROUP."""

TENANT_ARRAY = "/dev/md/tenants"
DATA_OFFSET = 16 * MIB
MEMBER_BYTES = DATA_OFFSET + GROUP_BYTES
SIDES = (("md_a0", "md_a1"), ("md_b0", "md_b1"))
"""The devices for the tenants' mirror, which has one of each side at any time. The two of a side
share a disk and replace each other, because the VM has no further disk."""
_MEMBERS_START_SECTORS = PV_START_SECTORS + 3 * PV_BYTES // 512
MEMBER_DISKS = ("data0", "data3")
MEMBER_DISK_BYTES = _MEMBERS_START_SECTORS * 512 + 2 * MEMBER_BYTES
MEMBERS = {name: (f"/dev/disk/by-id/virtio-{disk}", _MEMBERS_START_SECTORS + n * MEMBER_BYTES // 512)
           for side, disk in zip(SIDES, MEMBER_DISKS) for n, name in enumerate(side)}


def linear_table(name: str) -> str:
    """The device-mapper table of an intact PV or member."""
    disk, start = (PVS | MEMBERS)[name]
    return f"0 {(PV_BYTES if name in PVS else MEMBER_BYTES) // 512} linear {disk} {start}"


def round_up(size: int) -> int:
    return -(-size // EXTENT) * EXTENT


CONFIG = """\
device-classes:
  - {name: thick-a, volume-group: vg_a, default: true, erase: zero, spare-gb: 0, keep-removed: 20s}
  - name: thin-a
    volume-group: vg_a
    erase: zero
    type: thin
    spare-gb: 0
    thin-pool: {name: pool, overprovision-ratio: 4.0}
  - {name: thick-b, volume-group: vg_b, spare-gb: 0, lvcreate-options: [--type=raid1, --mirrors=1]}
  - name: thin-b
    volume-group: vg_b
    type: thin
    spare-gb: 0
    thin-pool: {name: pool, overprovision-ratio: 4.0}
"""


def tenant_config(combination: Combination | None) -> str:
    """The continuation of CONFIG. Without a combination, erasures run at full speed."""
    erase, rate, growth = "zero", 1 << 20, ""
    if combination:
        erase, rate = combination.erase, 1 if combination.erasing_group else 100
        growth = {"fixed": "", "growing": ", autoextend: {}",
                  "capped": ", autoextend: {step: 64Mi, max-size: "
                            f"{combination.most_pool_bytes // MIB}Mi}}"}[combination.pool]
    common = f"volume-group: {TENANT_GROUP}, spare-gb: 0, erase: {erase}, keep-removed: 24h"
    return f"""\
  - {{name: {device_class(False)}, {common}, erase-rate-mib: {rate}}}
  - {{name: {device_class(True)}, {common}, type: thin,
     thin-pool: {{name: {POOL}, overprovision-ratio: 1000000{growth}}}}}
csi: {{}}
io-limit-cgroups: [/sys/fs/cgroup/tenants.slice]
transfers: {{local-roots: [/torture], cpu-percent: 200}}
"""
