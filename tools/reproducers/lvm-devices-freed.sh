#!/bin/bash
# liblvm2cmd uses the list of --devices after it has freed it. Needs python3.
#
# Expected: a process can run several commands with --devices.
# Actual: a later command crashes or fails. MALLOC_PERTURB_ makes the use of freed memory visible.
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
cat >run.py <<'END'
import ctypes, sys
lvm = ctypes.CDLL("liblvm2cmd.so.2.03")
lvm.lvm2_init.restype = ctypes.c_void_p
handle = ctypes.c_void_p(lvm.lvm2_init())
for command in sys.argv[1:]:
    print(command, flush=True)
    if lvm.lvm2_run(handle, command.encode()) != 1:
        sys.exit(1)
END
commands() {
  MALLOC_PERTURB_=165 timeout 90 python3 run.py "vgs $1 $vg" "vgs $1 $vg" \
    "lvcreate $1 -an -Zn -l 1 $vg" "lvs $1 $vg" "vgs $vg" "vgs $1 $vg"
}
commands ""
vgs --devices "$loop" $vg
code=0
commands "--devices $loop" || code=$?

if ((code != 0)); then
  echo "REPRODUCED: the commands end with code $code, but only with --devices"
else
  echo "NOT REPRODUCED: all commands succeed"
  exit 1
fi
