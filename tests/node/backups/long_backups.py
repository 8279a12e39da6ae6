"""The result of a transfer is judged by the repository and by a usable volume."""

import hashlib
import re
from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import ok
from tests.node.support.disk_host import DiskHost, disk_host
from tests.node.support.lvmctl_host import CONFIG, DENIED, FAILED, MOUNTS, REPOSITORIES, USAGE, repository
from tests.node.support.stores import RestStore, S3Store, put_programs
from tests.node.support.stores.store import Store

_MAIN = repository("main")
_ODD_CLASSES = f"""
set -e
truncate -s 400M /root/disk4k
vgcreate -q vg4k $(losetup --find --show --sector-size 4096 /root/disk4k)
lvcreate -qy -L 32M -n dirty vg
yes | dd of=/dev/vg/dirty bs=1M count=32 iflag=fullblock conv=fsync
lvconvert -qy --type thin-pool --zero n --chunksize 4M vg/dirty
sed -i '/^device-classes:/a\\
  - {{name: sectors, volume-group: vg4k, spare-gb: 0}}\\
  - {{name: dirty, volume-group: vg, type: thin, thin-pool: {{name: dirty, overprovision-ratio: 99999}}}}
s/overprovision-ratio: [0-9.]*/overprovision-ratio: 99999/' {CONFIG}
"""


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DiskHost]:
    share = tmp_path_factory.mktemp("share")
    put_programs(share)
    with disk_host(1, "--pool-size 1Gi", share) as node:
        node.shell(_ODD_CLASSES)
        node.restart()
        node.fill("data")
        node.shell(f"rmdir {MOUNTS}/data/lost+found")
        yield node


def back_up(host: DiskHost, words: str, before: str = "") -> str:
    return host.ctl(f"backup {words} -o name", before=before).out.strip()


def access(store: Store, location: str) -> str:
    """The variables for lvmctl and restic."""
    variables = store.environment | {"RESTIC_REPOSITORY": location, "RESTIC_PASSWORD": "password-1"}
    return " ".join(f"{name}={value}" for name, value in variables.items())


@pytest.mark.parametrize("unstages", [True, False])
def test_the_next_pod_can_write_after_a_hook_has_frozen_the_volume(host: DiskHost,
                                                                   unstages: bool) -> None:
    """[P-MOUNT-30]"""
    claim = host.pod()
    host.shell(f"fsfreeze --freeze {claim.target}")
    ok(claim.unpublish())
    if unstages:
        ok(claim.unstage())
        ok(claim.stage())
    ok(claim.publish())
    assert host.run(f"fsfreeze --unfreeze {claim.target}")[0] != 0, "it was still frozen"
    host.assert_works(claim)


def test_an_immutable_backup_is_not_deleted(host: DiskHost) -> None:
    """[P-XFER-11]"""
    backup = back_up(host, f"data {repository('kept')}")
    host.shell(f"chattr +i {REPOSITORIES}/kept/snapshots/*")
    host.refuses(f"backup delete {backup} --yes {repository('kept')}", DENIED, "has kept the backup")
    host.ctl(f"backup check {backup} {repository('kept')}")
    host.shell(f"cd {REPOSITORIES}/kept; chattr -i snapshots/*; chattr +i data/*/*")
    host.refuses(f"backup delete {backup} --yes {repository('kept')}", DENIED, "kept some of its data")
    host.shell(f"chattr -i {REPOSITORIES}/kept/data/*/*")
    backup = back_up(host, f"data {repository('kept')}")
    host.ctl(f"backup delete {backup} --yes {repository('kept')}")
    assert host.shell(f"find {REPOSITORIES}/kept/{{data,snapshots}} -type f") == ""


def test_a_read_only_store_restores_exactly_the_entries(host: DiskHost) -> None:
    """[P-XFER-9, P-XFER-13]"""
    backup = back_up(host, f"data {_MAIN}")
    host.shell(f"mount -o bind,ro {REPOSITORIES}/main {REPOSITORIES}/main")
    try:
        run = host.ctl(f"restore {backup} exact {_MAIN}")
    finally:
        host.shell(f"umount {REPOSITORIES}/main")
    assert run.errors.splitlines().count("copying") <= 1
    assert host.checksum("exact") == host.checksum("data")
    assert host.shell(f"ls -A {MOUNTS}/exact") == "file"


