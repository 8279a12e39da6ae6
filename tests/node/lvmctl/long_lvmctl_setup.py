"""`lvmctl setup` and `lvmctl doctor`, each case on a new host. /dev/vdb to /dev/vdg are empty disks."""

from collections.abc import Iterator

import pytest

from tests.node.support.lvmctl_host import CANCELLED, CONFIG, FAILED, GIB, MIB, STOP, USAGE, Host, new_host
from tools.testbed.grpc_call import call

# The sectors that were written to each disk.
_WRITTEN = "sync; udevadm settle; awk '$3 ~ /^vd[b-g]$/ {print $3, $10}' /proc/diskstats"
_USED_DISKS = r"""
set -e
mkswap -q /dev/vdb
{ head -c 446 /dev/zero; printf '\0\0\0\0\x83\0\0\0\0\x08\0\0\0\x20\x03\0'; head -c 48 /dev/zero
  printf '\x55\xaa'; } | dd of=/dev/vdc conv=fsync status=none
until udevadm settle && [ -e /dev/vdc1 ]; do blockdev --rereadpt /dev/vdc || sleep 0.2; done
dmsetup create held --table '0 2048 linear /dev/vdd 0'
vgcreate -q other /dev/vde
mkfs.ext4 -q /dev/vdf 16M
mount -o ro /dev/vdf /media
"""
# Stands in for lvm and systemctl, and kills lvmctl after the subcommand in a file.
_KILLER = """\
#!/bin/bash
PATH=/usr/sbin:/usr/bin:/sbin:/bin
"${0##*/}" "$@" || exit
[ "$1" != "$(cat /root/kill-after)" ] || kill -KILL $PPID
"""
# lvmctl reads only the name and the arguments of kubelet's process.
_KUBELET = """
set -e
mkdir -p /srv/kubelet/pods
cp /bin/bash /root/kubelet
systemd-run --quiet --service-type=exec /root/kubelet -c 'sleep infinity; exit' kubelet \
  --root-dir /srv/kubelet/ --hostname-override=Node-7
"""
_FAULTS = """
set -e
modprobe dm_thin_pool
rmmod dm_thin_pool
mv /lib/modules/$(uname -r){,.old}
rm /usr/sbin/thin_check /usr/bin/restic
ln -s /dev/null /etc/udev/rules.d/59-lvmd.rules
sed -i 's/^lvmd:x:[0-9]*:/lvmd:x:4711:/' /etc/group
"""


@pytest.fixture
def host() -> Iterator[Host]:
    with new_host() as blank:
        yield blank


def test_refusals_and_dry_runs_write_nothing(host: Host) -> None:
    host.shell(_USED_DISKS)
    before = host.shell(_WRITTEN)
    for disk, finding in (("vdb", "signature (swap)"), ("vdc", "partition vdc1"),
                          ("vdd", "holder held"), ("vde", "volume group other"),
                          ("vdf", "(ext4) and is mounted")):
        host.refuses(f"setup --yes --disk /dev/vdg --disk /dev/{disk}", FAILED, disk, finding)
    for words, part in (("", "--disk"), ("--disk /etc/passwd", "not a block device"),
                        ("--loop 1Mi", "too small"), ("--loop 1000Ti --dry-run", "too large"),
                        ("--volume-group a/b", "--volume-group"), ("--disk ''", "is empty"),
                        ("--disk /dev/vdg --thin-pool snapshots", "reserves"),
                        ("--disk /dev/vdg --volume-group null", "/dev/null"),
                        ("--disk /dev/vdg --pool-size 120%", "--pool-size")):
        host.refuses(f"setup --yes {words}", USAGE, part)
    host.refuses("setup --yes --loop 1Gi --volume-group other", FAILED, "omit --loop")
    host.refuses("setup --disk /dev/vdg", USAGE, "--yes")
    for setting in ("filter", "global_filter"):
        host.write("/etc/lvm/lvmlocal.conf", f'devices {{ {setting} = ["r|/dev/vdg|"] }}\n')
        host.refuses("setup --disk /dev/vdg --dry-run", FAILED, "/dev/vdg", "lvm.conf")
    host.shell("rm /etc/lvm/lvmlocal.conf")
    plan = host.ctl("setup --disk /dev/vdg --dry-run").out
    for part in ("Create volume group lvmd with /dev/vdg", "thin pool lvmd/pool0", CONFIG):
        assert part in plan
    host.on_terminal("lvmctl setup --disk /dev/vdg", (r"(?s)Plan:.*\[y/N\] ", "n\n"),
                     code=CANCELLED)
    assert host.shell(_WRITTEN) == before
    host.shell(f"! test -e {CONFIG} && ! systemctl -q is-enabled lvmd.service")


