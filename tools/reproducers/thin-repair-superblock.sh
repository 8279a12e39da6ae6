#!/bin/bash
# Without a superblock, thin_repair does not find the last commit of a pool.
#
# Expected: the result has both volumes and all 20 chunks, because only the superblock is lost.
# Actual: thin_repair crashes, fails, or returns less.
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
lvcreate -V 32M -n empty $vg/pool
for chunk in {0..19}; do
  dd if=/dev/zero of=/dev/$vg/a bs=64K seek=$chunk count=1 conv=fsync status=none
done
dd if=/dev/mapper/$vg-pool_tmeta of=metadata bs=1M iflag=direct
volumes() { thin_dump "$1" | grep -o 'dev_id="[0-9]*" mapped_blocks="[0-9]*"'; }
volumes metadata >before
dd if=/dev/urandom of=metadata bs=4K count=1 conv=notrunc
truncate -r metadata repaired
code=0
thin_repair --transaction-id 2 --data-block-size 128 --nr-data-blocks 512 \
  -i metadata -o repaired || code=$?
volumes repaired >after || true

if ! diff before after; then
  echo "REPRODUCED: thin_repair ends with code $code, and volumes or chunks are missing"
else
  echo "NOT REPRODUCED: the result is complete"
  exit 1
fi
