"""The commands for disks, under writers, in full pools, and with disks that fail meanwhile."""

import re

import pytest

from tests.node.support.disk_host import DISKS, LVM_RAID, DiskHost, disk_host
from tests.node.support.lvmctl_host import (CONFIG, FAILED, GIB, MIB, MOUNTS, NOT_FOUND, STOP, UNAVAILABLE,
                                            USAGE)


def begin(host: DiskHost, words: str, moving: str) -> None:
    """Starts a command that moves to DISKS[2], and returns while pvmove slowly copies this LV."""
    host.shell("echo 1 >/sys/module/dm_mirror/parameters/raid1_resync_throttle; "
               f"(lvmctl {words} --yes; echo $? >/root/code) &>/root/moved &")
    host.throttle("data2", 8 * MIB)
    host.until(f"dmsetup deps -o devname vg-{moving} | grep pvmove")


def hurry(host: DiskHost) -> None:
    host.shell("echo 100 >/sys/module/dm_mirror/parameters/raid1_resync_throttle")
    host.throttle("data2", 0)


def end(host: DiskHost) -> int:
    hurry(host)
    host.until("test -s /root/code")
    print(host.shell("cat /root/moved"))
    return int(host.shell("cat /root/code; rm /root/code"))


def assert_intact(host: DiskHost, name: str, checksum: str) -> None:
    host.ctl(f"unmount {name}")
    assert host.checksum(name) == checksum


def test_plans_refuse_what_would_fail_later() -> None:
    """[P-DISK-1, P-DISK-2, P-DISK-9]"""
    with disk_host(0) as host:
        both = f"setup --disk {DISKS[0]} --disk {DISKS[1]}"
        assert "if one disk fails" in host.change(f"{both} --pool-size 128Mi")
        host.shell("lvcreate -qy --type raid1 --nosync -L 128M -n twice lvmd")
        small, coarse = (host.shell(f"truncate -s 100M /run/{size}; losetup -fb {size} --show /run/{size}")
                         for size in (512, 4096))
        before = host.shell("vgs -o seqno")
        host.refuses(f"disk remove {DISKS[0]} --yes", FAILED, "legs need separate disks")
        host.refuses(f"disk replace data0 {small} --yes", FAILED, "larger disk")
        host.refuses(f"disk replace /dev/vdb {coarse} --yes", FAILED, "sectors of 4096")
        host.refuses(f"disk replace /dev/vdb {DISKS[0]} --yes", USAGE, "same disk")
        host.refuses("disk replace /dev/vdb /dev/vda --yes", FAILED, "in use")
        host.refuses(f"disk remove {DISKS[2]} --yes", NOT_FOUND, "disk list")
        assert "Erase /dev/vdb" in host.ctl(f"disk replace /dev/vdb {DISKS[2]} --dry-run").out
        assert host.shell("vgs -o seqno") == before

        host.change(f"setup --disk {small}")
        host.shell(f"truncate -s 1124M /run/512; losetup -c {small}")
        assert f"lvmctl disk resize {small}" in host.ctl("disk list").out
        host.change(f"disk resize {small}")
        assert host.json("disk list")[2]["sizeBytes"] > GIB
        assert "Nothing" in host.change(f"disk resize {small}")


@pytest.mark.parametrize(("disks", "options", "moving"), [
    (1, "--pool-size 64Mi", "pool0_tdata"), (2, LVM_RAID, "pool0_tdata_rimage_0")])
def test_a_pool_fills_while_it_moves(disks: int, options: str, moving: str) -> None:
    """[P-DISK-3, P-DISK-4, P-DISK-5]"""
    with disk_host(disks, options) as host:
        host.ctl("create data 200Mi --class thin")
        host.shell("yes tenant | head -c 120M >/run/data; dd if=/run/data of=/dev/vg/data bs=1M "
                   "count=8 conv=fsync")
        begin(host, f"disk replace {DISKS[0]} {DISKS[2]}", moving)
        host.shell("dd if=/run/data of=/dev/vg/data bs=1M oflag=direct conv=fsync")
        # pvmove suspends the volumes briefly whenever it begins or ends.
        host.shell(f"until lvmctl snapshot data copy; do test $? = {UNAVAILABLE} || exit; done")
        assert end(host) == 0
        assert "aborts the move" in host.shell("journalctl -u lvmd")
        host.shell("cmp -n 120M /run/data /dev/vg/data && cmp -n 120M /run/data /dev/vg/copy")
        host.shell(f"cmp -i 20M -n 200M /dev/zero {DISKS[0]}")
        host.await_all_well()
        if disks == 2:
            host.assert_legs_in_sync()
        else:
            # No free extent has a part of the aborted copy.
            host.shell(f"lvcreate -Zn -Wn -l 100%FREE -n rest vg $(realpath {DISKS[2]}):0-99 && "
                       "! grep -q tenant /dev/vg/rest")


