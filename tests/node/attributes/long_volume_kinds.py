"""The node service treats all kinds of volumes alike: plain or encrypted, file system or raw block,
new or copied [P-CRYPT-8]. The ids in brackets are rules of docs/internals/protocol.md."""

from collections.abc import Iterator

import pytest

from tests.node.support.attributes_node import shared  # noqa: F401 (a fixture)
from tests.node.support.attributes_node import AttributesHost
from tests.node.support.claim import Claim
from tests.node.support.csi_node import ok
from tests.node.support.lvmctl_host import MIB
from tools.testbed.grpc_call import call

# Each pair of properties occurs once.
_KINDS = [("plain", "ext4", "new"), ("plain", "block", "copied"),
          ("encrypted", "ext4", "copied"), ("encrypted", "block", "new")]


def write(claim: Claim) -> str:
    """Returns the checksum."""
    return claim.host.shell(f"dd if=/dev/urandom of=/root/data bs=64k count=1 status=none && "
                            f"dd if=/root/data of={claim.data} bs=64k conv=notrunc,fsync status=none && "
                            "md5sum </root/data")


def read(claim: Claim) -> str:
    return claim.host.shell(f"dd if={claim.data} bs=64k count=1 iflag=direct status=none | md5sum")


def size_of(claim: Claim) -> int:
    return int(claim.host.shell(f"blockdev --getsize64 /dev/mapper/{claim.device}"))


def total_of(claim: Claim) -> int:
    return int(ok(claim.stats()).response["usage"][0]["total"])


def assert_problems(claim: Claim, *reasons: str) -> None:
    assert claim.problems() == list(reasons)
    assert ok(claim.stats()).response["volume_condition"]["abnormal"] == bool(reasons)


def remove(claim: Claim) -> None:
    ok(claim.unpublish())
    ok(claim.unstage())
    claim.host.ctl(f"remove {claim.name} --yes --force")


def published(shared: AttributesHost, encryption: str, fs_type: str, origin: str) -> Claim:
    """Checks that a copy has the data of its source, and is larger."""
    volume = Claim(shared, encryption == "encrypted", fs_type).create()
    ok(volume.stage())
    ok(volume.publish())
    written = write(volume)
    if origin == "copied":
        source, volume = volume, Claim(shared, volume.encrypted, fs_type)
        shared.ctl(f"clone {source.name} {volume.name} --size 48Mi")
        ok(volume.stage())
        ok(volume.publish())
        assert size_of(volume) == 48 * MIB and total_of(volume) > total_of(source)
        remove(source)
    assert read(volume) == written
    return volume


@pytest.fixture(scope="module", params=_KINDS, ids="-".join)
def claim(shared: AttributesHost, request: pytest.FixtureRequest) -> Iterator[Claim]:
    """Published for writing, before and after each case."""
    volume = published(shared, *request.param)
    yield volume
    remove(volume)


def test_calls_can_be_repeated_but_not_changed(claim: Claim) -> None:
    """[P-CSI-22, P-CSI-37, P-CSI-39]"""
    ok(claim.stage())
    ok(claim.publish())
    ok(claim.expand(size_of(claim)))
    assert claim.publish(readonly=True).code == "ALREADY_EXISTS"
    other_pod = "/5678".join(claim.target.rsplit("/1234", 1))
    assert "permits one pod" in claim.publish(target=other_pod).message
    assert_problems(claim)


def test_direct_io_takes_the_sectors_of_the_disk(claim: Claim) -> None:
    claim.host.shell(f"dd if=/dev/urandom of={claim.data} bs=512 seek=1 count=1 oflag=direct conv=notrunc")


def test_a_volume_in_use_is_neither_unpublished_nor_removed(claim: Claim) -> None:
    """[P-CSI-42]"""
    holder = claim.host.shell(f"exec 7<{claim.data}; sleep 1000 &>/dev/null & echo $!")
    refused = claim.unpublish()
    claim.host.shell(f"kill {holder}; tail -s 0.1 --pid={holder} -f /dev/null")
    assert refused.code == "FAILED_PRECONDITION" and f"pid {holder}" in refused.message, refused
    removal = call(claim.host.machine, "proto.LVService/RemoveLV",
                   {"name": claim.name, "device_class": "thin"})
    assert removal.code == "FAILED_PRECONDITION", removal


def test_a_suspended_device_is_reported(claim: Claim) -> None:
    """[P-CSI-27, P-CSI-28]"""
    for device in {claim.device, claim.device.removesuffix("-lvmdcrypt")}:
        claim.host.shell(f"dmsetup suspend {device}")
        try:
            assert_problems(claim, "DeviceSuspended")
        finally:
            claim.host.shell(f"dmsetup resume {device}")


def test_a_failing_pool_is_reported(claim: Claim) -> None:
    """[P-CSI-27, P-CSI-28]"""
    pool = "vg-pool-tpool"
    table = claim.host.shell(f"sync; dmsetup table {pool}").split()
    read_only = [*table[:7], str(int(table[7]) + 1), *table[8:], "read_only"]

    def load(words: list[str]) -> None:
        claim.host.shell(f"dmsetup load {pool} --table '{' '.join(words)}' && dmsetup resume {pool}")

    load(read_only)
    try:
        claim.host.until("! lvmd health")
        assert_problems(claim, "ThinPoolDegraded")
    finally:
        load(table)
        claim.host.await_health()


