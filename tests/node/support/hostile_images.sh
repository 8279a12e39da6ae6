# Makes images that a tenant could write into a raw block volume to harm the host. Runs in the VM.
# Usage: bash hostile_images.sh DIRECTORY GROUP NAME...
# GROUP is the host's volume group, on the disk data0. Each function image_NAME makes the file $image.
set -eu
directory=$1 group=$2
shift 2
boot_uuid=b007b007-0000-4000-8000-000000000001

size() { truncate -s "$1" "$image"; }
put() { dd of="$image" bs=64k seek="$1" oflag=seek_bytes conv=notrunc status=none; }
noise() { head -c "$2" /dev/urandom | put "$1"; }
attach() { loop=$(losetup -f --show "$@" "$image"); }

# With another directory of devices, LVM accepts the name of an active group.
volume_group() {
  attach "${@:2}"
  local only="devices{dir=\"$directory\" use_devicesfile=0 global_filter=[\"a|^$loop\$|\",\"r|.|\"]}
              backup{backup=0 archive=0} global{activation=0}"
  vgcreate -q --config "$only" -s 512k "$1" "$loop"
  lvcreate -q --config "$only" -an -Zn -Wn -l 1 -n inner ${tag:+--addtag "$tag"} "$1"
  losetup -d "$loop"
}
image_lvm_same_name() { volume_group "$group"; }
image_lvm_absent_name() { size 16M; volume_group vg_absent; }
image_lvm_other_name() { volume_group vg_guest; }
image_lvm_copy() { dd if=/dev/disk/by-id/virtio-data0 bs=1M count=1 iflag=direct status=none | put 0; }
image_lvm_damaged_text() { image_lvm_copy; noise 4700 200k; }
image_lvm_damaged_header() { image_lvm_copy; noise 4130 32; }
# LVM prints the tag as it is, so a report gets a line about the host's pool, before the true one.
image_lvm_tag_with_newline() {
  local forged=$'x\n'"$group/pool0|linear|lvmctl-setup"
  tag=${forged//?/x} volume_group a_guest
  python3 - "$image" "$forged" <<'END'
import mmap, os, struct, sys, zlib
disk, forged, area = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0), sys.argv[2].encode(), 4096
def checksum(data): return struct.pack("<I", zlib.crc32(data, 0xf597a6cf ^ 0xffffffff) ^ 0xffffffff)
offset, size = struct.unpack_from("<QQ", disk, area + 40)
text = slice(area + offset, area + offset + size)
disk[text] = disk[text].replace(b"x" * len(forged), forged)
disk[area + 56:area + 60] = checksum(disk[text])
disk[area:area + 4] = checksum(disk[area + 4:area + 512])
END
}
image_lvm_in_partition() { table dos type=8e; volume_group "$group" -o 1M; }

array() {
  attach
  mdadm -q --create /dev/md99 --run --force --level=1 --raid-devices=1 "$@" "$loop"
  udevadm settle
  mdadm -q --stop /dev/md99
  losetup -d "$loop"
}
image_md_0_90() { array --metadata=0.90; }
image_md_1_0() { size 3M; ext4 -L BOOT; size 4M; array --metadata=1.0; }
image_md_1_1() { array --metadata=1.1 --homehost=any; }
image_md_1_2() { array --metadata=1.2 --name=root; }

luks() {
  echo secret | cryptsetup -q luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 \
    --uuid $boot_uuid "$@" "$image"
}
image_luks1() { luks --type luks1; }
image_luks2() { luks --type luks2 --label BOOT --offset 2048; }
image_luks2_damaged() { image_luks2; noise 4096 1k; }

table() { printf 'label: %s\nstart=2048,%s\n' "$1" "$2" | sfdisk -q --no-tell-kernel "$image"; }
image_dos() { table dos bootable; mkfs.ext4 -qF -L BOOT -E offset=1048576 "$image" 2M; }
image_gpt() { table gpt "name=BOOT,type=uefi,uuid=$boot_uuid"; }
image_gpt_root() { table gpt type=4F68BCE3-E8CD-4DB1-96E7-FBCAF984B709; }
image_gpt_only_backup() { image_gpt; noise 512 512; }
image_gpt_beyond_end() { size 1G; image_gpt; size 4M; }

image_btrfs() { size 16M; mkfs.btrfs -q --mixed -L BOOT "$image"; }
image_btrfs_half() {
  truncate -s 128M "$image.second"
  size 128M
  mkfs.btrfs -q --mixed -d raid1 -m raid1 "$image" "$image.second"
  rm "$image.second"
  size 16M
}
image_btrfs_damaged() { image_btrfs; head -c 15M /dev/zero | put 1M; }

image_swap() { mkswap -q -L BOOT -U $boot_uuid "$image"; }
image_swap_hibernated() { image_swap; printf 'S1SUSPEND\0' | put 4086; }

ext4() { mkfs.ext4 -qF "$@" "$image"; }
image_ext4_boot() { ext4 -L BOOT -U $boot_uuid; }
image_ext4_root() { ext4 -L root -U "$(findmnt -no UUID /)"; }
image_ext4_panic() { ext4 -e panic; debugfs -w -R 'clri <2>' "$image"; }
image_ext4_no_journal_inode() { ext4 -e panic; debugfs -w -R 'clri <8>' "$image"; }
image_ext4_damaged_groups() { ext4 -e panic; noise 2048 1k; }
# A copy of a mounted file system: the file is only in the journal.
image_ext4_journal() {
  ext4 -L guest
  mkdir "$image.mount"
  mount -o loop "$image" "$image.mount"
  echo kept | dd of="$image.mount/file" conv=fsync status=none
  cp "$image" "$image.copy"
  umount "$image.mount"
  mv "$image.copy" "$image"
}

# With the variables of its test suite, mkfs.xfs accepts less than 300 MiB.
image_xfs() { size 16M; TEST_DIR=1 TEST_DEV=1 QA_CHECK_FS=1 mkfs.xfs -q -L BOOT "$image"; }
image_xfs_damaged_headers() { image_xfs; noise 512 1536; }
image_xfs_damaged_root() { image_xfs; xfs_db -x -c 'sb 0' -c 'write -d rootino 7' "$image"; }

# The host must not act on the loop devices of this script.
rules=/run/udev/rules.d/10-images.rules
mkdir -p "$directory" "${rules%/*}"
echo 'KERNEL=="loop*", ENV{UDEV_DISABLE_PERSISTENT_STORAGE_RULES_FLAG}="1"' >$rules
udevadm control --reload
trap 'udevadm settle; rm $rules; udevadm control --reload' EXIT
for name; do
  echo "image $name"
  image=$directory/$name
  size 4M
  "image_$name"
done
