{{- if and .Values.controller.enabled .Values.snapshots.enabled }}
{{- $served := .Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1/VolumeSnapshotClass" }}
{{- range $name, $class := .Values.snapshots.classes }}
{{- /* `helm template` knows no API, so only the class that nobody has asked for depends on it. */}}
{{- $isBuiltIn := and (eq $name "lvmd-thin") (deepEqual $class (dict "deletionPolicy" "Delete")) }}
{{- if and (kindIs "map" $class) (or $served (not $isBuiltIn)) }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ toYaml $name }}
  {{- include "lvmd.classMetadata" (list $class "snapshot.storage.kubernetes.io/is-default-class") }}
driver: {{ $.Values.driverName }}
deletionPolicy: {{ $class.deletionPolicy | default "Delete" }}
{{- include "lvmd.fields" (list 0 (pick $class "parameters")) }}
{{- end }}
{{- end }}
{{- end }}
