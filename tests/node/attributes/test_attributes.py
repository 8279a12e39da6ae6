"""One case for each optional feature, in one VM and, except for the erasure, on one volume that has
them all. The ids in brackets are rules of docs/internals/protocol.md."""

import pytest

from tests.node.support.lvmctl_host import FAILED
from tests.node.support.pool_node import NO_SPACE_TIMEOUT, PoolHost, shared  # noqa: F401 (fixture)

_OPTIONS = "--encrypted --mkfs-option-class labeled --write-bytes-per-second 4Ki"
_MAPPING = "/dev/mapper/vg-a-lvmdcrypt"
_IS_LIMITED = (f'grep "^$(stat -Lc %Hr:%Lr {_MAPPING}) .*wbps=4096" '
               "/sys/fs/cgroup/limited.slice/io.max")


@pytest.fixture(scope="module")
def file(shared: PoolHost) -> str:
    """The path of a file in the volume `a`."""
    return shared.volume("a", "512Mi", "growing", "ext4", _OPTIONS)


def test_a_removed_volume_is_erased(shared: PoolHost) -> None:
    """[P-ERASE-1]"""
    count = "dd if=/dev/vg/old bs=1M iflag=direct status=none | grep -c secret"
    shared.ctl("create old 4Mi")
    shared.shell("dd if=<(yes secret$(printf %0999d 0)) of=/dev/vg/old bs=1M count=4 "
                 f"iflag=fullblock conv=fsync; {count}")
    extents = shared.shell("lvs --noheadings -o seg_pe_ranges vg/old")
    shared.ctl("remove old --yes")
    shared.until("! lvs vg | grep e7a5ed00")
    shared.shell(f"lvcreate -qy -Zn -Wn -l 1 -n old vg {extents}")
    assert shared.run(count)[1] == "0"


def test_an_encrypted_volume_stores_no_plaintext(shared: PoolHost, file: str) -> None:
    """The superblock has the label. [P-CRYPT-1, P-CRYPT-2]"""
    count = "dd if={} bs=1M skip={} count=1 iflag=direct status=none | grep -c {}".format
    assert shared.run(count(_MAPPING, 0, "chosen"))[1] != "0"
    assert shared.run(count("/dev/vg/a", 16, "chosen"))[1] == "0"
    shared.refuses("create a 512Mi --class growing --mkfs-option-class labeled", FAILED, "exists")


def test_mkfs_gets_the_options_of_the_class(shared: PoolHost, file: str) -> None:
    """[P-MKFS-1]"""
    assert shared.shell(f"blkid -p -s LABEL -o value {_MAPPING}") == "chosen"


def test_the_kernel_has_the_io_limit(shared: PoolHost, file: str) -> None:
    """[P-IO-2]"""
    shared.until(_IS_LIMITED)


def test_the_pool_grows_for_a_snapshot_under_a_writer(shared: PoolHost, file: str) -> None:
    """At its limit, the volume would need hours for the flush, which does not fit into the pool.
    [P-SNAP-11, P-SNAP-13, P-CRYPT-5, P-IO-3, P-GROW-1, P-GROW-6]"""
    # The kernel's timeout would measure the host. If the pool does not grow, the call never ends.
    shared.shell(f"echo 0 >{NO_SPACE_TIMEOUT}; fallocate -l 80M {file}")
    shared.await_reserved_chunks()
    shared.start_writer(file, 1200)
    answer = shared.snapshot("a", "s", "growing")
    assert answer.ok, f"{answer}\n{shared.blocked_io()}"
    shared.until(_IS_LIMITED)
    shared.ctl("limit a --write-bytes-per-second unlimited")
    shared.stop_writer()
    assert shared.pool_mib("growing") > 75
    assert shared.missing(shared.open("s", "ext4", _OPTIONS), 1200) == 0
    assert shared.shell("blkid -p -s TYPE -o value /dev/vg/s") == "crypto_LUKS"
