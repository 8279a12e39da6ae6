{{- /* Helm reads a large number as a float. */}}
{{- define "lvmd.ioLimit" }}{{ kindIs "string" . | ternary . (int64 .) }}{{ end }}
{{- if .Values.controller.enabled }}
{{- range $name, $limits := .Values.volumeAttributesClasses }}
{{- if kindIs "map" $limits }}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata:
  name: {{ toYaml $name }}
driverName: {{ $.Values.driverName }}
# A volume would keep a limit that its new class does not name.
parameters:
  {{- range list "readBytesPerSecond" "writeBytesPerSecond" "readIops" "writeIops" }}
  {{ $.Values.driverName }}/{{ kebabcase . }}: {{ include "lvmd.ioLimit" (get $limits . | default "unlimited") | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