def test_a_power_cut_and_a_kill_interrupt_a_removal() -> None:
    """[P-DISK-2, P-DISK-4]"""
    with disk_host(options="--pool-size 64Mi") as host:
        thin = host.fill("thin", 4)
        host.ctl("create data 128Mi")
        host.ctl("mount data --format ext4")
        host.change(f"setup --disk {DISKS[2]}")
        begin(host, f"disk remove {DISKS[0]}", "data")
        host.refuses("resize data 160Mi", UNAVAILABLE, "being moved")
        host.ctl("create beside 8Mi")
        thick = host.shell(f"head -c 8M /dev/urandom | tee {MOUNTS}/data/file | md5sum; sync; "
                           "test -e /dev/mapper/vg-pvmove0")
        host.machine.cut_power()
        host.await_status("lvmctl disk remove", code=0)
        host.until("lvmctl status")
        assert (host.checksum("data"), host.checksum("thin")) == (thick, thin)

        begin(host, f"disk remove {DISKS[0]}", "pool0_tdata")
        host.shell("pkill -9 -x 'lvmd-admin|lvmd-pvmove'")
        assert end(host) != 0
        host.change(f"disk remove {DISKS[0]}")
        assert "Nothing" in host.change(f"disk remove {DISKS[0]}")
        assert host.serials() == ["data2"]
        assert_intact(host, "data", thick)
        assert_intact(host, "thin", thin)
        host.await_all_well()


@pytest.mark.parametrize("dying", [0, 2])
def test_a_disk_dies_during_a_move(dying: int) -> None:
    """[P-DISK-3, P-DISK-6]"""
    with disk_host(2, LVM_RAID) as host:
        checksum = host.fill("data")
        begin(host, f"disk replace {DISKS[0]} {DISKS[2]}", "pool0_tdata_rimage_0")
        host.pull(DISKS[dying])
        assert end(host) != 0
        if dying == 0:
            host.replace_legs(DISKS[0], DISKS[2])
        else:
            assert "LOST" not in host.change(f"disk remove {DISKS[2]}")
            host.change(f"disk reattach {DISKS[0]}")
        host.assert_legs_in_sync()
        assert_intact(host, "data", checksum)


def test_unreadable_sectors_are_not_copied_in_silence() -> None:
    """[P-DISK-3, P-DISK-6]"""
    with disk_host(0) as host:
        host.shell(f"dmsetup create old --table '0 409600 linear {DISKS[0]} 2048'")
        host.change(f"setup --volume-group vg --pool-size 0 --disk /dev/mapper/old --disk {DISKS[1]}")
        host.shell("lvcreate -n plain -l 2 vg /dev/mapper/old:0-1 && "
                   "lvcreate -n twice --type raid1 -m1 -l 2 vg /dev/mapper/old:2-4 /dev/vdc && "
                   "head -c 8M /dev/urandom | tee /run/data >/dev/vg/twice && sync")
        host.await_all_well()
        first, second = (int(host.shell(f"dmsetup table | grep -E 'vg-{name}:' | grep -w "
                                        "$(dmsetup info -c --noheadings -o devno old)").split()[-1]) + 4096
                         for name in ("plain", "twice_rimage_."))
        table = "".join(f"{start} {stop - start} linear {DISKS[0]} {start + 2048}\n{stop} 8 error\n"
                        for start, stop in ((0, first), (first + 8, second)))
        host.shell(f"dmsetup load old <<<'{table}{second + 8} {409600 - second - 8} linear {DISKS[0]} "
                   f"{second + 2056}' && dmsetup resume old")
        command = f"disk replace /dev/mapper/old {DISKS[2]} --yes"
        errors = host.ctl(command, FAILED).errors
        assert "cannot read parts of plain, twice" in errors and "Unreadable sectors" in errors
        host.shell(re.findall("`(lvconvert .*?)`", errors)[0] + " --yes")
        host.until("dmsetup status vg-twice | grep ' AA '")
        host.ctl("remove --force --yes plain")
        host.shell("lvremove -y -S 'lv_name=~^e7a5' vg")
        assert "cannot erase" in host.ctl(command, FAILED).errors
        host.ctl(f"{command} --force")
        host.assert_legs_in_sync()
        for leg in host.shell("ls /dev/mapper/vg-twice_rimage_*").split():
            host.shell(f"cmp /run/data {leg}")


