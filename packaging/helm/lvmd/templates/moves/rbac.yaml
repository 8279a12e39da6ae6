{{- if include "lvmd.moves" . }}
# What csi-controller needs for moves, beyond the rights that it shares with its sidecars.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lvmd-csi-moves
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  - apiGroups: [lvmd.io]
    resources: [volumemoves]
    verbs: [get, list, watch, patch]
  - apiGroups: [lvmd.io]
    resources: [volumemoves/status]
    verbs: [patch]
  # An annotation makes Kubernetes bind a claim to its new PersistentVolume at once.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [patch]
  # A move names a pod that is bound to the old node.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lvmd-csi-moves
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lvmd-csi-moves
subjects:
  - kind: ServiceAccount
    name: lvmd-csi-controller
    namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
{{- end }}
