#!/bin/bash
# liblvm2cmd keeps its list of active devices from one command to the next. Needs python3.
#
# Expected: lvextend expands a volume that another process has activated since the last command.
# Actual: it succeeds and changes the metadata, but the device keeps its size.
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
lvcreate -y -L 4M -n other $vg
lvcreate -an -Zn -L 4M -n a $vg
python3 - $vg <<'END'
import ctypes, subprocess, sys
vg = sys.argv[1]
lvm = ctypes.CDLL("liblvm2cmd.so.2.03")
lvm.lvm2_init.restype = ctypes.c_void_p
handle = ctypes.c_void_p(lvm.lvm2_init())
assert lvm.lvm2_run(handle, f"lvs {vg}".encode()) == 1
subprocess.run(["lvchange", "-ay", f"{vg}/a"], check=True)
assert lvm.lvm2_run(handle, f"lvextend -L 8M {vg}/a".encode()) == 1
END
size=$(blockdev --getsize64 /dev/$vg/a)

if ((size != 8 << 20)); then
  echo "REPRODUCED: lvextend to 8 MiB succeeds, but the device has $size bytes"
else
  echo "NOT REPRODUCED: the device has its new size"
  exit 1
fi
