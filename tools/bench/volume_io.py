"""`./dev bench io`: fio on volumes of lvmd and on the same made by hand, and on limited volumes."""

import json
import math
import re
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path

from tools.testbed import paths
from tools.testbed.node import Node
from tools.testbed.progress import Progress

from .bench_vm import bench_vm
from .options import Options

# The speed of a shared host drifts within seconds, so the turns are short. Their number is even, so
# each volume goes first equally often.
_TURNS, _TURN_MS, _LIMITED_MS = 60, 250, 6000
_VERDICTS = {True: "met", False: "missed", None: "none"}
_MOUNTS = "/run/lvmd/mounts"
# md copies whole disks, so those of the two mirrors are small.
_MIRROR_DISKS, _MIRROR_DISK_BYTES = (1, 2, 3, 4), 2 << 30
_GROUP = f"""
set -e
disk=/dev/disk/by-id/virtio-data
for number in {" ".join(map(str, _MIRROR_DISKS))}; do
  until test $(blockdev --getsize64 $disk$number) = {_MIRROR_DISK_BYTES}; do sleep 1; done
done
vgcreate -q vg ${{disk}}0
lvcreate -qy --type thin-pool -L 512M -n pool vg
lvmctl setup --yes --mirror --pool-size 512Mi --disk ${{disk}}1 --disk ${{disk}}2
mdadm --create /dev/md/by-hand --run --level=1 --raid-devices=2 --bitmap=internal ${{disk}}3 ${{disk}}4
udevadm settle
vgcreate -q by-hand /dev/md/by-hand
cat >>/etc/topolvm/lvmd.yaml <<END
  - {{name: single, volume-group: vg, spare-gb: 0}}
  - {{name: single-thin, volume-group: vg, type: thin, thin-pool: {{name: pool, overprovision-ratio: 5}}}}
END
systemctl restart lvmd
"""
# Below 512 MiB, mkfs.ext4 would choose blocks of 1 KiB.
_VOLUMES = f"""
set -e
until lvmd health; do sleep 1; done
printf passphrase >/root/key
for each in plain:single limited:single thin:single-thin mirrored:thick mirrored-thin:thin; do
  lvmctl create ${{each%:*}} 1Gi --class ${{each#*:}}
  lvmctl mount ${{each%:*}} --format ext4
done
for name in encrypted limited-luks; do
  lvmctl create $name 1Gi --class single --encrypted
  lvmctl mount $name --format ext4 --key-file /root/key
done
lvcreate -qy -L 1G -n lv vg
lvcreate -qy -L 1G -n md by-hand
lvcreate -qy -L 1040M -n luks vg
cryptsetup luksFormat -q --pbkdf pbkdf2 --sector-size 512 /dev/vg/luks /root/key
cryptsetup open --key-file /root/key /dev/vg/luks luks
for device in /dev/vg/lv /dev/by-hand/md /dev/mapper/luks; do
  mkfs.ext4 -q -E lazy_itable_init=0 $device
  mount --mkdir $device {_MOUNTS}/$(basename $device)
done
for path in {_MOUNTS}/*; do dd if=/dev/zero of=$path/file bs=1M count=64 conv=fsync; done
while grep -qv idle /sys/block/md*/md/sync_action; do sleep 1; done
"""
# By the option of lvmctl that limits it: fio's pattern, block size and figure, and the limit.
_LOADS = {
    "read-bytes-per-second": ("read", "256k", "bw_bytes", 4 << 20),
    "write-bytes-per-second": ("write", "256k", "bw_bytes", 4 << 20),
    "read-iops": ("randread", "4k", "iops", 200),
    "write-iops": ("randwrite", "4k", "iops", 200),
}
# A volume of lvmd, another volume, and the smallest ratio. The goals are beside the same made by
# hand. The others show what a layout costs beside a thick volume.
_PAIRS = (("plain", "lv", 0.97), ("encrypted", "luks", 0.95), ("mirrored", "md", 0.95),
          ("thin", "plain", 0), ("mirrored", "plain", 0), ("mirrored-thin", "plain", 0))


def run(progress: Progress, output: Path, _options: Options) -> int:
    """Returns 1 if a goal is missed by more than the noise."""
    rows = []
    with tempfile.TemporaryDirectory(dir=paths.CACHE) as share:
        _copy_fio(Path(share))
        with bench_vm(progress, Path(share)) as machine:
            for number in _MIRROR_DISKS:
                machine.resize(f"data{number}", _MIRROR_DISK_BYTES)
            node = Node(machine, _GROUP, None)
            node.shell(_VOLUMES)
            for load in _LOADS:
                progress(f"measuring {load}")
                rows += [_compare(node, load, *pair) for pair in _PAIRS]
                rows += [_limit(node, load, name) for name in ("limited", "limited-luks")]
    (output / "io.json").write_text(json.dumps(rows, indent=2), encoding="utf-8")
    print(f"{'load':24}{'volume':14}{'beside':8}ratio  noise  goal")
    for row in rows:
        print(f"{row['load']:24}{row['volume']:14}{row['beside']:8}{row['ratio']:5.2f}  "
              f"{row['noise']:5.2f}  {_VERDICTS[row['met']]}")
    return 1 if any(row["met"] is False for row in rows) else 0


def _compare(node: Node, load: str, ours: str, beside: str, goal: float) -> dict[str, object]:
    """The geometric mean of the turns' ratios. The noise is twice its standard error."""
    figures = _measure(node, load, [ours, beside, beside, ours] * (_TURNS // 2), _TURN_MS)
    logs = [math.log(one / other) for one, other in zip(figures[ours], figures[beside])]
    ratio, noise = math.exp(statistics.mean(logs)), 2 * statistics.stdev(logs) / _TURNS ** 0.5
    return {"load": load, "volume": ours, "beside": beside, "ratio": ratio, "noise": noise,
            "met": (ratio >= goal or ratio + noise >= 1) if goal else None}


def _limit(node: Node, load: str, volume: str) -> dict[str, object]:
    limit = _LOADS[load][-1]
    node.shell(f"lvmctl limit {volume} --{load} {limit}")
    ratio = _measure(node, load, [volume], _LIMITED_MS)[volume][0] / limit
    node.shell(f"lvmctl limit {volume} --{load} unlimited")
    return {"load": load, "volume": volume, "beside": "limit", "ratio": ratio, "noise": 0.0,
            "met": abs(ratio - 1) <= 0.1}


def _measure(node: Node, load: str, volumes: list[str], milliseconds: int) -> dict[str, list[float]]:
    """Runs the load on one volume after the other. Returns the figures of each volume, in order."""
    pattern, block, figure, _ = _LOADS[load]
    jobs = " ".join(f"--name={volume} --filename={_MOUNTS}/{volume}/file" for volume in volumes)
    printed = node.shell(
        f"LD_LIBRARY_PATH=/mnt /mnt/fio --output-format=json --size=64M --rw={pattern} --bs={block} "
        f"--direct=1 --thread --stonewall --time_based --runtime={milliseconds}ms {jobs} 2>/dev/null")
    figures: dict[str, list[float]] = {volume: [] for volume in volumes}
    for job in json.loads(printed)["jobs"]:
        figures[job["jobname"]].append(float(job[pattern.removeprefix("rand")][figure]))
    return figures


def _copy_fio(share: Path) -> None:
    """The VM has no fio, whose libraries would make each test's image larger."""
    program = shutil.which("fio") or "fio"
    listed = subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout
    for file in (program, *re.findall(r"=> (/\S+)", listed)):
        shutil.copy(file, share)
    share.chmod(0o755)
