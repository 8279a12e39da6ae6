# An example of a VolumeSnapshotClass, for volumes of a thin device class. The cluster needs the
# CRDs and the controller of external-snapshotter. For snapshots that are stored in a
# repository, see docs/kubernetes.md, "Online snapshots".
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: lvmd-thin
driver: topolvm.io
deletionPolicy: Delete
