# The defaults match the nodes that `lvmctl setup --kubernetes` has prepared.
# docs/reference/helm.md describes the values.

# The images of lvmd-reconciler, csi-controller and the installer.
image:
  # `localhost` stands for images that you have imported on every node.
  # docs/reference/helm.md describes how to copy them to a registry.
  registry: localhost
  # The default is the chart's appVersion. TAG@sha256:DIGEST pins the image of lvmd-reconciler.
  tag: ""
  # The same for csi-controller and the installer. The default is `tag` without its digest.
  controllerTag: ""
  installerTag: ""
  # These two apply to the sidecars, too.
  pullPolicy: IfNotPresent
  pullSecrets: []

# Equal to csi.driver-name in lvmd.yaml: topolvm.io, or TopoLVM's former name topolvm.cybozu.com.
driverName: topolvm.io

migration:
  # Required where TopoLVM is installed. lvmd-reconciler then runs only on the nodes with the label
  # lvmd.io/node=true.
  fromTopoLVM: false

# Installs lvmd's package on the nodes, and sets each node up once. It adds a privileged init
# container, so whoever can change its DaemonSet is root on the nodes.
installer:
  enabled: false
  # Blank disks, as paths or patterns below /dev/disk, such as /dev/disk/by-id/nvme-Samsung_*.
  disks: []
  # Keeps all data on pairs of these disks. The nodes need the package mdadm.
  mirror: false
  # An existing volume group, or the name of the new one; the default is lvmd.
  volumeGroup: ""
  # For a trial without disks: the size of a file, such as 10Gi.
  loop: ""
  # As the options --thin-pool, --pool-size and --kubelet-root of `lvmctl setup`.
  thinPool: ""
  poolSize: ""
  kubeletRoot: ""
  nodeSelector:
    kubernetes.io/os: linux
  tolerations: []

reconciler:
  # The GID of the group lvmd on the nodes, which `getent group lvmd` shows.
  groupID: 475
  extraArgs: []
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 64Mi}
  nodeSelector: {}
  # Volumes must be created and removed on cordoned and tainted nodes, too.
  tolerations:
    - operator: Exists
  priorityClassName: system-node-critical
  podAnnotations: {}
  podLabels: {}

controller:
  # If false, the chart installs no CSI driver and no classes.
  enabled: true
  # The default is the namespace of the release. The chart creates any other namespace with the Pod
  # Security level `restricted`.
  namespace: ""
  replicas: 2
  # Adds csi-attacher, for clusters that need VolumeAttachment objects.
  attachRequired: false
  storageCapacityTracking:
    # The scheduler chooses only nodes that have reported enough space. Turn it off if the cluster
    # autoscaler must add nodes for new claims.
    enabled: true
  deletedNodes:
    # After a Node has been absent for this long, the deletion of its volumes no longer waits for it.
    gracePeriod: 1h
    # Then also delete its claims, so that a StatefulSet gets new, empty ones on another node.
    deleteClaims: false
  extraArgs: []
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}
  nodeSelector:
    kubernetes.io/os: linux
  affinity: {}
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
  priorityClassName: system-cluster-critical
  podAnnotations: {}
  podLabels: {}

# The containers of the Kubernetes project in the pods of csi-controller. extraArgs follow the
# chart's own flags, so they override them.
sidecars:
  registry: registry.k8s.io/sig-storage
  # Of each sidecar.
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 512Mi}
  provisioner: {tag: v6.3.0, extraArgs: []}
  resizer: {tag: v2.2.0, extraArgs: []}
  snapshotter: {tag: v8.6.0, extraArgs: []}
  attacher: {tag: v4.12.0, extraArgs: []}

# By name. To omit one of these, set it to null. The other keys of a class are default, fsType,
# reclaimPolicy, volumeBindingMode, mountOptions, parameters, mkfsOptionClass, ioLimits,
# annotations, labels, allowVolumeExpansion, allowedTopologies, and
# encryption: {secretName: NAME, secretNamespace: NAMESPACE}.
storageClasses:
  lvmd-thick:
    deviceClass: thick
  lvmd-thin:
    deviceClass: thin

# IO limits that a claim can change to while it is in use, by name. They need Kubernetes 1.34. Like
# ioLimits above, each has any of readBytesPerSecond, writeBytesPerSecond, readIops and writeIops.
volumeAttributesClasses: {}

snapshots:
  # Runs csi-snapshotter.
  enabled: true
  # VolumeSnapshotClasses by name. The chart creates this one only if the cluster serves that kind.
  # The other keys of a class are default, parameters, annotations and labels.
  classes:
    lvmd-thin:
      deletionPolicy: Delete
  # Lets the reconcilers store snapshots in a restic repository.
  online: false

moves:
  # Lets claims move to other nodes and classes. Adds the kind VolumeMove, its rights, and a
  # NetworkPolicy. docs/guides/move-claims.md has an example.
  enabled: false

# Where backups go, by name. Each entry is the spec of a SnapshotBackupStorage, and also creates a
# VolumeSnapshotClass of its name, whose deletionPolicy it can set. It implies snapshots.online.
backupStorages: {}

# Regular backups, by the name of the schedule. docs/guides/schedule-backups.md has an example.
# A schedule needs `cron`, `claimLabels`, `snapshotClass` and `keep` (last, hourly, daily, weekly).
# Its other keys are namespaces, timeZone, suspend, maxAge and keepDeleted.
backupSchedules: {}

monitoring:
  # These two need the CRDs of the Prometheus Operator.
  podMonitors: false
  rules: false
  # The labels by which your Prometheus selects PodMonitors and rules.
  labels: {}
  # A ConfigMap with the Grafana dashboard, and the labels by which your Grafana finds it.
  dashboard: false
  dashboardLabels:
    grafana_dashboard: "1"
