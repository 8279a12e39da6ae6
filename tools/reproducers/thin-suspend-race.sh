#!/bin/bash
# The suspension of a full thin pool without a flush can wait for a queued write. Needs python3 and
# two CPUs. This is a race, so one run can miss it.
#
# Expected: the suspension returns at once, so that lvextend can add space.
# Actual: it blocks until no_space_timeout expires, and the queued writes fail.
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
echo 20 >/sys/module/dm_thin_pool/parameters/no_space_timeout
lvcreate -V 512M -n a $vg/pool
dd if=/dev/zero of=/dev/$vg/a bs=1M count=32 oflag=direct
udevadm settle
python3 - $vg <<'END' >longest
import fcntl, os, struct, subprocess, sys, time
vg = sys.argv[1]
volume = os.open(f"/dev/{vg}/a", os.O_WRONLY)
for chunk in range(512, 4512):
    os.pwrite(volume, b"x" * 4096, chunk << 16)
subprocess.Popen(["sync", f"/dev/{vg}/a"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
status = ["dmsetup", "status", "--noflush", f"{vg}-pool-tpool"]
while b"out_of_data_space" not in subprocess.check_output(status):
    time.sleep(0.2)
# Each resumption submits the queued writes again, so they meet the next suspension.
control = os.open("/dev/mapper/control", os.O_RDWR)
name, longest, deadline = f"{vg}-pool-tpool".encode(), 0, time.monotonic() + 60
for attempt in range(2000):
    for flags in (0xC02, 0):  # Suspend without a flush, as lvextend does, and resume.
        begin = time.monotonic()
        request = struct.pack("5I2iI16x264s", 4, 0, 0, 312, 312, 0, 0, flags, name)
        fcntl.ioctl(control, 0xC138FD06, request)  # DM_DEV_SUSPEND
        if flags:
            longest = max(longest, time.monotonic() - begin)
    if longest > 10 or time.monotonic() > deadline:
        break
    time.sleep(attempt % 10 / 200)
print(int(longest))
END

if (($(<longest) >= 10)); then
  echo "REPRODUCED: a suspension takes $(<longest) s, and no_space_timeout is 20 s"
else
  echo "NOT REPRODUCED: no suspension blocks"
  exit 1
fi
