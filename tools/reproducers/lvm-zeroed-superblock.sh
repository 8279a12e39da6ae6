#!/bin/bash
# LVM activates a used thin pool whose superblock is zeroes, and the kernel formats it.
#
# Expected: the activation fails before anything is written, as with any other damage.
# Actual: LVM skips thin_check, and the kernel writes empty metadata over the first blocks.
#
# Run this as root in a disposable VM only, because it does not clean up.
# Exit code: 0 if the defect shows, 1 if it does not, 2 if the set-up fails.
set -eE
trap 'echo "SET-UP FAILED in line $LINENO"; exit 2' ERR
cd "$(mktemp -d -p /var/tmp)"
vg=repro$$
truncate -s 512M disk
loop=$(losetup -f --show disk)
vgcreate $vg "$loop"
lvcreate -y --type thin-pool -L 32M -c 64K --monitor n -n pool $vg
lvcreate -V 32M -n a $vg/pool
dd if=/dev/urandom of=/dev/$vg/a bs=1M count=1 conv=fsync
start=$(dmsetup table $vg-pool_tmeta | cut -d' ' -f5)
udevadm settle
vgchange -an $vg
dd if=/dev/zero of="$loop" seek="$start" count=8 conv=fsync
# Prints the checksum of the metadata without its superblock.
checksum() { dd if="$loop" bs=4K skip=$((start / 8 + 1)) count=255 iflag=direct | md5sum; }
before=$(checksum)
vgchange -ay $vg || true
after=$(checksum)

if [[ $before != "$after" ]]; then
  echo "REPRODUCED: the activation overwrites blocks of the metadata"
else
  echo "NOT REPRODUCED: the metadata is unchanged"
  exit 1
fi