@pytest.mark.parametrize("disks", [1, 2])
def test_a_dead_disk_without_a_mirror_costs_only_its_volumes(disks: int) -> None:
    """[P-DISK-6]"""
    with disk_host(disks) as host:
        lost, raw = host.pod(), host.pod(fs_type="block")
        host.shell(f"lvchange --addtag lvmd.v1:claim=shop/orders vg/{lost.name}")
        if disks == 2:
            host.shell("lvcreate -n kept -l 1 vg /dev/vdc && echo kept >/dev/vg/kept && sync")
        host.pull(DISKS[0])
        host.await_status("lvmctl disk replace")
        assert lost.stats().response["volume_condition"]["abnormal"]
        command = f"disk replace {DISKS[0]} {DISKS[2]}"
        assert "in use" in host.ctl(f"{command} --yes", FAILED).errors
        assert lost.unpublish().ok and lost.unstage().ok
        assert raw.name in host.ctl(f"{command} --yes", FAILED).errors.splitlines()[-1]
        assert raw.unpublish().ok and raw.unstage().ok
        assert "claim shop/orders" in host.ctl(command, USAGE).out
        host.change(command)
        host.await_all_well()
        assert lost.stage().code == "NOT_FOUND"
        assert host.volumes() == ({"kept"} if disks == 2 else set())
        assert disks == 1 or host.shell("head -1 /dev/vg/kept") == "kept"
        host.fill("new")
        assert "Nothing" in host.change(command)
        if disks == 2:
            host.attach(DISKS[0])
            assert "its old data" in host.ctl(f"setup --yes --disk {DISKS[0]}", FAILED).errors
            host.shell(f"wipefs --all {DISKS[0]}")
            host.change(f"setup --disk {DISKS[0]}")


def test_a_leg_that_returns_waits_for_a_person() -> None:
    """It may have writes of its own. [P-COND-2, P-DISK-6]"""
    with disk_host(2, LVM_RAID) as host:
        claims = [host.pod(), host.pod("32Mi")]
        host.await_all_well()
        host.pull(DISKS[1])
        for claim in claims:
            host.assert_works(claim)
        assert "--force" not in host.await_status("is missing")
        host.attach(DISKS[1])
        command = host.advice("lvchange --rebuild /dev")
        for name in (claims[1].name, "pool0_tdata", "pool0_tmeta"):
            host.shell(f"{command.replace('/LV', f'/{name}')} --yes")
        host.assert_legs_in_sync()

        host.shell(f"sync; dd if=/dev/zero of={DISKS[0]} bs=1M count=1 conv=fsync")
        host.machine.cut_power()
        host.until("lvmctl list | grep -c degraded | grep -x 2")
        for claim in claims:
            assert claim.stage().ok and claim.publish().ok
            host.assert_works(claim)
        host.replace_legs(DISKS[0], DISKS[2])
        host.assert_legs_in_sync()
        for claim in claims:
            host.assert_works(claim)


def test_the_guide_converts_lvm_s_mirrors_to_md() -> None:
    """[P-DISK-1]"""
    with disk_host(0) as host:
        host.shrink_disks()
        host.create_lvm_raid()
        claims = [host.pod(), host.pod("32Mi")]
        host.await_all_well()
        host.refuses(f"setup --mirror --disk {DISKS[2]} --yes", FAILED, "Convert LVM's mirrors to md")
        for name in ("convert-classes", "convert-legs", "convert-mirror"):
            host.follow(name, GROUP="vg", SECOND_DISK=DISKS[1])
        host.assert_mirrored()
        assert host.serials() == ["data0", "data1"]
        for claim in (*claims, host.pod("32Mi")):
            host.assert_works(claim)


def start_without(host: DiskHost, disk: str, meanwhile: str = "true") -> None:
    """Like a boot at which the disk is absent."""
    host.await_all_well()
    host.ctl("unmount data")
    host.shell(f"{STOP}; vgchange -an vg && rm /run/lvmd/*.activated && {meanwhile}")
    host.pull(disk)
    host.shell("systemctl start lvmd")


def test_a_pool_is_damaged_while_a_leg_is_missing() -> None:
    """[P-DISK-6, P-DISK-7]"""
    with disk_host(2, LVM_RAID) as host:
        checksum = host.fill("data")
        host.shell("dmsetup table | grep tmeta_rimage | cut -d' ' -f5,6 >/run/legs")
        start_without(host, DISKS[0], "while read disk at; do dd if=/dev/urandom count=8 conv=fsync "
                      "of=/dev/block/$disk seek=$at; done </run/legs")
        host.await_status("metadata is damaged")
        host.change("repair pool0 --allow-old-commit", FAILED)
        host.change("repair data --accept")
        host.ctl("remove --force --yes vg/pool0_meta0")
        host.replace_legs(DISKS[0], DISKS[2])
        host.shell(host.advice("lvconvert --type raid1") + " --yes")
        host.assert_legs_in_sync()
        assert host.checksum("data") == checksum


