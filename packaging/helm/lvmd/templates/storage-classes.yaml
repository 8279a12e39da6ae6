{{- if .Values.controller.enabled }}
{{- range $name, $class := .Values.storageClasses }}
{{- if kindIs "map" $class }}
{{- $parameters := deepCopy ($class.parameters | default dict) }}
{{- with $class.deviceClass }}
{{- $_ := set $parameters (print $.Values.driverName "/device-class") . }}
{{- end }}
{{- with $class.fsType }}
{{- $_ := set $parameters "csi.storage.k8s.io/fstype" . }}
{{- end }}
{{- with $class.encryption }}
{{- $_ := set $parameters (print $.Values.driverName "/encrypted") "true" }}
{{- $_ := set $parameters "csi.storage.k8s.io/node-stage-secret-name" .secretName }}
{{- $_ := set $parameters "csi.storage.k8s.io/node-stage-secret-namespace"
      (.secretNamespace | default "${pvc.namespace}") }}
{{- end }}
{{- with $class.mkfsOptionClass }}
{{- $_ := set $parameters (print $.Values.driverName "/mkfs-option-class") . }}
{{- end }}
{{- range $key, $limit := $class.ioLimits }}
{{- $_ := set $parameters (print $.Values.driverName "/" (kebabcase $key))
      (include "lvmd.ioLimit" $limit) }}
{{- end }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ toYaml $name }}
  {{- include "lvmd.classMetadata" (list $class "storageclass.kubernetes.io/is-default-class") }}
provisioner: {{ $.Values.driverName }}
volumeBindingMode: {{ $class.volumeBindingMode | default "WaitForFirstConsumer" }}
allowVolumeExpansion: {{ dig "allowVolumeExpansion" true $class }}
reclaimPolicy: {{ $class.reclaimPolicy | default "Delete" }}
{{- include "lvmd.fields" (list 0
      (dict "mountOptions" $class.mountOptions "parameters" $parameters
        "allowedTopologies" $class.allowedTopologies)) }}
{{- end }}
{{- end }}
{{- end }}
