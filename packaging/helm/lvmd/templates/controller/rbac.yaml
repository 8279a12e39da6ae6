{{- if .Values.controller.enabled }}
# The service account of csi-controller and its sidecars, which run in one pod, and its permissions.
# It can read no secret and no pod of another namespace. admission-policy.yaml restricts the writes
# to LogicalVolumes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lvmd-csi-controller
  namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
  labels:
    app.kubernetes.io/part-of: lvmd
automountServiceAccountToken: false
---
# What csi-controller itself does.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lvmd-csi-controller
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  - apiGroups: [{{ .Values.driverName }}]
    resources: [logicalvolumes]
    verbs: [get, list, watch, create, patch, delete]
  # The claim of each volume, which the node keeps for a recovery of the cluster.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, watch]
  # The free capacity of the nodes, and whether a node is deleted.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  {{- if .Values.controller.deletedNodes.deleteClaims }}
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [delete]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lvmd-csi-controller
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lvmd-csi-controller
subjects:
  - kind: ServiceAccount
    name: lvmd-csi-controller
    namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
---
# What the sidecars do, with the flags of deployment.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lvmd-csi-sidecars
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  # csi-provisioner creates and deletes the PersistentVolumes. csi-resizer writes their new size.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, watch, create, patch, delete]
  # csi-provisioner removes the scheduler's choice if the node has no space, and protects the claim
  # that is the source of a clone.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, update]
  # csi-resizer reports the expansion.
  - apiGroups: [""]
    resources: [persistentvolumeclaims/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # The topology, for csi-provisioner.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes, storageclasses]
    verbs: [get, list, watch]
  # The IO limits of a claim, for csi-provisioner and csi-resizer.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattributesclasses]
    verbs: [get, list, watch]
  # csi-provisioner protects the snapshot from which a volume is created.
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [get, list, watch, update]
  # csi-snapshotter takes and deletes the snapshots.
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotclasses]
    verbs: [get, list, watch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents]
    verbs: [get, list, watch, patch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents/status]
    verbs: [update, patch]
  {{- if .Values.controller.attachRequired }}
  # csi-attacher writes the result of an attachment, and a finalizer. csi-provisioner removes no
  # volume that is attached.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [list, watch, patch]
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments/status]
    verbs: [patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lvmd-csi-sidecars
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lvmd-csi-sidecars
subjects:
  - kind: ServiceAccount
    name: lvmd-csi-controller
    namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lvmd-csi-sidecars
  namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  # The election of a leader, one lease for each sidecar.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [storage.k8s.io]
    resources: [csistoragecapacities]
    verbs: [get, list, watch, create, update, delete]
  # csi-provisioner looks for the Deployment of its pod: it owns the CSIStorageCapacity objects.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lvmd-csi-sidecars
  namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lvmd-csi-sidecars
subjects:
  - kind: ServiceAccount
    name: lvmd-csi-controller
    namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
{{- end }}
