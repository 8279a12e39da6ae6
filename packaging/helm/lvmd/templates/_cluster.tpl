{{- /* What the chart reads from the cluster. With `helm template`, every lookup finds nothing. */}}

{{- /* "true" if a cluster-scoped object does not exist or belongs to this release. The chart leaves
       any other object as it is. Arguments: the root, apiVersion, kind, name. */}}
{{- define "lvmd.manages" }}
{{- $release := (first .).Release }}
{{- $found := lookup (index . 1) (index . 2) "" (index . 3) }}
{{- $annotations := dig "metadata" "annotations" dict $found }}
{{- if or (not $found) (and
      (eq (get $annotations "meta.helm.sh/release-name") $release.Name)
      (eq (get $annotations "meta.helm.sh/release-namespace") $release.Namespace)) }}true{{ end }}
{{- end }}

{{- /* The same for a CRD. Arguments: the root, the name. */}}
{{- define "lvmd.managesDefinition" }}
{{- include "lvmd.manages"
      (list (first .) "apiextensions.k8s.io/v1" "CustomResourceDefinition" (last .)) }}
{{- end }}

{{- /* As JSON, those of the workloads of a kind that have a container of this name. Arguments: the
       kind, the name. The names of TopoLVM's workloads depend on its release. */}}
{{- define "lvmd.workloadsWith" }}
{{- $container := last . }}
{{- $found := list }}
{{- range $workload := (lookup "apps/v1" (first .) "" "").items }}
{{- range $workload.spec.template.spec.containers }}
{{- if eq .name $container }}
{{- $found = append $found (dict "name" $workload.metadata.name
      "namespace" $workload.metadata.namespace "replicas" $workload.spec.replicas) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{- /* "true" if the reconcilers make backups. */}}
{{- define "lvmd.online" }}
{{- if or .Values.snapshots.online (values (.Values.backupStorages | default dict) | compact) }}true{{ end }}
{{- end }}

{{- /* "true" if moves are enabled. The values of an older release lack the key. */}}
{{- define "lvmd.moves" }}
{{- if and (.Values.moves).enabled .Values.controller.enabled }}true{{ end }}
{{- end }}

{{- /* "true" if the scheduler uses the nodes' capacity. The values of an older release lack the key. */}}
{{- define "lvmd.tracksCapacity" }}
{{- if dig "storageCapacityTracking" "enabled" true .Values.controller }}true{{ end }}
{{- end }}

{{- /* The annotations with which Helm, Argo CD and Flux do not delete an object. */}}
{{- define "lvmd.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{- /* The command that transfers the objects that an earlier release of lvmd has left to this one,
       or nothing. An object that kubectl has applied since is updated that way. */}}
{{- define "lvmd.transferCommand" }}
{{- $crd := list "apiextensions.k8s.io/v1" "CustomResourceDefinition" }}
{{- $objects := list (append $crd "logicalvolumes.topolvm.io")
      (append $crd "logicalvolumes.topolvm.cybozu.com") }}
{{- if include "lvmd.online" . }}
{{- $objects = concat $objects (list (append $crd "snapshotbackupstorages.topolvm.io")
      (list "v1" "Namespace" "lvmd-snapshots")) }}
{{- end }}
{{- if include "lvmd.moves" . }}
{{- $objects = append $objects (append $crd "volumemoves.lvmd.io") }}
{{- end }}
{{- range list "ValidatingAdmissionPolicy" "ValidatingAdmissionPolicyBinding" }}
{{- $objects = append $objects (list "admissionregistration.k8s.io/v1" . "lvmd-deletion") }}
{{- end }}
{{- $names := list }}
{{- range $objects }}
{{- $found := lookup (first .) (index . 1) "" (last .) }}
{{- $annotations := dig "metadata" "annotations" dict $found }}
{{- if and (not (include "lvmd.manages" (prepend . $)))
      (eq (dig "metadata" "labels" "app.kubernetes.io/part-of" "" $found) "lvmd")
      (hasKey $annotations "meta.helm.sh/release-name")
      (not (hasKey $annotations "kubectl.kubernetes.io/last-applied-configuration")) }}
{{- $names = append $names (printf "%s/%s" (lower (index . 1)) (last .)) }}
{{- end }}
{{- end }}
{{- if $names }}
{{- print "kubectl annotate --overwrite " (join " " $names) " meta.helm.sh/release-name="
      .Release.Name " meta.helm.sh/release-namespace=" .Release.Namespace }}
{{- end }}
{{- end }}
