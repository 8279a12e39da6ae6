"""Faults around a volume: each view reports the cause, and the remedy that it names works."""

from collections.abc import Iterator

import pytest

from tests.node.support.claim import Claim
from tests.node.support.csi_node import KUBELET, ok
from tests.node.support.disk_host import DISKS, DiskHost, disk_host
from tests.node.support.lvmctl_host import CONFIG, FAILED, MIB, MOUNTS, STOP


@pytest.fixture(scope="module")
def node() -> Iterator[DiskHost]:
    """For the cases that leave the disk and the pool alone."""
    with disk_host(options="--pool-size 2Gi") as shared:
        yield shared


def condition(claim: Claim) -> str:
    """The message of an abnormal condition, or ""."""
    found = ok(claim.stats()).response["volume_condition"]
    return found["message"] * found["abnormal"]


def stop(claim: Claim) -> None:
    ok(claim.unpublish())
    ok(claim.unstage())


def start(claim: Claim) -> None:
    ok(claim.stage())
    ok(claim.publish())


def test_the_only_disk_returns_under_another_name() -> None:
    """[P-COND-1, P-COND-2]"""
    with disk_host() as host:
        thick, thin, idle = host.pod("32Mi"), host.pod(), host.pod()
        encrypted = host.pod(encrypted=True)
        stop(idle)
        name = host.shell(f"realpath {DISKS[0]}")
        host.pull(DISKS[0])
        assert host.run(f"dd if=/dev/zero of={thin.target}/new count=1 conv=fsync")[0] != 0
        host.await_status("not healthy")
        host.attach(DISKS[0])
        assert host.shell(f"realpath {DISKS[0]}") != name
        host.await_health()
        assert "restart its pods" in host.ctl("status", FAILED).out
        assert thin.name in host.ctl("doctor", FAILED).out

        start(idle)
        host.assert_works(idle)
        assert thin.resize(64 * MIB).code == "UNAVAILABLE"
        host.restart()
        for claim in (thick, thin, encrypted):
            assert "has left the host" in condition(claim)
            assert host.run(f"dd if={claim.data} iflag=direct bs=4k")[0] != 0
            ok(claim.unpublish())
            if claim is thin:
                ok(claim.unstage())
                ok(claim.stage())
            ok(claim.publish())
            host.assert_works(claim)
        host.await_all_well()
        assert [condition(claim) for claim in (thick, thin, encrypted)] == [""] * 3


@pytest.mark.parametrize("source", ["urandom", "zero"])
def test_a_pool_lacks_its_superblock_at_boot(source: str) -> None:
    """LVM does not check a superblock of zeroes, and the kernel replaces it. [P-COND-3, P-DISK-7]"""
    with disk_host(2, "--pool-size 64Mi") as host:
        claim = host.pod()
        # The metadata has many commits, of which the largest has a volume that is gone.
        host.ctl("create empty 8Mi --class thin")
        host.ctl("create gone 32Mi --class thin")
        host.shell("dd if=/dev/zero of=/dev/vg/gone bs=1M count=20 conv=fsync")
        host.ctl("remove --yes gone")
        host.ctl("release --yes gone")
        host.ctl(f"snapshot {claim.name} copy")
        host.shell(f"for n in $(seq 30); do yes $n | head -c 64K | dd of={claim.target}/$n conv=fsync; done")
        stop(claim)
        content = f"cd /dev/vg && md5sum {claim.name} copy empty"
        before = host.shell(content)
        table = host.shell("dmsetup table vg-pool0_tmeta").split()
        host.shell(f"{STOP}; vgchange -an vg && dd if=/dev/{source} count=8 "
                   f"of=/dev/block/{table[3]} seek={table[4]} conv=fsync && sync")
        host.machine.reboot()
        host.await_status("lvmctl repair")
        refused = host.call("CreateLV", name="more", device_class="thin", size_bytes=8 * MIB)
        assert refused.code == "UNAVAILABLE" and "lvmctl repair vg/pool0" in refused.message
        command = host.advice("lvmctl repair")
        assert host.json("status", FAILED)["deviceClasses"][1]["availableBytes"] == 0
        assert command in claim.stage().message and command in condition(claim)
        host.ctl("create beside 8Mi")

        assert "--allow-old-commit" in host.ctl(f"{command.removeprefix('lvmctl ')} --yes", FAILED).errors
        host.change(f"{command} --allow-old-commit", FAILED)
        host.await_health()
        assert host.shell(content) == before
        assert "--accept" in claim.stage().message
        for name in (claim.name, "copy", "empty"):
            host.change(f"repair {name} --accept")
        start(claim)
        host.assert_works(claim)
        host.ctl("create more 8Mi --class thin")
        host.ctl("remove --force --yes vg/pool0_meta0")
        host.await_all_well()


