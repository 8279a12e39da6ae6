"""md's mirrors below the PV, with disks that die, have bad sectors, or return with old data."""

import uuid
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.node.support.disk_host import DISKS, MIRROR_DISK_BYTES, DiskHost, disk_host
from tests.node.support.lvmctl_host import FAILED, MIB, MOUNTS, NOT_FOUND, STOP, UNAVAILABLE, USAGE

_MIRROR = "--mirror --pool-size 32Mi"
_ARRAY = "$(pvs --noheadings -o pv_name)"
# Where the extents begin on a member: after md's 16 MiB and LVM's 17 MiB.
_FIRST_EXTENT_SECTOR = 33 * 2048


def write(host: DiskHost, text: str) -> None:
    host.until("lvmctl mount data")
    host.shell(f"echo {text} | dd of={MOUNTS}/data/text conv=fsync")


def read(host: DiskHost) -> str:
    host.until("lvmctl mount data")
    return host.shell(f"cat {MOUNTS}/data/text")


def stop_array(host: DiskHost) -> None:
    """Leaves the host as it is before a boot finds the disks."""
    host.shell(f"lvmctl unmount data; {STOP}; array={_ARRAY}; vgchange -an vg && udevadm settle "
               "&& mdadm --stop $array && rm -rf /run/lvmd/*.activated /run/lvm/*_online")


def hide(host: DiskHost, disk: str) -> None:
    """Without its superblock, the disk is as good as absent, also at a boot."""
    host.shell(f"dd if={disk} of=/root/superblock count=16 iflag=direct && sync && "
               f"dd if=/dev/zero of={disk} count=16 oflag=direct conv=fsync")


def reveal(host: DiskHost, disk: str) -> None:
    host.shell(f"dd if=/root/superblock of={disk} oflag=direct conv=fsync && udevadm settle")


def test_the_guide_replaces_both_disks() -> None:
    """Meanwhile, everything works with one. [P-COND-7, P-DISK-1, P-DISK-8, P-DISK-9, P-DISK-12]"""
    with disk_host(0) as host:
        host.shrink_disks()
        host.follow("disks-mirror", DISK=DISKS[0], SECOND_DISK=DISKS[1])
        checksum = host.fill("data")
        host.await_all_well()
        host.pull(DISKS[0])
        host.await_status("data0) is missing")
        assert "data0" in host.follow("disks-status")
        pool = "lvs --noheadings -o size lvmd/pool0"
        before = host.shell(pool)
        host.ctl("create raw 128Mi --class thin")
        host.shell("dd if=/dev/zero of=/dev/lvmd/raw bs=1M count=110 oflag=direct")
        host.until(f"test $({pool}) != {before}")
        for words in ("create thick 8Mi", "resize thick 16Mi", "snapshot data copy", "remove --yes raw"):
            host.ctl(words)
        host.follow("disks-replace", OLD_DISK="data0", NEW_DISK=DISKS[2])
        host.follow("disks-replace", OLD_DISK=DISKS[1], NEW_DISK=DISKS[3])
        host.shell(f"cmp -n {MIRROR_DISK_BYTES} /dev/zero {DISKS[1]}")
        assert "Nothing" in host.change(f"disk replace {DISKS[1]} {DISKS[3]}")
        assert "All copies are equal" in host.follow("disks-scrub")
        assert host.serials() == ["data2", "data3"]

        host.shell(f"dd if=/dev/urandom of={DISKS[3]} bs=1M seek=319 count=1 iflag=fullblock oflag=direct")
        assert "notice:" in host.ctl("scrub --yes").errors
        host.await_status("normal after discards", code=0)
        host.change("scrub --repair")
        host.attach(DISKS[0])
        host.shrink_disks(MIRROR_DISK_BYTES + 128 * MIB)
        host.change(f"disk resize {DISKS[2]}")
        assert host.json("disk list")[0]["sizeBytes"] > MIRROR_DISK_BYTES
        host.assert_mirrored()
        host.ctl("unmount data")
        assert host.checksum("data") == checksum