def test_a_volume_is_expanded_while_it_is_published_read_only(claim: Claim) -> None:
    """[P-CSI-40, P-CSI-43]"""
    written, total, size = write(claim), total_of(claim), size_of(claim) + 32 * MIB
    ok(claim.unpublish())
    ok(claim.publish(readonly=True))
    ok(claim.resize(size))
    assert int(ok(claim.expand(size)).response["capacity_bytes"]) == size == size_of(claim)
    assert total_of(claim) > total + 24 * MIB
    assert claim.host.run(f"dd if=/dev/zero of={claim.data} bs=4k count=1 conv=notrunc,fsync")[0] != 0
    assert read(claim) == written
    ok(claim.unpublish())
    ok(claim.publish())
    assert write(claim) == read(claim)


def test_an_unstaged_volume_has_a_size_and_keeps_its_data(claim: Claim) -> None:
    """[P-CSI-25, P-CSI-35, P-CSI-41, P-MOUNT-18]"""
    written, total, size = read(claim), total_of(claim), size_of(claim) + 32 * MIB
    for undo in (claim.unpublish, claim.unpublish, claim.unstage, claim.unstage):
        ok(undo())
    try:
        assert claim.stats().code == "NOT_FOUND" and claim.problems() == []
        ok(claim.resize(size))
        assert claim.expand(size).code == ("OK" if claim.block else "FAILED_PRECONDITION")
        usage = ok(call(claim.host.machine, "lvmd.v1.MountService/GetUsage",
                        {"name": claim.name, "device_class": "thin"}))
        assert int(usage.response["volume_bytes"]) == size
        claim.host.shell(f"lvchange -an vg/{claim.name}")
        claim.host.until(f"lvmctl describe {claim.name} -o json | jq .state | grep inactive")
        assert claim.problems() == ["VolumeInactive"]
    finally:
        claim.host.shell(f"lvchange -ay -K vg/{claim.name}")
        claim.host.until(f"lvmctl describe {claim.name} -o json | jq .state | grep -v inactive")
        ok(claim.stage())
        ok(claim.publish())
    assert read(claim) == written and total_of(claim) > total + 24 * MIB


def test_a_new_pod_gets_the_whole_device(claim: Claim) -> None:
    size = size_of(claim) + 4 * MIB
    ok(claim.unpublish())
    ok(claim.resize(size))
    ok(claim.publish())
    assert size_of(claim) == size


@pytest.mark.parametrize(("encryption", "fs_type"), [kind[:2] for kind in _KINDS])
def test_limits_that_are_not_in_force_and_file_system_errors_are_reported(
        shared: AttributesHost, encryption: str, fs_type: str) -> None:
    """It has its own volume, because the error stays in the file system. [P-CSI-27, P-CSI-28, P-IO-4]"""
    claim = published(shared, encryption, fs_type, "new")
    claim.host.ctl(f"limit {claim.name} --force --write-iops 500")
    assert "wiops=500" in claim.limits() and claim.problems() == []
    errors = []
    if not claim.block:
        directory = f"/sys/fs/ext4/$(basename $(realpath /dev/mapper/{claim.device}))"
        claim.host.shell(f"echo test >{directory}/trigger_fs_error")
        claim.host.until(f"grep -x 1 {directory}/errors_count")
        errors = ["FileSystemErrors"]
    claim.host.shell("systemctl stop limited.slice")
    try:
        assert_problems(claim, *errors, "IoLimitsNotEnforced")
    finally:
        claim.host.shell("systemctl start limited.slice")
    remove(claim)


@pytest.mark.parametrize(("encryption", "fs_type"), [("plain", "ext4"), ("encrypted", "block")])
def test_a_larger_copy_is_published(shared: AttributesHost, encryption: str, fs_type: str) -> None:
    """The fixture `claim` copies the other two kinds."""
    remove(published(shared, encryption, fs_type, "copied"))


@pytest.mark.parametrize("encrypted", [False, True])
def test_a_file_system_is_expanded_as_a_raw_block_volume(shared: AttributesHost, encrypted: bool) -> None:
    source, copy = Claim(shared, encrypted, "ext4").create(), Claim(shared, encrypted, "block")
    ok(source.stage())
    shared.ctl(f"clone {source.name} {copy.name}")
    remove(source)
    ok(copy.stage())
    ok(copy.publish())
    ok(copy.resize(64 * MIB))
    ok(copy.expand(64 * MIB))
    assert total_of(copy) == 64 * MIB
    remove(copy)


@pytest.mark.parametrize("encrypted", [False, True])
def test_a_publication_before_the_first_staging_does_no_harm(shared: AttributesHost, encrypted: bool) -> None:
    volume = Claim(shared, encrypted, "block").create()
    # Only the staging has the passphrase.
    assert volume.publish().ok != encrypted
    ok(volume.stage())
    ok(volume.publish())
    assert write(volume) == read(volume)
    remove(volume)


def test_a_btrfs_that_is_too_small_for_an_expansion_is_staged(shared: AttributesHost) -> None:
    """[P-CSI-35, P-MOUNT-17]"""
    volume = Claim(shared, False, "btrfs").create("200Mi --class thin")
    ok(volume.stage())
    ok(volume.unstage())
    ok(volume.resize(220 * MIB))
    ok(volume.stage())
    ok(volume.publish())
    refused = volume.expand(220 * MIB)
    assert refused.code == "OUT_OF_RANGE" and "256 MiB" in refused.message, refused
    ok(volume.resize(256 * MIB))
    ok(volume.expand(256 * MIB))
    assert total_of(volume) == 256 * MIB
    remove(volume)
