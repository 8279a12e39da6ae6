#!/usr/bin/env bash
# Shows the three ways to drive lvmd: lvmctl, gRPC, and a manifest for the reconciler. Then undoes a
# removal. `./dev demo` runs this script in the test VM.
set -euo pipefail
# shellcheck source=telling.sh
. "$(dirname "${BASH_SOURCE[0]}")/telling.sh"
mounts=/run/lvmd/mounts
socket=unix:///run/topolvm/lvmd.sock
manifest=/etc/lvmd-reconciler/cache.yaml
status=/var/lib/lvmd-reconciler/cache.status.yaml

# Repeats a command until it succeeds, for at most two minutes.
await() {
  local deadline=$((SECONDS + 120))
  until "$@" &>/dev/null; do
    ((SECONDS < deadline)) || { echo "demo: this has not become true: $*" >&2; return 1; }
    sleep 0.5
  done
}

say "One command turns an empty disk into two device classes, and starts lvmd"
run lvmctl setup --disk /dev/disk/by-id/virtio-data0 --yes

say "A thin volume with a file"
run lvmctl create data 1Gi --class thin
run lvmctl mount data --format ext4
echo hello >$mounts/data/file
run lvmctl list

say "The volume and its file system grow while they are in use"
run lvmctl resize data 2Gi
run df -h $mounts/data

say "A snapshot keeps the file after its deletion"
run lvmctl snapshot data monday
run rm $mounts/data/file
run lvmctl mount monday
run grep hello $mounts/monday/file
run cp $mounts/monday/file $mounts/data/
run lvmctl unmount monday
run lvmctl remove monday --yes

say "Any client can call TopoLVM's VGService and LVService on the socket"
run grpcurl -plaintext -d '{"device_class":"thick"}' $socket proto.VGService/GetFreeBytes
run grpcurl -plaintext -d '{"name":"logs","size_bytes":104857600}' $socket proto.LVService/CreateLV
run grpcurl -plaintext -d '{"name":"logs"}' $socket proto.LVService/RemoveLV

say "The reconciler has no privileges. It asks lvmd for what LogicalVolume objects describe"
# By default, a manifest must be missing for a minute before its volume is removed.
mkdir /run/systemd/system/lvmd-reconciler.service.d
systemctl cat lvmd-reconciler | sed -n 's/^ExecStart=.*/[Service]\nExecStart=\n& --delete-after=2s/p' \
  >/run/systemd/system/lvmd-reconciler.service.d/demo.conf
run systemctl start lvmd-reconciler
cat >$manifest <<'END'
apiVersion: topolvm.io/v1
kind: LogicalVolume
metadata: {name: cache}
spec: {deviceClass: thin, size: 100Mi}
END
run cat $manifest
await grep 'currentSize: 100Mi' $status
run grep -E 'volumeID|currentSize' $status
run grep -E '^(Name|Uid|CapEff)' "/proc/$(systemctl show -P MainPID lvmd-reconciler)/status"
volume=$(awk '/volumeID/ {print $2}' $status)

say "The volume follows its manifest: it grows, and it is removed"
run sed -i s/100Mi/200Mi/ $manifest
await grep 'currentSize: 200Mi' $status
run lvmctl list
run rm $manifest
await sh -c "lvmctl list --removed | grep $volume"
run lvmctl list

say "A removal can be undone for a day"
run lvmctl unmount data
run lvmctl remove data --yes
run lvmctl list --removed
run lvmctl undelete data
run lvmctl mount data
run grep hello $mounts/data/file
run lvmctl status
say "The demo took $SECONDS s."
