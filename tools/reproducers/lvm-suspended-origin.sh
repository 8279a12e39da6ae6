#!/bin/bash
# A snapshot of a suspended thin volume damages the transaction ID of its pool.
#
# Expected: lvcreate takes the snapshot, or refuses and changes nothing.
# Actual: it skips the message to the pool and fails. LVM then refuses new volumes in the pool.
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
dmsetup suspend $vg-a
lvcreate -s -kn -n snap $vg/a || true
dmsetup resume $vg-a
in_lvm=$(lvs --noheadings -o transaction_id $vg/pool | xargs)
in_kernel=$(dmsetup status $vg-pool-tpool | cut -d' ' -f4)

if ((in_lvm != in_kernel)) && ! lvcreate -V 32M -n b $vg/pool; then
  echo "REPRODUCED: the transaction ID is $in_lvm in LVM and $in_kernel in the kernel"
else
  echo "NOT REPRODUCED: the pool accepts new volumes"
  exit 1
fi
