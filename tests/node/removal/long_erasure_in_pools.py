"""The removal of a volume relieves a full pool. The ids in brackets are rules of
docs/internals/protocol.md."""

import pytest

from tests.node.support.pool_node import (  # noqa: F401 (fixtures)
    CLASSES, NO_SPACE_TIMEOUT, PoolHost, host, shared)

_ERASED = "! lvs vg | grep e7a5ed00"


@pytest.mark.parametrize("erase", ["zero", "discard"])
def test_the_removal_of_a_snapshot_relieves_a_full_pool(host: PoolHost, erase: str) -> None:
    """[P-ERASE-1]"""
    host.reconfigure(CLASSES.replace("erase: zero", f"erase: {erase}"))
    host.shell(f"echo 2 >{NO_SPACE_TIMEOUT}")
    host.ctl("create a 9Gi --class fixed")
    write = "dd if=/dev/zero of=/dev/vg/a bs=1M seek=8192 count=80 oflag=direct"
    host.shell(write)
    host.ctl("snapshot a s")
    assert "No space left" in host.run(write)[1]
    host.ctl("remove s --yes")
    host.until(_ERASED)
    host.shell(write)


@pytest.mark.parametrize("erase", ["zero", "discard"])
def test_thin_erasure_skips_unallocated_space(host: PoolHost, erase: str) -> None:
    """At this rate, the discard of a terabyte would take hours. [P-ERASE-3]"""
    host.reconfigure(CLASSES.replace("thin, erase: zero", f"thin, erase: {erase}, erase-rate-mib: 1"))
    for name, size in (("empty", "1Ti"), ("sparse", "1Ti"), ("full", "100Mi")):
        host.ctl(f"create {name} {size} --class fixed")
    host.shell("set -e; dd if=/dev/zero of=/dev/vg/full bs=1M count=100 oflag=direct; "
               "for at in 0 500000 1048575; do "
               "dd if=/dev/zero of=/dev/vg/sparse bs=1M count=1 seek=$at oflag=direct; done")
    for name in ("empty", "sparse", "full"):
        host.ctl(f"remove {name} --yes")
    host.until(f"{_ERASED} && lvs -o data_percent vg/fixed | grep ' 0.00'")


@pytest.mark.parametrize("stripes", [1, 2])
def test_a_pool_gets_the_space_of_a_volume_under_erasure(host: PoolHost, stripes: int) -> None:
    """The erasure would take hours. The pool does not zero its chunks, so it would show all that the
    erasure has missed. [P-ERASE-4, P-ERASE-7]"""
    if stripes == 2:
        host.shell("vgextend vg /dev/disk/by-id/virtio-data4")
    host.shell(f"set -e; lvchange -qZn vg/growing; lvcreate -qy -i {stripes} -l 100%FREE -n old vg; "
               f"(({stripes} == 1)) || lvcreate -qy -l 100%FREE -n rest vg")
    # One block in each MiB.
    host.shell("python3 -c \"import os; fd = os.open('/dev/vg/old', os.O_WRONLY); "
               "[os.pwrite(fd, b'secret!.' * 512, at + 8192) for at in range(0, os.lseek(fd, 0, 2), 2**20)]\"")
    host.throttle("data0", 64 << 20)
    host.ctl("remove old --yes --force")
    host.until(r"lvmctl status | grep -E 'MiB left, about [0-9.]+ h'")
    host.ctl("create a 192Mi --class growing")
    host.scatter("/dev/vg/a", 3072)
    assert host.missing("/dev/vg/a", 3072) == 0
    assert host.run("grep -caF secret! /dev/vg/a")[1] == "0"
    host.until("lvmctl status | grep 'MiB left' | grep -v lifted")
    host.ctl("create b 8Mi --class growing")
    assert host.shell("lvs --noheadings -o data_percent vg/b") == "0.00"
