{{- if values (.Values.backupSchedules | default dict) | compact }}
{{- if not (and .Values.controller.enabled .Values.snapshots.enabled) }}
{{- fail "backupSchedules needs controller.enabled and snapshots.enabled" }}
{{- end }}
{{- $namespace := include "lvmd.controllerNamespace" . | toYaml }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lvmd-backup
  namespace: {{ $namespace }}
  labels:
    app.kubernetes.io/part-of: lvmd
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lvmd-backup
  labels:
    app.kubernetes.io/part-of: lvmd
rules:
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [list, create, delete]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents]
    verbs: [list, patch, delete]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotclasses]
    verbs: [get]
  # The phase of a backup.
  - apiGroups: [topolvm.io, topolvm.cybozu.com]
    resources: [logicalvolumes]
    verbs: [list]
  # Whether the node of a backup is down.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lvmd-backup
  labels:
    app.kubernetes.io/part-of: lvmd
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lvmd-backup}
subjects:
  - kind: ServiceAccount
    name: lvmd-backup
    namespace: {{ $namespace }}
---
# The jobs can neither delete a VolumeSnapshot without the label nor bind a content of another claim.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-backup
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [snapshot.storage.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, DELETE]
        resources: [volumesnapshots]
  matchConditions:
    - name: by-a-schedule
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ include "lvmd.controllerNamespace" . }}:lvmd-backup'
  variables:
    - name: snapshot
      expression: "request.operation == 'DELETE' ? oldObject : object"
  validations:
    - expression: >-
        'lvmd.io/schedule' in variables.snapshot.metadata.?labels.orValue({})
        && has(variables.snapshot.spec.source.persistentVolumeClaimName)
      reason: Forbidden
      message: a schedule may create and delete only snapshots of claims with the label lvmd.io/schedule
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-backup
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  policyName: lvmd-backup
  validationActions: [Deny]
---
# A schedule protects its backups with the policy Retain. The jobs can undo only their own Retain,
# and can change nothing else of a content.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-backup-contents
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [snapshot.storage.k8s.io]
        apiVersions: ["*"]
        operations: [UPDATE, DELETE]
        resources: [volumesnapshotcontents]
  matchConditions:
    - name: by-a-schedule
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ include "lvmd.controllerNamespace" . }}:lvmd-backup'
  variables:
    - name: after
      expression: "request.operation == 'DELETE' ? oldObject : object"
    - name: maps
      expression: >-
        [oldObject, variables.after].map(one, {'labels': dyn(one.metadata.?labels.orValue({})),
        'annotations': dyn(one.metadata.?annotations.orValue({})), 'spec': dyn(one.spec)})
    - name: wasOwn
      expression: >-
        'lvmd.io/retained-by-schedule' in variables.maps[0].annotations
        && 'lvmd.io/schedule' in variables.maps[0].labels
    - name: isNew
      expression: "!('lvmd.io/schedule-record' in variables.maps[0].annotations)"
  validations:
    - expression: >-
        oldObject.spec.driver == '{{ .Values.driverName }}' && (variables.isNew
        ? has(oldObject.spec.source.volumeHandle) : 'lvmd.io/schedule' in variables.maps[0].labels)
      reason: Forbidden
      message: a schedule may change only the contents of its own backups
    - expression: >-
        variables.wasOwn || (request.operation == 'UPDATE'
        && (oldObject.spec.deletionPolicy == 'Delete' || (variables.after.spec.deletionPolicy == 'Retain'
        && !('lvmd.io/retained-by-schedule' in variables.maps[1].annotations))))
      reason: Forbidden
      message: a schedule may delete only a content whose policy Retain it has set itself
    - expression: >-
        ['labels', 'annotations', 'spec'].all(part, variables.maps.all(one, one[part].all(key,
        key in ['lvmd.io/schedule', 'lvmd.io/schedule-record', 'deletionPolicy',
        'snapshot.storage.kubernetes.io/volumesnapshot-being-deleted']
        || (key == 'lvmd.io/retained-by-schedule' && variables.isNew)
        || variables.maps[0][part][?key] == variables.maps[1][part][?key])))
        && ('lvmd.io/schedule-record' in variables.maps[1].annotations)
        && variables.after.metadata.?finalizers == oldObject.metadata.?finalizers
        && variables.after.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
      reason: Forbidden
      message: a schedule may change only its label, its annotations and the policy of a content
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-backup-contents
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  policyName: lvmd-backup-contents
  validationActions: [Deny]
{{- range $name, $schedule := .Values.backupSchedules }}
{{- if $schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: lvmd-backup-{{ $name }}
  namespace: {{ $namespace }}
  labels:
    app.kubernetes.io/name: lvmd-backup
    app.kubernetes.io/part-of: lvmd
spec:
  schedule: {{ quote $schedule.cron }}
  timeZone: {{ $schedule.timeZone | default "Etc/UTC" | quote }}
  suspend: {{ $schedule.suspend | default false }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry would also back up the claims that have succeeded.
      backoffLimit: 0
      # A pod that cannot start, or whose node is gone, must not block all later runs.
      activeDeadlineSeconds: 1800
      template:
        metadata:
          labels:
            app.kubernetes.io/name: lvmd-backup
            app.kubernetes.io/part-of: lvmd
        spec:
          serviceAccountName: lvmd-backup
          restartPolicy: Never
          enableServiceLinks: false
          {{- include "lvmd.fields" (list 10 (dict "imagePullSecrets" $.Values.image.pullSecrets)) }}
          {{- include "lvmd.fields" (list 10 (pick $.Values.controller "nodeSelector" "tolerations")) }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: {{ include "lvmd.image" (list $ "csi-controller") }}
              imagePullPolicy: {{ $.Values.image.pullPolicy }}
              args:
                - --driver-name={{ $.Values.driverName }}
                - {{ print "--run-backup-schedule=" (include "lvmd.schedule" (list $name $schedule)) | quote }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              {{- include "lvmd.fields" (list 14 (pick $.Values.controller "resources")) }}
{{- end }}
{{- end }}
{{- end }}
