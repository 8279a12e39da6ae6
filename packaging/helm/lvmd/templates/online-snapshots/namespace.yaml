{{- if and (include "lvmd.online" .) (include "lvmd.manages" (list . "v1" "Namespace" "lvmd-snapshots")) }}
# The namespace of the storages and their secrets. The reconciler can read every secret in it, so do
# not put other secrets there.
apiVersion: v1
kind: Namespace
metadata:
  name: lvmd-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    {{- include "lvmd.keep" $ | nindent 4 }}
{{- end }}
