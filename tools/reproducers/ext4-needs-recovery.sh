#!/bin/bash
# ext4 clears needs_recovery although the unmount could not empty the journal.
#
# Expected: the flag stays, and the next mount replays the journal.
# Actual: the next mount discards the journal, with a file that fsync has confirmed.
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
dumpe2fs -h /dev/$vg/a | grep -E 'Filesystem (features|state)|Journal start' | tee header
lvextend -L 256M $vg/pool
mount /dev/$vg/a mnt || true

if ! grep -q needs_recovery header && ! grep kept mnt/200/data; then
  echo "REPRODUCED: needs_recovery is cleared, and the file is lost"
else
  echo "NOT REPRODUCED: the journal is kept"
  exit 1
fi
