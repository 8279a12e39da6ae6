# Examples of StorageClasses; ssd and thin are device classes of lvmd.yaml. Keep
# WaitForFirstConsumer: then the scheduler chooses a node with enough space for the pod and its
# volumes.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: lvmd-thick
provisioner: topolvm.io
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: Delete
parameters:
  topolvm.io/device-class: ssd
---
# Volumes of this class can have snapshots and clones.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: lvmd-thin
provisioner: topolvm.io
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: Delete
parameters:
  topolvm.io/device-class: thin
---
# Without a device class: each node uses the default class of its lvmd.yaml.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: lvmd-xfs
provisioner: topolvm.io
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: Delete
parameters:
  csi.storage.k8s.io/fstype: xfs
