{{- if include "lvmd.online" . }}
# The permissions of the reconciler for online snapshots: read the class of a snapshot and
# the claim of a volume and, in one namespace, watch the storages, write their status and read their
# secrets by name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lvmd-reconciler-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents, volumesnapshotclasses]
    verbs: [get]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lvmd-reconciler-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lvmd-reconciler-snapshots
subjects:
  - kind: ServiceAccount
    name: lvmd-reconciler
    namespace: {{ toYaml .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lvmd-reconciler-storages
  namespace: lvmd-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  - apiGroups: [topolvm.io]
    resources: [snapshotbackupstorages]
    verbs: [get, list, watch]
  - apiGroups: [topolvm.io]
    resources: [snapshotbackupstorages/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lvmd-reconciler-storages
  namespace: lvmd-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lvmd-reconciler-storages
subjects:
  - kind: ServiceAccount
    name: lvmd-reconciler
    namespace: {{ toYaml .Release.Namespace }}
{{- end }}
