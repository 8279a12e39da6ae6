"""The figures of `./dev bench transfer` that depend on the kind of volume: the virtual size of a thin
one, and the temporary snapshot of a thick one. The times are those of whole lvmctl commands."""

import shlex
from collections.abc import Iterator
from statistics import median
from typing import Any

from tools.testbed.progress import Progress

from .transfer_fixture import PASSWORD, PlainRestic, TransferFixture
from .transfer_report import SPARSE_BACKUP, SPARSE_RESTORE, THICK_BACKUP, WRITER

_DATA_MIB = 200
_REPOSITORY = "/var/lib/lvmd/repositories/volumes"
_LVMCTL = f"RESTIC_PASSWORD={shlex.quote(PASSWORD)} RESTIC_REPOSITORY={_REPOSITORY} lvmctl"
_MOUNT = "/run/lvmd/mounts/thick"
# Durable writes of a database page, each to a chunk that has not been written since the snapshot.
_WRITE = shlex.join(["python3", "-c", """
import mmap, os, random
file, page = os.open("/dev/vg0/thick", os.O_WRONLY | os.O_DIRECT | os.O_DSYNC), mmap.mmap(-1, 8192)
for chunk in random.Random(1).sample(range(16384), 2000):
    os.pwrite(file, page, chunk << 16)
"""])

Times = dict[str, list[float]]


def measure(there: TransferFixture, turns: int, progress: Progress) -> Iterator[dict[str, Any]]:
    with progress.step("thin volumes of 1 TiB and 1 GiB"):
        yield _sparse(there, turns)
    with progress.step("a thick volume"):
        yield _thick(there, turns)


def _figure(times: Times) -> dict[str, Any]:
    """`ratio` is the median of the first list to that of the second."""
    first, second = map(median, times.values())
    return {"seconds": times, "ratio": round(first / second, 2)}


def _sparse(there: TransferFixture, turns: int) -> dict[str, Any]:
    sizes = {"1 TiB": 1 << 20, "1 GiB": 1 << 10}
    backups: Times = {name: [] for name in sizes}
    restores: Times = {name: [] for name in sizes}
    for mib in sizes.values():
        there.shell(f"lvmctl create raw{mib} {mib}Mi --class thin && for part in {{0..9}}; do "
                    f"dd if=/dev/urandom of=/dev/vg0/raw{mib} bs=1M count={_DATA_MIB // 10} "
                    f"seek=$((part * {mib // 10})) oflag=direct status=none; done")
    for turn in range(turns):
        for name in sorted(sizes, reverse=turn % 2 == 1):
            there.make_repository(_REPOSITORY)
            backups[name].append(there.seconds(f"{_LVMCTL} backup raw{sizes[name]}"))
            backup = there.shell(f"{_LVMCTL} backup list -o name")
            restores[name].append(there.seconds(f"{_LVMCTL} restore {backup} back --class thin"))
            there.shell("lvmctl remove back --yes")
            there.remove_repository(_REPOSITORY)
    return {SPARSE_BACKUP: _figure(backups), SPARSE_RESTORE: _figure(restores)}


def _thick(there: TransferFixture, turns: int) -> dict[str, Any]:
    there.shell("lvremove -qfy vg0/pool0 && lvmctl create thick 1Gi && lvmctl mount thick --format "
                f"ext4 && head -c {_DATA_MIB}M /dev/urandom >{_MOUNT}/file")
    backups: Times = {"lvmd": [], "restic alone": []}
    for turn in range(turns):
        plain = PlainRestic(there, turn)
        for name in sorted(backups, reverse=turn % 2 == 1):
            repository = _REPOSITORY if name == "lvmd" else plain.repository
            there.make_repository(repository)
            backups[name].append(there.seconds(f"{_LVMCTL} backup thick") if name == "lvmd"
                                 else plain.backup_directory(_MOUNT))
            there.remove_repository(repository)
        plain.forget()
    there.shell("lvmctl unmount thick")
    writes: Times = {"with the snapshot": [], "without": []}
    request = shlex.quote('{"name":"temporary","source_volume":"thick","access_type":"ro"}')
    for _ in range(turns):
        writes["without"].append(there.seconds(_WRITE))
        there.shell(f"grpcurl -plaintext -H 'lvmd-backup: bench' -H 'lvmd-owner: bench' -d {request} "
                    "unix:///run/topolvm/lvmd.sock proto.LVService/CreateLVSnapshot")
        writes["with the snapshot"].append(there.seconds(_WRITE))
        there.shell("lvmctl remove temporary --yes --force")
    return {THICK_BACKUP: _figure(backups), WRITER: _figure(writes)}