def test_a_host_boots_with_both_disks_with_one_and_with_a_stale_one() -> None:
    """[P-COND-8, P-DISK-1, P-DISK-13]"""
    with disk_host(2, _MIRROR) as host:
        host.fill("data")
        write(host, "both")
        host.await_all_well()
        host.machine.reboot()
        assert read(host) == "both"
        host.assert_mirrored()

        host.pull(DISKS[1])
        write(host, "first")
        host.await_status("data1) is missing")
        stop_array(host)
        hide(host, DISKS[0])
        host.machine.reboot()
        assert "serial number data0" in host.await_status("lvmctl disk choose")
        host.ctl("mount data", UNAVAILABLE)
        reveal(host, DISKS[0])
        host.refuses(f"disk reattach {DISKS[0]} --yes", UNAVAILABLE, "disk choose")
        host.follow("disks-choose", DISK=DISKS[0])
        assert read(host) == "first"

        hide(host, DISKS[1])
        host.machine.reboot()
        assert read(host) == "first"
        reveal(host, DISKS[1])
        assert "LOST" in host.change(host.advice("lvmctl disk reattach"))
        host.assert_mirrored()
        assert "All copies are equal" in host.ctl("scrub --yes").errors


@pytest.mark.parametrize("first", [0, 1])
def test_the_disks_of_a_split_mirror_appear_in_either_order(first: int) -> None:
    """Disk 1 has the writes that lvmd knows of. [P-COND-8, P-DISK-13]"""
    with disk_host(2, _MIRROR) as host:
        def start_with(*numbers: int) -> None:
            for number in numbers:
                host.attach(DISKS[number])
            host.until("udevadm settle; mdadm --incremental --run --scan; vgs vg && systemctl start lvmd")

        def stop(*numbers: int) -> None:
            stop_array(host)
            for number in numbers:
                host.pull(DISKS[number])

        host.fill("data")
        host.await_all_well()
        host.pull(DISKS[1])
        write(host, "zero")
        host.await_status("is missing")
        stop(0)
        start_with(1)
        host.await_status("lvmctl disk choose")
        host.change(f"disk choose {DISKS[1]}")
        write(host, "one")
        stop(1)

        start_with(first, 1 - first)
        host.until("lvmctl status | grep -E 'disk choose|is degraded'")
        if "disk choose" in host.ctl("status", FAILED).out:
            host.change(f"disk choose {DISKS[1]}")
        assert read(host) == "one"
        # The other side has kept its data.
        host.refuses(f"disk choose {DISKS[0]} --yes", FAILED, "in use")
        host.ctl("unmount data")
        host.change(f"disk choose {DISKS[0]}")
        assert read(host) == "zero"


def test_a_stale_disk_beside_another_pv_exposes_no_data() -> None:
    """It has the data of two removed volumes, and a new one has the extents of the first. Before
    that, a stopped array is not given up, although udev has missed the superblock of its member.
    [P-DISK-6, P-DISK-13]"""
    with disk_host(4, "--mirror --pool-size 0") as host:
        second = host.shell(f"echo /dev/$(ls /sys/block/$(basename $(realpath {DISKS[2]}))/holders)")
        host.shell(f"lvcreate -qy -an -Zn -n first -l 100%PVS vg $(pvs --noheadings -o pv_name | grep -v {second})")
        for name in ("a", "b"):
            host.ctl(f"create {name} 8Mi")
            host.shell(f"yes secret | dd of=/dev/vg/{name} bs=1M count=8 iflag=fullblock oflag=direct")
        host.until("lvmctl status && ! grep resync /proc/mdstat")
        host.pull(DISKS[3])
        for name in ("a", "b"):
            host.ctl(f"remove --yes {name}")
        host.ctl("release --all --yes")
        host.until("test $(lvs --noheadings vg | wc -l) = 1")
        host.ctl("create new 8Mi")
        host.await_status("data3) is missing")
        host.shell(f"{STOP}; vgchange -an vg && udevadm settle && mdadm --stop {second}")
        host.shell(f"udevadm settle; sed -i /^E:ID_FS_/d /run/udev/data/b$(stat -Lc %Hr:%Lr {DISKS[2]})")
        host.refuses(f"disk replace {second} {DISKS[4]} --yes", FAILED, "may still be on")
        assert "wipefs" not in host.refuses(f"setup --mirror --disk {DISKS[2]} --disk {DISKS[4]} --yes", FAILED).errors
        host.pull(DISKS[2])
        host.attach(DISKS[3])
        host.until("udevadm settle; mdadm --incremental --run --scan; lvchange -ay vg/new")
        host.shell("systemctl start lvmd")
        host.await_status("lvmctl disk choose")
        host.refuses(f"disk choose {DISKS[3]} --yes", FAILED, "for good", "--force")
        assert "DATA OF OTHER VOLUMES" in host.change(f"disk choose {DISKS[3]} --force")
        host.until("lvmctl mount new --format ext4 2>&1 | grep 'data of other volumes'")
        host.until("lvmctl create later 8Mi")
        host.shell("! grep secret /dev/vg/later")


