{{- $api := "admissionregistration.k8s.io/v1" }}
{{- if include "lvmd.manages" (list . $api "ValidatingAdmissionPolicy" "lvmd-deletion") }}
# The deletion of a CRD deletes all its objects, and no admission policy sees those deletions. The
# namespace lvmd-snapshots has the passwords without which no backup can be read.
apiVersion: {{ $api }}
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-deletion
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    {{- include "lvmd.keep" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [customresourcedefinitions]
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [namespaces]
  matchConditions:
    # resourceNames would not match the deletion of a collection.
    - name: holds-data
      expression: >-
        oldObject.metadata.name in ['logicalvolumes.topolvm.io',
        'logicalvolumes.topolvm.cybozu.com', 'snapshotbackupstorages.topolvm.io',
        'volumemoves.lvmd.io', 'lvmd-snapshots']
  validations:
    - expression: >-
        has(oldObject.metadata.deletionTimestamp)
        || oldObject.metadata.?annotations[?'lvmd.io/allow-deletion'].orValue('') == 'true'
      reason: Forbidden
      messageExpression: >-
        'volumes or backups may depend on it. To delete it anyway, first run: kubectl annotate '
        + request.resource.resource + ' ' + oldObject.metadata.name + ' lvmd.io/allow-deletion=true'
{{- end }}
{{- if include "lvmd.manages" (list . $api "ValidatingAdmissionPolicyBinding" "lvmd-deletion") }}
---
apiVersion: {{ $api }}
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-deletion
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    {{- include "lvmd.keep" . | nindent 4 }}
spec:
  policyName: lvmd-deletion
  validationActions: [Deny]
{{- end }}