def test_a_terabyte_costs_only_its_chunks(host: DiskHost) -> None:
    """[P-XFER-9, P-XFER-28] The pool of the source commits all the time. That of the target has old
    data, larger chunks, and no zeroing."""
    host.ctl("create huge 1Ti --class thin")
    places = (0, 21, 700_001, (1 << 20) - 1)
    for place in places:
        host.shell(f"dd if=/dev/urandom of=/dev/vg/huge bs=64k count=3 seek={place * 16 + 13} conv=fsync")
    host.ctl("create busy 16Mi --class thin")
    host.shell("systemd-run --unit busy sh -c 'while sleep 1; do blkdiscard -f /dev/vg/busy; "
               "dd if=/dev/zero of=/dev/vg/busy bs=64k count=20 oflag=direct,sync; done'")
    backup = back_up(host, f"huge {_MAIN}")
    host.shell("systemctl stop busy")
    host.ctl(f"restore {backup} huge-back --class dirty {_MAIN}")
    for place in places:
        host.shell(f"cmp -i {place // 4 * 4}M -n 4M /dev/vg/huge /dev/vg/huge-back")
    read = host.shell("cat /sys/block/$(basename $(realpath /dev/vg/huge-back))/stat").split()[2]
    assert int(read) * 512 < 1 << 28


def test_reflinked_files_are_restored_at_the_recorded_size(host: DiskHost) -> None:
    """[P-XFER-29]"""
    host.ctl("create shared 300Mi --class thin")
    host.ctl("mount shared --format xfs")
    host.shell(f"cd {MOUNTS}/shared && head -c 6M /dev/urandom >file && "
               "for copy in {1..60}; do cp --reflink=always file $copy; done")
    host.ctl(f"restore {back_up(host, f'shared {_MAIN}')} shared-back --class thin {_MAIN}")
    assert host.checksum("shared-back") == host.checksum("shared")
    host.shell(f"cmp {MOUNTS}/shared-back/{{file,60}}")
    assert host.json("describe shared-back")["sizeBytes"] == 300 << 20


def test_a_larger_volume_has_enough_inodes(host: DiskHost) -> None:
    """[P-XFER-29] From 512 MiB on, mke2fs makes a quarter of the inodes for each byte."""
    host.ctl("create many 256Mi --class thin")
    host.ctl("mount many --format ext4")
    host.ctl(f"restore {back_up(host, f'many {_MAIN}')} more --class thin --size 512Mi {_MAIN}")
    host.ctl("mount more")
    many, more = map(int, host.shell(f"stat -f -c %c {MOUNTS}/many {MOUNTS}/more").split())
    assert more > 0.9 * many  # With more files than that, the backup has the blocks.


def test_a_backup_takes_no_file_from_another_volume(host: DiskHost) -> None:
    """[P-XFER-8] A clone's file gets other content, but keeps its inode and its times. So does a file
    of the first volume, where that shows that restic does not read it again."""
    host.ctl("create one 32Mi --class thin")
    host.ctl("mount one --format ext4")
    host.shell(f"echo first >{MOUNTS}/one/file; lvmctl unmount one; lvmctl clone one two")
    tenants = repository("tenants")
    back_up(host, f"one {tenants}")
    for name, restored in (("two", "other"), ("one", "first")):
        host.shell(f"set -o pipefail; debugfs -R 'bmap file 0' /dev/vg/{name} | xargs -I@ sh -c "
                   f"'echo other | dd of=/dev/vg/{name} seek=@ conv=fsync bs=$0' "
                   f"$(dumpe2fs -h /dev/vg/{name} | sed -n 's/^Block size: *//p')")
        back_up(host, f"{name} {tenants}")
        assert host.shell(f"restic -r {REPOSITORIES}/tenants -p /root/password --no-cache dump "
                          "latest /volume/file") == restored


@pytest.mark.parametrize("command", [
    "touch -d @10000000000 odd",
    "for _ in {1..22}; do mkdir $(printf %0200d 0) && cd 0*; done",
    "mkfifo odd && ln odd twin",
    "touch odd && python3 -c 'import os; os.setxattr(\"odd\", b\"user.\\xff\", b\"\")'",
], ids=["time", "path", "link", "attribute"])
def test_what_restic_would_change_is_copied_as_blocks(host: DiskHost, command: str) -> None:
    """[P-XFER-29]"""
    host.ctl("create odd 32Mi --class thin")
    try:
        host.ctl("mount odd --format ext4")
        host.shell(f"cd {MOUNTS}/odd && {command}")
        assert "Backed up the blocks" in host.ctl(f"backup odd {_MAIN}").out
    finally:
        host.shell("lvmctl unmount odd; lvmctl remove odd --yes")


