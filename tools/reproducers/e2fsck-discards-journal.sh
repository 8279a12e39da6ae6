#!/bin/bash
# e2fsck -p discards a journal whose replay fails with write errors.
#
# Expected: the journal stays, so that a replay succeeds when the device has space again.
# Actual: the journal is empty afterwards, and a file that fsync has confirmed is lost.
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
lvcreate -V 256M -n a $vg/pool
lvcreate -V 256M -n filler $vg/pool
mkfs.ext4 -q -E nodiscard,lazy_journal_init=0 /dev/$vg/a
mkdir mnt
mount -o noinit_itable /dev/$vg/a mnt
# The new directories are only in the journal, and their final places need new chunks.
mkdir mnt/{1..200}
echo kept >mnt/200/data
sync mnt/200/data
dd if=/dev/zero of=/dev/$vg/filler bs=1M count=40 oflag=direct || true
umount mnt
# Some kernels clear this flag, which is another defect.
debugfs -w -n -R 'feature needs_recovery' /dev/$vg/a
dumpe2fs -h /dev/$vg/a | grep 'Journal start: *[1-9]'
e2fsck -p /dev/$vg/a 2>&1 | tail -n 5
dumpe2fs -h /dev/$vg/a | grep 'Journal start' | tee header
lvextend -L 256M $vg/pool
mount /dev/$vg/a mnt || true

if grep -q ' 0$' header && ! grep kept mnt/200/data; then
  echo "REPRODUCED: the journal is empty, and the file is lost"
else
  echo "NOT REPRODUCED: the file is kept"
  exit 1
fi