def test_setup_continues_after_a_kill_at_each_step(host: Host) -> None:
    for program in ("lvm", "systemctl"):
        host.machine.write_file(f"/root/killer/{program}", _KILLER.encode(), 0o755)
    host.shell(_KUBELET)
    setup = "setup --yes --disk /dev/vdb --disk /dev/vdc --kubernetes"

    def kill_after(subcommand: str) -> None:
        host.write("/root/kill-after", subcommand)
        host.ctl(setup, 128 + 9, before="PATH=/root/killer:$PATH")

    # A power failure in vgcreate leaves this PV, and one in lvcreate leaves this linear LV.
    host.shell("pvcreate -q /dev/vdb")
    kill_after("vgcreate")
    kill_after("vgextend")
    host.shell("lvcreate -q -y -L 8M --addtag lvmctl-setup -n pool0 lvmd")
    for subcommand in ("lvrename", "lvcreate", "daemon-reload", "enable"):
        kill_after(subcommand)
    assert host.json(setup)["changed"]
    assert not host.json(setup)["changed"]
    group, = host.json("status")["volumeGroups"]
    assert [disk["device"] for disk in group["disks"]] == ["/dev/vdb", "/dev/vdc"]
    assert 7.9 * GIB < group["thinPools"][0]["sizeBytes"] <= 8 * GIB
    info = call(host.machine, "csi.v1.Node/NodeGetInfo", {},
                socket="/srv/kubelet/plugins/topolvm.io/csi.sock")
    assert info.ok and "node-7" in info.response.values(), str(info)
    assert "ok      kubelet: its directory is /srv/kubelet\n" in host.ctl("doctor").out
    hide_socket = "mount -t tmpfs none /srv/kubelet/plugins_registry"
    # While lvmd runs, it repairs this without help [P-COND-5].
    host.shell(hide_socket)
    host.until("test -S /srv/kubelet/plugins_registry/lvmd-topolvm.io-reg.sock && lvmctl doctor")
    host.shell("systemctl stop lvmd.service lvmd.socket lvmd-ro.socket && "
               "systemctl start lvmd")
    host.until("lvmctl status")


def test_setup_keeps_an_existing_group_and_configuration(host: Host) -> None:
    host.shell("vgcreate -q vg0 /dev/vdb && lvcreate -q -y -L 8M -n home vg0")
    host.refuses("setup --yes --volume-group vg0 --thin-pool home", FAILED, "not a thin pool")
    host.ctl("setup --yes --volume-group vg0 --pool-size 1Gi")
    host.refuses("remove home --yes", FAILED, "/dev/vg0/home", "--force")
    host.shell(f"echo '# edited by hand' >>{CONFIG}")
    config = host.shell(f"cat {CONFIG}")
    host.refuses("setup --yes --volume-group vg1 --disk /dev/vdc", FAILED, CONFIG, "vg1")
    step, = host.json("setup --yes --disk /dev/vdc")["steps"]
    assert step.startswith("Extend volume group vg0 with /dev/vdc (8Gi). Nothing is mirrored: ")
    assert host.shell(f"cat {CONFIG}") == config
    host.until("lvmctl status | grep -q /dev/vdc")
    assert host.json("status")["volumeGroups"][0]["thinPools"][0]["sizeBytes"] == GIB
    assert host.json("describe home")["sizeBytes"] == 8 * MIB

    # A group whose disks are missing is reported, and not created again.
    host.shell(f"{STOP} && vgremove -q -ff vg0 && systemctl start lvmd")
    assert "Volume group vg0 is not healthy" in host.ctl("status", FAILED).out
    host.refuses("setup --yes --disk /dev/vdd", FAILED, "accept-volume-group vg0")