@contextmanager
def stopped_array(pv: str) -> Iterator[DiskHost]:
    """The group has a second PV. `pv` is /dev/md0, or /dev/mapper/crypt above it. The members of
    the array are /dev/mapper/one and /dev/mapper/two."""
    with disk_host(0) as host:
        members = " ".join(host.map_disk(name, disk) for name, disk in zip(("one", "two"), DISKS))
        host.shell(f"mdadm --create /dev/md0 --run --level=1 --raid-devices=2 --assume-clean {members}")
        if pv != "/dev/md0":
            host.shell("dmsetup create crypt --table '0 260096 linear /dev/md0 2048'")
        host.shell(f"vgcreate -q vg {pv} {DISKS[2]}")
        host.change("setup --volume-group vg --pool-size 0")
        host.until(f"grep -rx {pv} /var/lib/lvmd/disks/vg")
        host.shell(f"{STOP}; udevadm settle; dmsetup remove --retry crypt; mdadm --stop /dev/md0")
        yield host


def test_a_stopped_array_below_another_device_is_not_given_up() -> None:
    """[P-DISK-6]"""
    with stopped_array("/dev/mapper/crypt") as host:
        host.refuses("disk remove /dev/mapper/crypt --yes", FAILED, "may still be on")
        for member in ("one", "two"):
            host.refuses(f"disk replace /dev/mapper/crypt /dev/mapper/{member} --force --yes", FAILED, "does not run")


def test_a_stopped_array_whose_members_hang_is_not_given_up() -> None:
    """[P-DISK-6]"""
    with stopped_array("/dev/md0") as host:
        host.shell("dmsetup suspend one && dmsetup suspend two")
        assert "may still be on" in host.ctl("disk remove /dev/md0 --yes", FAILED).errors


def test_a_replacement_interrupts_a_scrub_and_outlives_both_old_disks() -> None:
    """[P-COND-8, P-DISK-12]"""
    with disk_host(2, _MIRROR) as host:
        checksum = host.fill("data")
        host.until("! grep resync /proc/mdstat")
        host.shell("sysctl dev.raid.speed_limit_max=1000; lvmctl scrub --yes &>/root/scrub &")
        host.until("grep -E 'check = +[1-9]' /proc/mdstat")
        host.shell(f"(lvmctl disk replace {DISKS[0]} {DISKS[2]} --yes; echo ended) &>/root/replaced &")
        host.until("grep recovery /proc/mdstat")
        host.pull(DISKS[1])
        host.shell("sysctl dev.raid.speed_limit_max=200000")
        host.until("grep ended /root/replaced && grep -E 'interrupted|degraded' /root/scrub")
        assert "disk choose" not in host.await_status("is degraded")
        host.ctl("unmount data")
        assert host.checksum("data") == checksum


