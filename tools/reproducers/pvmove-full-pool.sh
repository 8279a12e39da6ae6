#!/bin/bash
# pvmove and the extension of a full thin pool wait for each other.
#
# Expected: lvextend adds space, and the waiting write completes.
# Actual: pvmove holds the lock of the group and waits for the write, so lvextend blocks.
#
# This script is incomplete: it does not show the defect with LVM 2.03.16 or 2.03.31.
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
echo 0 >/sys/module/dm_thin_pool/parameters/no_space_timeout
lvcreate -V 128M -n a $vg/pool
truncate -s 512M disk2
second=$(losetup -f --show disk2)
vgextend $vg "$second"
dd if=/dev/zero of=/dev/$vg/a bs=1M count=32 oflag=direct
udevadm settle
dd if=/dev/zero of=/dev/$vg/a bs=64K seek=1000 count=1 oflag=direct &>/dev/null &
timeout 60 sh -c "until dmsetup status --noflush $vg-pool-tpool | grep out_of; do sleep 1; done"
pvmove -i 1 "$loop" "$second" &>pvmove.log &
timeout 60 tail --pid $! -f /dev/null || true
code=0
timeout -s KILL 20 lvextend -L 128M $vg/pool || code=$?
cat pvmove.log
dmsetup info -c -o name,suspended | grep $vg

if ((code == 137)) && grep "FLOCK.*WRITE $! " /proc/locks; then
  echo "REPRODUCED: pvmove holds the lock, and lvextend still waits after 20 s"
else
  echo "NOT REPRODUCED: lvextend ends with code $code"
  exit 1
fi
