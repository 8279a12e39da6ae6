{{- range $name, $storage := .Values.backupStorages }}
{{- if $storage }}
{{- if not (and $.Values.controller.enabled $.Values.snapshots.enabled) }}
{{- fail "backupStorages needs controller.enabled and snapshots.enabled" }}
{{- end }}
{{- if get ($.Values.snapshots.classes | default dict) $name }}
{{- fail (printf "backupStorages.%s creates the class that snapshots.classes.%s names too: rename one" $name $name) }}
{{- end }}
---
apiVersion: topolvm.io/v1
kind: SnapshotBackupStorage
metadata:
  name: {{ toYaml $name }}
  namespace: lvmd-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
    app.kubernetes.io/managed-by: {{ $.Release.Service }}
  annotations:
    # Backups need their storage.
    {{- include "lvmd.keep" $ | nindent 4 }}
    {{- if not ($.Capabilities.APIVersions.Has "topolvm.io/v1/SnapshotBackupStorage") }}
    # Helm can create an object together with its CRD only as a hook. The next upgrade adopts it.
    helm.sh/hook: post-install,post-upgrade
    meta.helm.sh/release-name: {{ toYaml $.Release.Name }}
    meta.helm.sh/release-namespace: {{ toYaml $.Release.Namespace }}
    {{- end }}
spec:
  {{- omit $storage "deletionPolicy" | toYaml | nindent 2 }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ toYaml $name }}
driver: {{ $.Values.driverName }}
deletionPolicy: {{ $storage.deletionPolicy | default "Delete" }}
parameters:
  topolvm.io/snapshotMode: online
  topolvm.io/snapshotStorageName: {{ toYaml $name }}
  topolvm.io/snapshotStorageNamespace: lvmd-snapshots
{{- end }}
{{- end }}
