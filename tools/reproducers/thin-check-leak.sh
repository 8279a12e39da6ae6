#!/bin/bash
# thin_check rejects the metadata that a crash during the allocation of a chunk leaves.
#
# Expected: `thin_check -q` accepts each commit of the kernel, so that LVM activates the pool.
# Actual: it fails because one chunk is allocated but not mapped.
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
dd if=/dev/zero of=/dev/$vg/a bs=64K count=1 oflag=direct
load() { dmsetup load $vg-pool_tdata --table "$1" && dmsetup resume $vg-pool_tdata; }
table=$(dmsetup table $vg-pool_tdata)
read -r _ size _ place <<<"$table"
# Writes of data now take ten minutes, so the next chunk stays unmapped.
load "0 $size delay $place 0 $place 600000 $place 0"
dd if=/dev/zero of=/dev/$vg/a bs=64K seek=1 count=1 oflag=direct &
timeout 60 sh -c "until dmsetup status $vg-pool-tpool | grep ' 2/'; do sleep 0.2; done"
# A message commits the allocation. The copy is what a crash would leave on the disk.
dmsetup message $vg-pool-tpool 0 reserve_metadata_snap
dmsetup message $vg-pool-tpool 0 release_metadata_snap
dd if=/dev/mapper/$vg-pool_tmeta of=metadata bs=1M iflag=direct
load "$table"
wait
thin_dump metadata

if ! thin_check metadata; then
  echo "REPRODUCED: thin_check rejects a commit of the kernel"
else
  echo "NOT REPRODUCED: thin_check accepts the metadata"
  exit 1
fi
