# What Kubernetes' tests of external storage may expect of lvmd. They leave out what is not here.
StorageClass:
  FromExistingClassName: thin
SnapshotClass:
  FromExistingClassName: lvmd
VolumeAttributesClass:
  FromExistingClassName: limited
DriverInfo:
  Name: topolvm.io
  Capabilities:
    block: true
    capacity: true
    controllerExpansion: true
    exec: true
    fsGroup: true
    multiplePVsSameID: true
    multipods: true
    nodeExpansion: true
    offlineExpansion: true
    onlineExpansion: true
    persistence: true
    pvcDataSource: true
    readWriteOncePod: true
    singleNodeVolume: true
    snapshotDataSource: true
    topology: true
    volumeLimits: true
    # A volume is on one node, so not for pods on several.
    RWX: false
    capReadOnlyMany: false
    # csi-controller does not serve these calls.
    groupSnapshot: false
    snapshotMetadata: false
    # The CSIDriver object does not declare it.
    seLinuxMount: false
    # kubelet sets the group of the files, not the driver.
    volumeMountGroup: false
  # The tests have none for btrfs. "" is the default.
  SupportedFsType: {"": {}, ext4: {}, xfs: {}, btrfs: {}}
  SupportedMountOption: {noatime: {}}
  # mkfs.xfs makes no smaller file system than 300 MiB.
  SupportedSizeRange: {Min: 320Mi}
  MaxFileSize: 104857600
  TopologyKeys: [topology.topolvm.io/node]
  StressTestOptions: {NumPods: 4, NumRestarts: 3}
  VolumeSnapshotStressTestOptions: {NumPods: 3, NumSnapshots: 2}
