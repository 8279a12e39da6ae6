#!/bin/bash
# A thin snapshot succeeds although the flush of its origin fails.
#
# Expected: lvcreate fails, or the snapshot has all data that was written before the command.
# Actual: lvcreate succeeds, and the snapshot lacks data.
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
lvchange --errorwhenfull y $vg/pool
lvcreate -V 128M -n a $vg/pool
mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0,nodiscard /dev/$vg/a
mkdir origin copy
mount /dev/$vg/a origin
head -c 20M /dev/urandom >data
# The file is still in the cache, and needs more chunks than the pool has.
cp data origin/data
if ! lvcreate -s -kn -n snap $vg/a; then
  echo "NOT REPRODUCED: lvcreate reports the failure"
  exit 1
fi
lvextend -L 128M $vg/pool
mount /dev/$vg/snap copy

if ! cmp data copy/data; then
  echo "REPRODUCED: lvcreate succeeds, but the file in the snapshot differs"
else
  echo "NOT REPRODUCED: the snapshot is complete"
  exit 1
fi
