"""What an ordinary host needs on its first day. The ids in brackets are rules of
docs/internals/protocol.md. /dev/vdb to /dev/vdg are empty disks of 8 GiB."""

from collections.abc import Iterator

import pytest

from tests.node.support.csi_node import KUBELET
from tests.node.support.disk_host import disk_host
from tests.node.support.lvmctl_host import CONFIG, FAILED, GIB, MIB, MOUNTS, Host, new_host
from tests.support import documents
from tools.testbed.grpc_call import call
from tools.testbed.paths import ROOT

# k3s runs kubelet in its own process, so there is no process of that name.
_K3S = """
set -e
mkdir -p /var/lib/kubelet/pods
cp /bin/bash /root/k3s-server
systemd-run --quiet --unit=k3s --service-type=exec {} /root/k3s-server -c 'sleep infinity; exit' k3s server
"""
# A thin disk of 931 GiB, with the volumes that the installer of Proxmox VE makes.
_PROXMOX = """
set -e
truncate -s 931G /srv/disk.img
vgcreate -q pve $(losetup -f --show /srv/disk.img)
lvcreate -q -y -Zn -L 96G -n root pve
lvcreate -q -y -Zn --type thin-pool -L 818G --poolmetadatasize 512M -n data pve
lvcreate -q -y -V 32G -T pve/data -n vm-100-disk-0
"""
_WRITE_AND_DELETE = "for i in 1 2 3 4; do mkdir {0}/$i; head -c 48M /dev/urandom >{0}/$i/f; sync; rm {0}/$i/f; sync; done"


@pytest.fixture
def host() -> Iterator[Host]:
    with new_host() as blank:
        yield blank


def allocated(host: Host, name: str) -> int:
    return int(host.json(f"describe {name}")["allocatedBytes"])


def set_up_node(host: Host, words: str) -> tuple[int, str]:
    """Runs that script of the installer. Returns its exit code and its last line."""
    host.write("/root/set-up-node", (ROOT / "packaging/installer/set-up-node").read_bytes())
    code, output = host.run(f"sh /root/set-up-node --node-name=node-1 {words}")
    print(output)
    return code, output.rpartition("\n")[2]


def test_the_installer_takes_only_blank_disks_and_only_once(host: Host) -> None:
    """[P-DISK-18]"""
    host.shell("mkswap -q /dev/vdb; pvcreate -q /dev/vdc")
    code, said = set_up_node(host, "'--disk=/dev/disk/by-id/virtio-data[01]' --disk=/dev/disk/by-id/none")
    assert code == 1 and said.startswith("No blank disk")
    code, said = set_up_node(host, "'--disk=/dev/disk/by-id/virtio-data[0-2]' --pool-size=0")
    assert code == 0 and said.endswith("runs on this node.")
    assert set_up_node(host, "'--disk=/dev/disk/by-id/virtio-data*'")[0] == 0
    assert host.shell("pvs --noheadings -o pv_name,vg_name").split() == ["/dev/vdc", "/dev/vdd", "lvmd"]


@pytest.mark.long
def test_the_installer_takes_no_disk_that_is_in_use_without_a_signature(host: Host) -> None:
    """[P-DISK-18]"""
    host.shell("touch /root/node && mount --bind /dev/vdb /root/node && losetup -f /dev/vdc && "
               "systemd-run -q --service-type=exec bash -c 'exec sleep infinity <>/dev/vdd' && "
               "modprobe scsi_debug dev_size_mb=128 add_host=2 vpd_use_hostno=0")
    host.until("test -b /dev/sdb && udevadm settle")
    assert set_up_node(host, "'--disk=/dev/disk/by-id/virtio-data[0-2]'")[1].startswith("No blank disk")
    assert "paths to the same disk" in set_up_node(host, "'--disk=/dev/sd?'")[1]
    assert host.shell("pvs") == ""