def test_a_slow_udev_learns_of_each_new_member() -> None:
    """udev does not notice a write to a disk while it handles an event of that disk. [P-DISK-1,
    P-DISK-12]"""
    with disk_host(0, _MIRROR) as host:
        host.write("/etc/udev/rules.d/99-slow.rules", 'KERNEL=="vd[b-d]", ACTION=="change", RUN+="/bin/sleep 5"\n')
        host.shell("udevadm control --reload")
        host.change(f"setup --volume-group vg {_MIRROR} --disk {DISKS[0]} --disk {DISKS[1]}")
        host.change(f"disk replace data0 {DISKS[2]}")
        host.shell(f"udevadm settle; cmp -n {MIRROR_DISK_BYTES} /dev/zero {DISKS[0]}")
        for disk in DISKS[1:3]:
            assert "ID_FS_TYPE=linux_raid_member" in host.shell(f"udevadm info {disk}")


def test_a_disk_returns_while_md_lists_its_former_name() -> None:
    """udev does not always remove a member whose disk has left. [P-DISK-13]"""
    with disk_host(2, _MIRROR) as host:
        host.fill("data")
        host.shell("ln -s /dev/null /etc/udev/rules.d/64-md-raid-assembly.rules && udevadm control --reload")
        host.pull(DISKS[1])
        write(host, "first")
        assert "data1) is missing" in host.await_status("is degraded")
        host.attach(DISKS[1])
        host.shell("udevadm settle; grep '(F)' /proc/mdstat")
        host.change(host.advice("lvmctl disk reattach"))
        host.assert_mirrored()
        assert read(host) == "first"


def test_a_disk_returns_and_another_fails_in_silence() -> None:
    """Nothing but lvmd's probe reads the second one. [P-COND-7, P-DISK-13]"""
    with mapped_mirror() as (host, (one, two)):
        host.shell(f"mdadm --manage {_ARRAY} --fail {one} && dd if=/dev/urandom of=/run/data bs=1M count=8 "
                   "iflag=fullblock && dd if=/run/data of=/dev/vg/raw bs=1M oflag=direct")
        assert "what it has missed" in host.change(host.advice("lvmctl disk reattach"))
        host.assert_mirrored()
        host.shell("dmsetup wipe_table --noflush --nolockfs two")
        command = host.advice("lvmctl disk replace")
        assert two in command
        assert "not erased" in host.change(command.replace("NEW_DISK", DISKS[2]))
        host.assert_mirrored()
        assert_raw_is_intact(host)


@contextmanager
def mapped_mirror() -> Iterator[tuple[DiskHost, list[str]]]:
    """The members are the mappings `one` and `two`. The volume `raw` has the first extents, and a
    copy of /run/data."""
    with disk_host(0) as host:
        host.shrink_disks()
        members = [host.map_disk("one", DISKS[0]), host.map_disk("two", DISKS[1])]
        host.change(f"setup --volume-group vg --mirror --pool-size 0 --disk {members[0]} --disk {members[1]}")
        host.ctl("create raw 8Mi")
        host.shell("head -c 8M /dev/urandom | tee /run/data >/dev/vg/raw && sync")
        host.await_all_well()
        yield host, members


def assert_raw_is_intact(host: DiskHost) -> None:
    host.shell("dd if=/dev/vg/raw bs=1M iflag=direct | cmp - /run/data")


def test_a_bad_sector_on_each_disk_costs_nothing() -> None:
    """[P-DISK-12]"""
    with mapped_mirror() as (host, (one, two)):
        host.map_disk("one", DISKS[0], _FIRST_EXTENT_SECTOR + 2048)
        host.map_disk("two", DISKS[1], _FIRST_EXTENT_SECTOR + 8192)
        assert "cannot erase" in host.ctl(f"disk replace {one} {DISKS[2]} --yes", FAILED).errors
        host.change(f"disk replace {one} {DISKS[2]} --force")
        host.change(f"disk replace {two} {DISKS[3]} --force")
        host.until("lvmctl status")
        assert_raw_is_intact(host)