@pytest.mark.parametrize("content", ["xfs", "ext4", "LUKS2"])
def test_blocks_are_not_restored_onto_larger_sectors(host: DiskHost, content: str) -> None:
    """[P-XFER-29]"""
    if content == "LUKS2":
        host.encrypted(content)
    else:
        host.ctl(f"create {content} 300Mi --class thin")
        host.ctl(f"mount {content} --format {content}")
    backup = back_up(host, f"{content} --mode blocks {_MAIN}")
    host.refuses(f"restore {backup} refused --class sectors {_MAIN}", FAILED, "4096", f"the {content}")
    assert "refused" not in host.volumes()


def test_a_rest_server_that_is_append_only_and_then_full(host: DiskHost) -> None:
    """[P-XFER-11, P-XFER-13, P-XFER-30]"""
    with RestStore(host, "/mnt/rest-server", append_only=True) as store:
        before = access(store, store.location("one"))
        trust = f"--cacert {store.environment['RESTIC_CACERT']}"
        # With a twin, the deletion frees no data, and restic exits with 0.
        host.ctl("snapshot data constant")
        backup, _twin = (back_up(host, f"constant {trust}", before) for _ in range(2))
        host.refuses(f"backup delete {backup} --yes {trust}", DENIED, "append-only", before=before)
        host.shell(f"ls {store.folder}/one/data/*/{hashlib.sha256(b'lvmd-creation-lock-0').hexdigest()}")
    with RestStore(host, "/mnt/rest-server", largest=1):
        host.ctl(f"restore {backup} from-full {trust}", before=before)
    assert host.checksum("from-full") == host.checksum("data")


def test_two_first_backups_make_one_repository(host: DiskHost) -> None:
    """[P-XFER-18, P-XFER-30] Another host has the lock at first, and gives up."""
    with S3Store(host, "/mnt/versitygw") as store:
        before, prefix = access(store, store.location("new")), f"{store.folder}/backups/new"
        host.write(f"{prefix}/lvmd-creation-lock-0", "another host")
        host.shell(f"for n in 1 2; do ({before} lvmctl backup data; echo exit $?) &>/root/first$n & done")
        # Each request reads the object.
        for _ in range(2):
            host.shell(f"touch -a -d @0 {prefix}/lvmd-*")
            host.until(f"test $(stat -c %X {prefix}/lvmd-*) != 0 || test -e {prefix}/config")
        waited = host.shell(f"ls {prefix}; rm {prefix}/lvmd-*")
        for number in (1, 2):
            host.until(f"grep exit /root/first{number}")
        assert len(host.shell(f"ls {prefix}/keys").split()) == 1
        assert re.findall(r"exit \d+", host.shell("cat /root/first?")) == ["exit 0"] * 2
        assert waited == "lvmd-creation-lock-0" and "lvmd" not in host.shell(f"ls {prefix}")
        assert "against other hosts" not in host.shell("journalctl -t lvmd-mover")
        assert len(host.shell(f"ls {prefix}/snapshots").split()) == 2
        host.shell(f"{before} restic --no-cache check --read-data")
        host.refuses("backup list -r s3:http://127.0.0.1/a..b", USAGE, "bucket name", before=before)


def test_a_name_that_only_a_proxy_resolves(host: DiskHost) -> None:
    """[P-XFER-12, P-XFER-31] The S3 server also accepts the requests that a proxy gets."""
    with S3Store(host, "/mnt/versitygw") as store:
        before = access(store, "s3:http://store.backups.svc/backups/proxied")
        assert "The host resolves names" in host.run(f"{before} lvmctl backup list 2>&1")[1]
        host.write("/etc/systemd/system/lvmd.service.d/proxy.conf",
                   f"[Service]\nEnvironment=HTTP_PROXY=http://127.0.0.1:{store.port} NO_PROXY=127.0.0.1\n")
        host.shell("systemctl daemon-reload")
        host.restart()
        back_up(host, "data", before)
        host.shell(f"ls {store.folder}/backups/proxied/snapshots/*")
