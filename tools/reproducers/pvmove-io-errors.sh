#!/bin/bash
# pvmove reports success after a read error.
#
# Expected: pvmove fails, and the volume stays on its source.
# Actual: it exits with 0, and the volume silently returns other data for the unreadable sectors.
#
# Run this as root in a disposable VM only, because it does not clean up.
# Exit code: 0 if the defect shows, 1 if it does not, 2 if the set-up fails.
set -eE
trap 'echo "SET-UP FAILED in line $LINENO"; exit 2' ERR
cd "$(mktemp -d -p /var/tmp)"
vg=repro$$
truncate -s 512M disk
loop=$(losetup -f --show disk)
dmsetup create old$$ --table "0 131072 linear $loop 2048"
dmsetup create new$$ --table "0 131072 linear $loop 262144"
vgcreate $vg /dev/mapper/old$$ /dev/mapper/new$$
lvcreate -y -L 8M -n a $vg /dev/mapper/old$$
head -c 8M /dev/urandom >data
dd if=data of=/dev/$vg/a bs=1M oflag=direct
# Eight sectors in the middle of the volume become unreadable.
dmsetup load old$$ <<END
0 8192 linear $loop 2048
8192 8 error
8200 122872 linear $loop 10248
END
dmsetup resume old$$
code=0
timeout 120 pvmove -i 1 /dev/mapper/old$$ /dev/mapper/new$$ || code=$?

if ((code == 0)) && dd if=/dev/$vg/a of=moved bs=1M iflag=direct && ! cmp data moved; then
  echo "REPRODUCED: pvmove succeeds, and the volume has other data"
else
  echo "NOT REPRODUCED: pvmove ends with code $code"
  exit 1
fi
