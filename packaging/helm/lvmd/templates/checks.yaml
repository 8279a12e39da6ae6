{{- /* Refuses an installation or an upgrade that would do harm. Renders no object. */}}
{{- $driver := lookup "storage.k8s.io/v1" "CSIDriver" "" .Values.driverName }}
{{- $definitions := list }}
{{- range list "logicalvolumes.topolvm.io" "logicalvolumes.topolvm.cybozu.com"
      "snapshotbackupstorages.topolvm.io" }}
{{- with lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" . }}
{{- $definitions = append $definitions . }}
{{- end }}
{{- end }}
{{- $controllers := include "lvmd.workloadsWith" (list "Deployment" "topolvm-controller")
      | fromJsonArray }}

{{- /* Kubernetes would choose one of several default StorageClasses by their age. */}}
{{- $defaults := list }}
{{- range $name, $class := .Values.storageClasses }}
{{- if and (kindIs "map" $class) $class.default }}
{{- $defaults = append $defaults $name }}
{{- end }}
{{- end }}
{{- if gt (len $defaults) 1 }}
{{- fail (print "Only one of storageClasses can be the default, but these are: "
      (join ", " $defaults)) }}
{{- end }}

{{- /* TopoLVM's nodes have the topology label, too, and two programs must not serve one node. */}}
{{- if not .Values.migration.fromTopoLVM }}
{{- $signs := list }}
{{- range include "lvmd.workloadsWith" (list "DaemonSet" "topolvm-node") | fromJsonArray }}
{{- $signs = append $signs (printf "DaemonSet %s/%s" .namespace .name) }}
{{- end }}
{{- range $controllers }}
{{- $signs = append $signs (printf "Deployment %s/%s" .namespace .name) }}
{{- end }}
{{- range append $definitions $driver | compact }}
{{- if ne (dig "metadata" "labels" "app.kubernetes.io/part-of" "" .) "lvmd" }}
{{- $signs = append $signs (printf "%s %s" .kind .metadata.name) }}
{{- end }}
{{- end }}
{{- if $signs }}
{{- fail (print "TopoLVM is installed in this cluster (" (join ", " $signs) "). Follow "
      "docs/migration.md, and add --set migration.fromTopoLVM=true.") }}
{{- end }}
{{- end }}

{{- if .Values.controller.enabled }}
{{- range $controllers }}
{{- if .replicas }}
{{- fail (print "TopoLVM's controller and lvmd's would serve the same claims. Follow "
      "docs/migration.md, which first stops TopoLVM's: kubectl --namespace " .namespace
      " scale deployment " .name " --replicas=0") }}
{{- end }}
{{- end }}
{{- /* The scheduler would wait for capacities that nothing publishes. */}}
{{- if and $driver $driver.spec.storageCapacity (not (include "lvmd.tracksCapacity" .))
      (not (include "lvmd.manages" (list . "storage.k8s.io/v1" "CSIDriver" .Values.driverName))) }}
{{- fail (print "The CSIDriver does not belong to this release, and tracks capacity. First run: "
      "kubectl patch csidriver " .Values.driverName ` --patch '{"spec":{"storageCapacity":false}}'`) }}
{{- end }}
{{- if and $driver (ne $driver.spec.attachRequired .Values.controller.attachRequired) }}
{{- fail (print "attachRequired of a CSIDriver cannot be changed. Add --set "
      "controller.attachRequired=" $driver.spec.attachRequired ", or first run: "
      "kubectl delete csidriver " .Values.driverName) }}
{{- end }}
{{- end }}

{{- /* An upgrade deletes what only the previous revision has, unless the live object is marked.
       That would hit a CRD that somebody has replaced or taken over, and with it all volumes. */}}
{{- if .Release.IsUpgrade }}
{{- with include "lvmd.transferCommand" . }}
{{- fail (print "The upgrade cannot update objects that belong to an earlier release of lvmd. "
      "Transfer them first: " .) }}
{{- end }}
{{- if and (not (include "lvmd.moves" .)) (.Capabilities.APIVersions.Has "lvmd.io/v1/VolumeMove") }}
{{- range (lookup "lvmd.io/v1" "VolumeMove" "" "").items }}
{{- if .metadata.finalizers }}
{{- fail (print "Without moves, nothing could end VolumeMove " .metadata.name ". Keep "
      "moves.enabled, or first delete it, which also removes its old copies.") }}
{{- end }}
{{- end }}
{{- end }}
{{- range $definitions }}
{{- if and (ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep")
      (or (not (include "lvmd.managesDefinition" (list $ .metadata.name)))
          (and (eq .spec.names.kind "SnapshotBackupStorage") (not (include "lvmd.online" $)))) }}
{{- fail (print "Protect the CRD " .metadata.name " from deletion before the upgrade: "
      "kubectl annotate crd " .metadata.name " helm.sh/resource-policy=keep") }}
{{- end }}
{{- end }}
{{- end }}