def test_a_volume_on_an_absent_disk_names_the_disk() -> None:
    """[P-COND-1, P-DISK-9]"""
    with disk_host(2, "--pool-size 0") as host:
        claim = host.pod("32Mi")
        stop(claim)
        host.shell("vgchange -an vg")
        host.pull(DISKS[0])
        host.await_status("not healthy")
        refused = claim.stage()
        assert "is missing" in refused.message and "lvchange" not in refused.message
        assert claim.problems(published=False) == ["PhysicalVolumeMissing"]

        # Any commit marks the PV as missing.
        host.shell(f"lvchange --addtag any vg/{claim.name}")
        host.attach(DISKS[0])
        command = host.advice("lvmctl disk reattach")
        host.refuses(f"disk remove {DISKS[0]} --yes", FAILED, command)
        host.change(command)
        host.shell("vgchange -ay vg")
        host.await_all_well()
        start(claim)
        host.assert_works(claim)


@pytest.mark.parametrize("fs_type", ["xfs", "ext4"])
def test_the_next_pod_does_not_get_a_file_system_that_has_shut_down(node: DiskHost,
                                                                    fs_type: str) -> None:
    """[P-COND-4]"""
    claim = node.pod("320Mi --class thin", fs_type)
    node.shell(f"xfs_io -x -c shutdown {claim.target}")
    assert "has stopped" in node.ctl("status", FAILED).out
    assert "has stopped" in condition(claim) and claim.name in node.shell("lvmd health")
    assert claim.stage().code == "UNAVAILABLE"
    ok(claim.unpublish())
    ok(claim.publish())
    node.assert_works(claim)
    assert condition(claim) == ""
    node.ctl("status")


@pytest.mark.parametrize(("fs_type", "device_class", "encrypted", "damage"), [
    ("xfs", "thin", False, "seek=1 count=3"),
    ("ext4", "thick", True, "seek=2 count=2"),
    ("btrfs", "thin", False, "seek=128 count=8"),
])
def test_a_damaged_file_system_is_repaired(node: DiskHost, fs_type: str, device_class: str,
                                           encrypted: bool, damage: str) -> None:
    """[P-COND-4, P-DISK-7]"""
    claim = node.pod(f"320Mi --class {device_class}", fs_type, encrypted)
    ok(claim.unpublish())
    node.shell(f"umount {claim.staging} && "
               f"dd if=/dev/zero of=/dev/mapper/{claim.device} {damage} conv=fsync")
    ok(claim.unstage())
    refused = claim.stage()
    assert f"lvmctl repair vg/{claim.name}" in refused.message
    damaged, before = node.shell(f"head -c 20M /dev/vg/{claim.name} | md5sum"), node.volumes()
    command = node.advice("lvmctl repair") + " --key-file /root/key" * encrypted
    node.change(command)
    [snapshot] = node.volumes() - before
    # lvmd would soon remove a snapshot that has the tag of a backup.
    tags = node.shell(f"lvs --noheadings -o lv_tags vg/{snapshot}").replace(",", " ").split()
    assert "lvmctl-repair" in tags
    assert not [tag for tag in tags if tag.startswith(("lvmd.v1:backup=", "lvmctl-backup="))]
    assert node.shell(f"head -c 20M /dev/vg/{snapshot} | md5sum") == damaged
    node.ctl("status")
    start(claim)
    node.assert_works(claim)
    node.refuses(f"repair {claim.name} --yes", FAILED, "in use", claim.target)
    node.ctl(f"remove --force --yes {snapshot}")


def test_a_repair_takes_its_snapshot_in_a_pool_without_capacity() -> None:
    """[P-COND-1, P-DISK-7]"""
    with disk_host(options="--pool-size 64Mi") as host:
        claim = host.pod(encrypted=True)
        stop(claim)
        rest = host.json("status")["deviceClasses"][1]["availableBytes"]
        host.ctl(f"create rest {rest // MIB}Mi --class thin")
        host.change(f"repair {claim.name} --key-file /root/key")
        [snapshot] = host.volumes() - {claim.name, "rest"}
        host.ctl(f"mount {snapshot} --force --key-file /root/key")
        assert claim.name in host.shell(f"grep -r . {MOUNTS}/{snapshot}")

        host.ctl("create thick 16Mi")
        host.shell("lvcreate -s -l 1 -n small vg/thick; dd if=/dev/zero of=/dev/vg/thick bs=1M count=8 conv=fsync")
        host.change(host.advice("lvmctl remove"))
        host.await_all_well()