@pytest.mark.parametrize("options", ["--mirror --pool-size 64Mi", LVM_RAID], ids=["md", "lvm"])
def test_a_mirrored_pool_is_repaired_in_a_full_group(options: str) -> None:
    """[P-DISK-7]"""
    with disk_host(2, options) as host:
        checksum = host.fill("data")
        host.await_all_well()
        host.ctl("unmount data")
        host.shell("lvcreate -qy -an -Zn -n rest -l 100%FREE vg && dmsetup table | "
                   "grep -E 'pool0_tmeta(_rimage_.)?: .* linear' | cut -d' ' -f5,6 >/run/legs")
        # The index of the metadata's space map.
        host.shell(f"{STOP}; vgchange -an vg && rm /run/lvmd/*.activated && while read disk at; do "
                   "block=$(od -An -tu8 -N8 -j $((at * 512 + 208)) /dev/block/$disk); dd if=/dev/urandom count=8 "
                   "conv=fsync of=/dev/block/$disk seek=$((at + 8 * block)); done </run/legs; systemctl start lvmd")
        host.change(host.advice("lvmctl repair"))
        assert host.checksum("data") == checksum


def test_a_pool_that_has_filled_a_new_disk_is_repaired() -> None:
    """The replacement of the disk keeps LVM's spare metadata LV. [P-DISK-7, P-GROW-2]"""
    with disk_host(options="--pool-size 64Mi") as host:
        checksum = host.fill("data")
        host.ctl("unmount data")
        host.change(f"disk replace {DISKS[0]} {DISKS[2]}")
        host.ctl("create raw 64Mi --class thin")
        host.shell("lvcreate -qy -an -Zn -n rest -l 100%FREE vg && "
                   "dd if=/dev/urandom of=/dev/vg/raw bs=1M count=54 iflag=fullblock conv=fsync")
        host.until("lvmd health 2>&1 | grep 'cannot grow'")
        *_, disk, start = host.shell("dmsetup table vg-pool0_tmeta").split()
        host.shell(f"{STOP}; vgchange -an vg && rm /run/lvmd/*.activated && dd if=/dev/urandom "
                   f"count=8 of=/dev/block/{disk} seek={start} conv=fsync && systemctl start lvmd")
        host.change(host.advice("lvmctl repair") + " --allow-old-commit", FAILED)
        host.change("repair data --accept")
        assert host.checksum("data") == checksum


def test_a_thick_snapshot_does_not_take_its_mirrored_origin_with_it() -> None:
    """[P-DISK-6]"""
    with disk_host(2, LVM_RAID) as host:
        for name in ("data", "open"):
            host.ctl(f"create {name} 8Mi")
            host.shell(f"echo {name} >/dev/vg/{name}; lvcreate -s -l 1 -n {name}-copy vg/{name} /dev/vdb")
        host.shell("lvchange -y -an vg/data; sleep 900 </dev/vg/open &>/dev/null &")
        host.pull(DISKS[0])
        host.shell("rm /run/lvmd/*.activated; systemctl restart lvmd")
        host.change(host.advice("lvmctl remove"))
        host.until("head -1 /dev/vg/data | grep data")
        host.ctl("remove --force --yes open-copy")
        host.replace_legs(DISKS[0], DISKS[2])
        host.await_all_well()
        assert host.shell("head -qn 1 /dev/vg/data /dev/vg/open").split() == ["data", "open"]


def test_a_scrub_finds_and_repairs_a_difference() -> None:
    """[P-DISK-8]"""
    with disk_host(2, LVM_RAID) as host:
        host.ctl("create data 16Mi")
        host.await_all_well()
        assert "lvmd-scrub.timer" in host.shell("systemctl list-timers")
        host.shell("dd if=/dev/urandom of=/dev/mapper/vg-data_rimage_1 seek=9 bs=1M count=1 conv=fsync")
        assert host.run("systemctl start lvmd-scrub")[0] != 0
        host.ctl("resize data 32Mi")
        host.shell(f"echo 'metrics-address: 127.0.0.1:8080' >>{CONFIG}")
        host.restart()
        metrics = host.shell("curl -s http://127.0.0.1:8080/metrics")
        assert 'reason="CopiesDiffer"} 1' in metrics and "last_scrub_timestamp_seconds{" in metrics
        host.change(host.advice("lvmctl scrub"))
        host.await_all_well()
        host.shell("cmp /dev/mapper/vg-data_rimage_[01]")
