#!/bin/bash
# thin_restore writes a count of free blocks that hides a later extension from the kernel.
#
# Expected: after a restore and an extension to 128 MiB, the pool holds 100 MiB.
# Actual: the write fails or blocks, although the pool reports free chunks.
#
# Run this as root in a disposable VM only, because it does not clean up.
# Exit code: 0 if the defect shows, 1 if it does not, 2 if the set-up fails.
set -eE
trap 'echo "SET-UP FAILED in line $LINENO"; exit 2' ERR
cd "$(mktemp -d -p /var/tmp)"
modprobe dm-thin-pool
truncate -s 8M metadata
truncate -s 128M data
cat >pool.xml <<END
<superblock uuid="" time="0" transaction="1" data_block_size="128" nr_data_blocks="512">
  <device dev_id="1" mapped_blocks="1" transaction="0" creation_time="0" snap_time="0">
    <single_mapping origin_block="0" data_block="0" time="0"/>
  </device>
</superblock>
END
thin_restore -i pool.xml -o metadata
devices="$(losetup -f --show metadata) $(losetup -f --show data)"
# The metadata describes 32 MiB, so this table extends the pool.
dmsetup create pool$$ --table "0 262144 thin-pool $devices 128 0 1 error_if_no_space"
dmsetup create thin$$ --table "0 262144 thin /dev/mapper/pool$$ 1"
dd if=/dev/zero of=/dev/mapper/thin$$ bs=1M count=100 oflag=direct &>dd.log &
timeout 60 tail --pid $! -f /dev/null || true
cat dd.log
used=$(dmsetup status --noflush pool$$ | cut -d' ' -f6)

if ! grep -q '^104857600 bytes' dd.log; then
  echo "REPRODUCED: the write does not complete, with $used chunks in use"
else
  echo "NOT REPRODUCED: the pool uses its new space"
  exit 1
fi