def test_a_lost_header_is_a_condition(node: DiskHost) -> None:
    """[P-COND-4, P-DISK-7]"""
    claim = node.pod(encrypted=True)
    stop(claim)
    before = node.volumes()
    node.ctl(f"repair {claim.name} --yes --key-file {CONFIG}", FAILED)
    assert node.volumes() == before
    node.shell(f"head -c 64K /dev/vg/{claim.name} >/run/header; head -c 64K /dev/zero >/dev/vg/{claim.name}")
    assert not claim.stage().ok
    assert "luksHeaderRestore" in node.ctl("status", FAILED).out
    node.shell(f"cat /run/header >/dev/vg/{claim.name}")
    start(claim)
    node.ctl("status")


def test_a_private_copy_of_the_mounts_does_not_keep_a_volume(node: DiskHost) -> None:
    """[P-COND-4]"""
    unused, used = node.pod(encrypted=True), node.pod(encrypted=True)
    pid = node.shell("setsid unshare --mount --propagation private sh -c "
                     f"'exec sleep 900 <{used.data}' &>/dev/null & echo $!")
    node.until(f"grep sleep /proc/{pid}/comm")
    stop(unused)
    node.ctl(f"remove --force --yes {unused.name}")
    ok(used.unpublish())
    assert f"sleep (pid {pid})" in used.unstage().message
    node.refuses(f"remove --force --yes {used.name}", FAILED, f"sleep (pid {pid})")
    node.shell(f"kill {pid}")
    ok(used.unstage())


def test_a_disk_that_has_shrunk_is_not_healthy() -> None:
    """[P-COND-1]"""
    with disk_host(0) as host:
        disk = host.shell("truncate -s 200M /root/disk && losetup --find --show /root/disk")
        host.change(f"setup --disk {disk} --pool-size 0")
        host.ctl("create data 160Mi")
        host.shell(f"truncate -s 100M /root/disk && losetup --set-capacity {disk}")
        host.await_status("smaller than its PV")
        assert host.json("describe data")["condition"]["reason"] == "DiskShrunk"
        host.shell(f"truncate -s 200M /root/disk && losetup --set-capacity {disk}")
        host.await_all_well()


def test_a_link_names_a_disk_among_the_options_of_lvcreate() -> None:
    """[P-DISK-10]"""
    with disk_host(2, "--pool-size 0") as host:
        links = [DISKS[1], host.shell(f"find -L /dev/disk/by-path -samefile {DISKS[1]}").split()[0],
                 f"{DISKS[1]}:100-199"]
        host.write(CONFIG, host.shell(f"cat {CONFIG}") + "\nlvcreate-option-classes:\n" + "".join(
            f'  - {{name: c{number}, options: ["{link}"]}}\n' for number, link in enumerate(links)))
        host.restart()
        for number in range(len(links)):
            host.must("CreateLV", name=f"v{number}", size_bytes=8 * MIB,
                      lvcreate_option_class=f"c{number}")
        assert [len(disk["volumes"]) for disk in host.json("disk list")] == [0, 3]


def test_the_sockets_return_to_an_emptied_directory() -> None:
    """[P-COND-5]"""
    with disk_host(options="--pool-size 0") as host:
        sockets = f"test $(find {KUBELET} -type s | wc -l) = 2"
        for restart in ("systemctl restart lvmd", "true"):
            host.shell(f"rm -rf {KUBELET}/*; {restart}")
            host.until(sockets)
            stop(host.pod("32Mi"))


@pytest.mark.parametrize("names", ["vd[bc]", "vdc"])
def test_the_devices_file_hides_disks_whose_ids_have_changed(names: str) -> None:
    """[P-COND-6]"""
    with disk_host(0) as host:
        host.shell("echo 'devices { use_devicesfile = 1 }' >/etc/lvm/lvmlocal.conf")
        host.change(f"setup --pool-size 0 --disk {DISKS[0]} --disk {DISKS[1]}")
        host.ctl("create data 12Gi")
        host.shell(f"{STOP}; vgchange -an; sed -i -E '/DEVNAME=.dev.{names} /s/.* DEVNAME=.dev.(...)/"
                   r"IDTYPE=sys_wwid IDNAME=naa.\1 DEVNAME=\/dev\/\1/' /etc/lvm/devices/system.devices; "
                   "rm /run/lvmd/*.activated; systemctl start lvmd")
        for words in (f"setup --yes --disk {DISKS[1]}", f"disk replace {DISKS[1]} {DISKS[2]} --yes"):
            assert "wipefs" not in host.refuses(words, FAILED, "vgimportdevices").errors
        assert "vgimportdevices" in host.ctl("doctor", FAILED).out
        print(host.shell(host.advice("lvm vgimportdevices")))
        host.await_all_well()
        assert host.json("describe data")["state"] == "writable"