def test_a_loop_file_has_room_in_both_classes_and_survives_a_reboot(host: Host) -> None:
    host.ctl("setup --yes --loop 10Gi")
    host.ctl("create one 1Gi --class thick")
    host.ctl("create two 1Gi --class thin")
    checksum = host.fill("kept")
    # The root file system of the VM is smaller than the file.
    assert "has no more room" in host.ctl("doctor").out
    host.refuses("setup --yes --loop 20Gi", FAILED, "another size")
    host.refuses("setup --yes --disk /dev/vdb", FAILED, "trial")
    host.shell("echo /dev/lvmd/kept /srv/kept ext4 x-systemd.device-timeout=600 0 2 >>/etc/fstab"
               " && echo /dev/lvmd/two /srv/two lvmd nofail,x-systemd.after=lvmd.service,"
               "x-systemd.device-timeout=600 0 0 >>/etc/fstab"
               " && lvmctl mount two --format ext4 && sync")
    host.machine.cut_power()
    host.until("lvmctl status && [ $(lvmctl list | grep -c writable) = 3 ]")
    host.until("findmnt /dev/lvmd/two /srv/two")
    host.refuses("resize kept 100Mi", FAILED, "resize2fs /dev/lvmd/kept")
    host.shell("umount /srv/kept")
    assert host.checksum("kept") == checksum
    assert not host.json("setup --loop 10Gi")["changed"]


def test_doctor_has_a_remedy_for_each_fault_while_lvmd_is_down(host: Host) -> None:
    def assert_found(*expected: tuple[str, str, str]) -> None:
        findings = host.json("doctor", FAILED)
        for subject, message, remedy in expected:
            assert any(each["subject"] == subject and each["level"] != "ok"
                       and message in each["message"] and remedy in each["remedy"]
                       for each in findings), f"{subject}: no {message!r} in {findings}"

    assert_found(("configuration", "does not exist", "lvmctl setup"),
                 ("lvmd", "not enabled", "lvmctl setup"))
    host.shell(_KUBELET)
    assert_found(("configuration", "does not exist", "lvmctl setup --kubernetes"))
    assert "--kubernetes" in host.ctl("setup --disk /dev/vdb --dry-run").errors
    host.write(CONFIG, "device-classes: [{name: a, volume-group: lost}]\n")
    assert_found(("configuration", "spare-gb: is not set", "lvmd.yaml(5)"))
    assert "warning: " not in host.ctl("doctor", FAILED).out
    host.shell(_FAULTS)
    host.write(CONFIG, "device-classes: [{name: a, volume-group: lost}]\ncsi: {}\nstrict: perhaps\n")
    assert_found(("LVM", "thin_check", "thin-provisioning-tools"),
                 ("kernel modules", "dm_thin_pool", "modules"),
                 ("udev", "59-lvmd.rules", "remove"),
                 ("group", "4711", "4711"),
                 ("restic", "does not run", "install"),
                 ("configuration", f"{CONFIG}:3: strict", "lvmd.yaml(5)"),
                 ("storage", "lost", "attach"),
                 ("kubelet", "/srv/kubelet", "csi.kubelet-root"),
                 ("kubelet", "node-7", "csi.node-name"))