@pytest.mark.long
def test_the_installer_fails_on_a_node_that_serves_nothing_and_extends_no_other_group(host: Host) -> None:
    """[P-DISK-18]"""
    host.shell("vgcreate -q system /dev/vdb && lvcreate -q -y -l 100%FREE -n root system")
    words = "--volume-group=system --pool-size=0 '--disk=/dev/disk/by-id/virtio-data*'"
    for _ in range(2):
        assert "has no space for volumes" in set_up_node(host, words)[1]
    assert host.shell("pvs --noheadings -o pv_name") == "/dev/vdb"
    host.shell("lvremove -q -y system/root")
    assert set_up_node(host, words)[0] == 0
    assert "serves node-1 instead of node-2" in set_up_node(host, f"{words} --node-name=node-2")[1]

    # An administrator moves kubelet's directory to another file system. [P-COND-5]
    host.shell(f"mount -t tmpfs none /media && cp -a {KUBELET}/. /media && mount --bind /media {KUBELET}")
    host.until(f"grpcurl -plaintext unix://{KUBELET}/plugins/topolvm.io/csi.sock csi.v1.Identity/Probe")


@pytest.mark.long
def test_the_installer_finishes_a_setup_and_adds_no_disk_to_an_older_group(host: Host) -> None:
    """[P-DISK-18]"""
    disks = "'--disk=/dev/disk/by-id/virtio-data[01]' --pool-size=64Mi"
    host.shell("systemctl mask lvmd.service")
    assert set_up_node(host, disks)[0] != 0
    host.shell(f"test -e {CONFIG} && systemctl unmask lvmd.service")
    assert set_up_node(host, disks)[0] == 0
    # As after a new installation of the operating system.
    host.shell(f"systemctl disable --now lvmd.service lvmd.socket lvmd-ro.socket; rm -r {CONFIG} /var/lib/lvmd")
    assert set_up_node(host, "'--disk=/dev/disk/by-id/virtio-data*'")[0] == 0
    assert host.shell("pvs --noheadings -o pv_name").split() == ["/dev/vdb", "/dev/vdc"]
    host.shell("systemctl stop lvmd.service lvmd.socket lvmd-ro.socket")
    assert set_up_node(host, disks) == (1, "lvmd does not run: run lvmctl doctor on the node.")


def test_the_timer_returns_the_space_of_deleted_files() -> None:
    """[P-TRIM-1]"""
    with disk_host(options="--pool-size 1Gi") as host:
        claim = host.pod("400Mi --class thin", "xfs")
        host.shell("lvcreate -q -y -V 64M -T vg/pool0 -n own && mkfs.ext4 -q /dev/vg/own && mount /dev/vg/own /media "
                   "&& head -c 16M /dev/zero >/media/f && sync && rm /media/f && sync")
        empty, own = allocated(host, claim.name), allocated(host, "own")
        host.shell(_WRITE_AND_DELETE.format(claim.target))
        assert allocated(host, claim.name) > empty + 48 * MIB
        host.shell("systemctl is-active lvmd-trim.timer && systemctl start $(systemctl show -P Unit lvmd-trim.timer)")
        assert allocated(host, claim.name) < empty + 8 * MIB
        assert allocated(host, "own") >= own
        host.assert_works(claim)


@pytest.mark.long
def test_a_trim_reaches_all_file_systems_but_no_other_mount_and_no_full_pool() -> None:
    """[P-TRIM-1]"""
    with disk_host(options="--pool-size 1Gi") as host:
        claims = [host.pod("400Mi --class thin", *kind) for kind in (("ext4", True), ("btrfs", False))]
        host.pod("32Mi --class thin", "block")
        host.pod("32Mi --class thick")
        for claim in claims:
            host.shell(f"head -c 48M /dev/urandom >{claim.target}/f; sync; rm {claim.target}/f; sync; sync")
        before = [allocated(host, claim.name) for claim in claims]
        host.fill("covered")
        host.shell(f"mount --bind / {MOUNTS}/covered")
        lines = host.ctl("trim").out.splitlines()
        assert sorted(lines) == sorted([*(f"vg/{claim.name}: trimmed" for claim in claims),
                                        "vg/covered: skipped, because it is unmounted or another mount covers it"])
        for claim, size in zip(claims, before):
            assert allocated(host, claim.name) < size - 40 * MIB
            host.assert_works(claim)

        host.shell(f"sed -i '/autoextend:/,+3d' {CONFIG} && systemctl reload lvmd && lvchange --errorwhenfull y vg/pool0")
        host.ctl("create filler 2Gi --class thin")
        host.run("dd if=/dev/zero of=/dev/vg/filler bs=4M oflag=direct")
        # btrfs can return some chunks later.
        host.until("dd if=/dev/zero of=/dev/vg/filler bs=64k seek=20000 oflag=direct; sleep 6; "
                   "lvmctl status | grep 'pool0.*out.of'")
        assert host.ctl("trim").out.count("skipped, because its pool is full") == 3
        host.shell("systemctl mask --now lvmd-trim.timer && systemctl restart lvmd && ! systemctl is-active lvmd-trim.timer")


