# The configuration of lvmd. Copy this file to /etc/topolvm/lvmd.yaml, edit it, and check it with
# `lvmd check-config /etc/topolvm/lvmd.yaml`. lvmd.yaml(5) describes every key.

# A device class says where a volume is created. lvmd creates neither volume groups nor thin pools.
device-classes:
  # Thick volumes take their whole size from the volume group.
  - name: ssd
    volume-group: vg0
    # Requests without a class get this one.
    default: true
    # lvmd leaves this many GiB of the volume group free.
    spare-gb: 1
    # lvmd overwrites a removed volume, so that the next one cannot read its data.
    erase: zero
    # Until then, `lvmctl undelete` can bring the volume back.
    keep-removed: 24h

  # Thin volumes take space from a pool when they are written. Snapshots and clones need them.
  - name: thin
    volume-group: vg0
    type: thin
    erase: zero
    keep-removed: 24h
    thin-pool:
      name: pool0
      # The sizes of all volumes together may be this multiple of the pool's size.
      overprovision-ratio: 5.0
      # With this key lvmd extends the pool as it fills.
      #autoextend: {threshold-percent: 70, step: 20%, reserve: 1Gi}

# Arguments of mkfs, which a StorageClass or lvmctl selects by name.
#mkfs-option-classes:
#  - name: small-files
#    ext4: ["-i", "4096"]

# With this key lvmd is the CSI driver of a Kubernetes node.
#csi:
#  kubelet-root: /var/lib/kubelet

# Prometheus metrics are off without this key.
#metrics-address: 127.0.0.1:8080
