{{- define "lvmd.controllerNamespace" -}}
{{ .Values.controller.namespace | default .Release.Namespace }}
{{- end }}

{{- /* The image of one of lvmd's programs. Arguments: the root, the program. */}}
{{- define "lvmd.image" }}
{{- $root := first . }}
{{- $tag := $root.Values.image.tag | default $root.Chart.AppVersion }}
{{- if eq (last .) "csi-controller" }}
{{- $tag = $root.Values.image.controllerTag | default (splitList "@" $tag | first) }}
{{- else if eq (last .) "lvmd-installer" }}
{{- $tag = $root.Values.image.installerTag | default (splitList "@" $tag | first) }}
{{- end }}
{{- printf "%s/%s:%s" (trimSuffix "/" $root.Values.image.registry) (last .) $tag }}
{{- end }}

{{- /* The entries of a map that are not empty, on new lines. Arguments: the indent, the map. */}}
{{- define "lvmd.fields" }}
{{- $indent := first . }}
{{- range $key, $value := last . }}
{{- if $value }}{{ dict $key $value | toYaml | nindent $indent }}{{ end }}
{{- end }}
{{- end }}

{{- /* The labels and annotations of a class. Arguments: the class, the annotation of a default. */}}
{{- define "lvmd.classMetadata" }}
{{- $class := first . }}
{{- $annotations := deepCopy ($class.annotations | default dict) }}
{{- if $class.default }}{{ $_ := set $annotations (last .) "true" }}{{ end }}
{{- include "lvmd.fields" (list 2 (dict "annotations" $annotations "labels" $class.labels)) }}
{{- end }}

{{- /* A sidecar's container. Arguments: the root, its key in `sidecars`. The anchors are those of
       the container csi-controller. */}}
{{- define "lvmd.sidecar" }}
{{- $values := (first .).Values }}
{{- $name := last . }}
{{- $own := get $values.sidecars $name -}}
- name: csi-{{ $name }}
  image: {{ trimSuffix "/" $values.sidecars.registry }}/csi-{{ $name }}:{{ $own.tag }}
  imagePullPolicy: {{ $values.image.pullPolicy }}
  args:
    - --csi-address=/csi/csi.sock
    - --leader-election
    # The default of five requests a second binds about one claim a second.
    - --kube-api-qps=50
    - --kube-api-burst=100
    {{- if ne $name "attacher" }}
    # A call waits for the node. After this timeout it is retried, and continues.
    - --timeout=60s
    {{- end }}
    {{- if eq $name "provisioner" }}
    - --default-fstype=ext4
    # Names the claim in each request, for the volume's LVM tag.
    - --extra-create-metadata
    # There is no --strict-topology, because a clone must be on the node of its source,
    # whichever node the scheduler has chosen.
    {{- if include "lvmd.tracksCapacity" (first .) }}
    - --enable-capacity
    # The default of one request a second needs hours for a large cluster.
    - --kube-api-capacity-qps=200
    - --kube-api-capacity-burst=400
    - --capacity-threads=8
    # The owner of the CSIStorageCapacity objects: pod, ReplicaSet, Deployment.
    - --capacity-ownerref-level=2
    {{- end }}
    {{- else if eq $name "resizer" }}
    # Volumes can be expanded while in use, so csi-resizer need not watch all pods.
    - --handle-volume-inuse-error=false
    {{- else if eq $name "snapshotter" }}
    # csi-snapshotter 8.6 notices only at a resync that a snapshot was deleted just as it became
    # ready. The default is 15 minutes, and a resync sends no request.
    - --resync-period=30s
    {{- end }}
    {{- range $own.extraArgs }}
    - {{ quote . }}
    {{- end }}
  {{- if eq $name "provisioner" }}
  env:
    - name: POD_NAME
      valueFrom:
        fieldRef:
          fieldPath: metadata.name
    - name: NAMESPACE
      valueFrom:
        fieldRef:
          fieldPath: metadata.namespace
  {{- end }}
  securityContext: *unprivileged
  {{- include "lvmd.fields" (list 2 (pick $values.sidecars "resources")) }}
  volumeMounts: *socket
{{- end }}

{{- /* A schedule as the JSON that csi-controller reads. Arguments: its name, its values. */}}
{{- define "lvmd.schedule" }}
{{- $schedule := last . }}
{{- $labels := list }}
{{- range $key, $value := $schedule.claimLabels }}
{{- $labels = append $labels (printf "%s=%v" $key $value) }}
{{- end }}
{{- /* Without maxAge, the least frequent field of the cron expression gives an upper bound. */}}
{{- $cron := get (dict "@hourly" "0 * * * *" "@daily" "0 0 * * *" "@midnight" "0 0 * * *"
      "@weekly" "0 0 * * 0" "@monthly" "0 0 1 * *" "@yearly" "0 0 1 1 *" "@annually" "0 0 1 1 *")
      $schedule.cron | default $schedule.cron | replace "?" "*" }}
{{- $fields := regexSplit " +" (trim $cron) -1 }}
{{- $hours := 2 }}
{{- if ne (index $fields 3) "*" }}{{ $hours = 8760 }}
{{- else if ne (index $fields 2) "*" }}{{ $hours = 768 }}
{{- else if ne (index $fields 4) "*" }}{{ $hours = 170 }}
{{- else if regexMatch "^[*]/[0-9]+$" (index $fields 1) }}{{ $hours = add 2 (trimPrefix "*/" (index $fields 1)) }}
{{- else if ne (index $fields 1) "*" }}{{ $hours = 26 }}
{{- end }}
{{- pick $schedule "namespaces" "snapshotClass" "keep" "keepDeleted" | merge (dict "name" (first .)
      "selector" (join "," $labels) "maxAge" ($schedule.maxAge | default (printf "%dh" $hours)))
      | toJson }}
{{- end }}