@pytest.mark.long
@pytest.mark.parametrize(("files", "options", "name"), [
    ({"k3s/config.yaml": "node-name: Edge-1"}, "", "edge-1"),
    ({"k3s/config.yaml": "node-name: old", "k3s/config.yaml.d/50.yaml": "node-name: edge\nwith-node-id: true",
      "node/id": "1a2b"}, "", "edge-1a2b"),
    ({}, "--setenv=K3S_NODE_NAME=edge-3", "edge-3"),
])
def test_setup_finds_the_name_that_k3s_gives_the_node(host: Host, files: dict[str, str], options: str,
                                                      name: str) -> None:
    """[P-DISK-16]"""
    for path, text in files.items():
        host.write(f"/etc/rancher/{path}", text + "\n")
    host.shell(_K3S.format(options))
    setup = "setup --yes --disk /dev/vdb --pool-size 0 --kubernetes"
    assert "lvmd is ready" in host.ctl(setup).out
    info = call(host.machine, "csi.v1.Node/NodeGetInfo", {}, socket=f"{KUBELET}/plugins/topolvm.io/csi.sock")
    assert name in info.response.values(), str(info)
    host.ctl("doctor")

    host.shell(f"sed -i s/{name}/other/ {CONFIG} && systemctl restart lvmd")
    mismatch = f"kubelet calls this node {name}, but lvmd calls it other"
    assert mismatch in host.ctl("doctor", FAILED).out
    again = host.ctl(setup)
    assert mismatch in again.errors and "ready" not in again.out


@pytest.mark.long
def test_setup_in_the_volume_group_of_proxmox(host: Host) -> None:
    """[P-DISK-15]"""
    host.shell(_PROXMOX)
    done = host.ctl("setup --yes --volume-group pve")
    assert "the existing thin pool data (818Gi)" in done.out
    assert "thick will offer 7.9Gi, and thin 39.9Gi" in done.out
    assert "lvmd is ready" in done.out and "erase-free-space pve" in done.out
    thick, thin = (each["availableBytes"] for each in host.json("status")["deviceClasses"])
    assert 7.9 * GIB < thick < 8 * GIB and 39.9 * GIB < thin < 40 * GIB
    host.shell("lvcreate -q -y -Zn -l 100%FREE -n rest pve")
    host.until("lvmctl setup 2>&1 | grep 'the class thick offers no space'")
    assert "ready" not in host.ctl("setup").out


@pytest.mark.long
def test_the_manual_sets_a_node_up_in_the_volume_group_of_its_system(host: Host) -> None:
    host.shell("vgcreate -q system /dev/vdb && lvcreate -q -y -L 4G -n root system && mkfs.ext4 -q /dev/system/root "
               "&& mount /dev/system/root /media && echo kept >/media/file")
    host.shell("set -e; GROUP=system\n" + documents.block("setup-in-group").replace("setup", "setup --yes"))
    for device_class in ("thick", "thin"):
        host.fill(device_class, device_class=device_class)
    assert host.shell("cat /media/file") == "kept"


@pytest.mark.long
def test_a_filter_that_hides_the_disk_later_is_reported_and_survived(host: Host) -> None:
    """[P-STATE-16]"""
    host.ctl("setup --yes --disk /dev/vdb --pool-size 0")
    host.ctl("create first 4Mi")
    host.write("/etc/lvm/lvmlocal.conf", 'devices { global_filter = ["r|/dev/vdb|"] }\n')
    answer = host.call("CreateLV", name="second", size_bytes=4 * MIB)
    assert answer.code in ("OK", "UNAVAILABLE"), answer
    host.shell("rm /etc/lvm/lvmlocal.conf")
    host.until("lvmctl create third 4Mi")