def test_a_rebuild_from_a_disk_with_a_bad_sector_ends_and_lists_it() -> None:
    """[P-COND-7, P-DISK-12]"""
    with mapped_mirror() as (host, (one, two)):
        host.shell("dmsetup wipe_table --noflush --nolockfs one")
        host.map_disk("two", DISKS[1], _FIRST_EXTENT_SECTOR + 2048)
        assert "has lost" in host.ctl(f"disk replace {one} {DISKS[2]} --yes").errors
        status = host.await_status("has lost")
        assert f"disk {two} of array" in status and "data2" not in status
        assert host.json("describe raw")["condition"]["reason"] == "BadBlocks"
        assert "sectors at sector" in host.ctl("disk list").out
        host.shell("dd if=/dev/vg/raw bs=1M skip=2 iflag=direct | cmp - <(tail -c 6M /run/data)")
        # The application, or a restore, writes the lost sectors again.
        host.change(f"disk replace {two} {DISKS[3]} --force")
        host.shell("dd if=/run/data of=/dev/vg/raw bs=1M oflag=direct")
        host.until("lvmctl status")
        assert_raw_is_intact(host)


def test_an_existing_group_gets_its_mirror_under_pods() -> None:
    """A power cut interrupts it. [P-DISK-1]"""
    with disk_host(0) as host:
        host.shrink_disks()
        host.change(f"setup --volume-group vg --kubernetes --pool-size 32Mi --disk {DISKS[0]}")
        claims = [host.pod(), host.pod("32Mi")]
        command = f"setup --mirror --disk {DISKS[1]} --yes"
        host.shell("lvcreate -qy -l 1 -n home vg")
        host.refuses(command, FAILED, "did not create vg/home")
        host.shell(f"lvremove -qy vg/home && lvcreate -qy -an -Zn -l 100%FREE -n {(full := uuid.uuid4())} vg")
        host.refuses(command, FAILED, "smaller than its disks")
        host.shell(f"lvremove -qy vg/{full} && sync")
        host.throttle("data1", 8 * MIB)
        host.shell(f"lvmctl {command} &>/root/converted &")
        host.until("cat /root/converted; dmsetup ls | grep pvmove")
        for claim in claims:
            host.assert_works(claim)
        host.machine.cut_power()
        host.throttle("data1", 0)
        host.until("lvmd health")
        for claim in claims:
            host.until(f"test -e /dev/vg/{claim.name}")
            assert claim.stage().ok and claim.publish().ok
        host.change(command.removesuffix(" --yes"))
        host.assert_mirrored()
        assert host.serials() == ["data0", "data1"]
        for claim in claims:
            host.assert_works(claim)
        assert "Nothing" in host.change(command.removesuffix(" --yes"))


def test_an_array_of_an_installer_has_conditions_and_one_of_a_tenant_is_ignored() -> None:
    """[P-COND-7, P-DISK-1, P-DISK-12]"""
    with disk_host(0) as host:
        host.shrink_disks()
        host.refuses(f"setup --mirror --disk {DISKS[0]}", USAGE, "two disks")
        halves = [host.map_disk(name, DISKS[4]) for name in ("upper", "lower")]
        host.refuses(f"setup --mirror --disk {halves[0]} --disk {halves[1]}", FAILED, "physical disk")
        host.shell(f"mdadm --create /dev/md0 --run --level=1 --raid-devices=2 --metadata=1.0 --size=128M {DISKS[0]} "
                   "missing && dmsetup create crypt --table '0 260096 linear /dev/md0 2048' && "
                   "vgcreate -q vg /dev/mapper/crypt")
        host.change("setup --volume-group vg --kubernetes --pool-size 0")
        host.change(host.advice("lvmctl setup --mirror").replace("NEW_DISK", DISKS[1]))
        host.await_all_well()

        # The tenant has a copy of the superblock of the array.
        host.change(f"disk remove {DISKS[1]} --force")
        claim = host.pod("64Mi", "block")
        host.shell(f"dd if={DISKS[0]} of={claim.data} bs=4K skip=$(({MIRROR_DISK_BYTES} / 4096 - 2)) count=1 "
                   "seek=$((64 * 256 - 2)) oflag=direct && udevadm trigger --settle --subsystem-match=block")
        assert [member["serial"] for member in host.members() if member["path"]] == ["data0"]
        host.ctl(f"disk choose /dev/vg/{claim.name} --yes", NOT_FOUND)
        assert host.shell("cat /proc/mdstat").count("active") == 1
