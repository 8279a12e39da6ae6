{{- if include "lvmd.online" . }}
# Restricts the permission to patch the status of a storage. A reconciler can only write the result
# of the node to which its token is bound. So a compromised reconciler cannot write results of other
# nodes. A policy cannot read the time, so it only compares the times in the old and the new status.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-reconciler-storages
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [topolvm.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [snapshotbackupstorages, snapshotbackupstorages/*]
  matchConditions:
    # Applies to the service account in any namespace.
    - name: by-the-reconciler
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:')
        && request.userInfo.username.endsWith(':lvmd-reconciler')
  variables:
    - name: node
      expression: >-
        has(request.userInfo.extra)
        && 'authentication.kubernetes.io/node-name' in request.userInfo.extra
        ? request.userInfo.extra['authentication.kubernetes.io/node-name'][0] : ''
    - name: isStatus
      expression: >-
        request.operation == 'UPDATE' && has(request.subResource) && request.subResource == 'status'
    - name: hadStatus
      expression: variables.isStatus && has(oldObject.status)
    - name: oldNode
      expression: "variables.hadStatus && has(oldObject.status.node) ? oldObject.status.node : ''"
    - name: newNode
      expression: >-
        variables.isStatus && has(object.status) && has(object.status.node) ? object.status.node : ''
    - name: isOutdated
      expression: >-
        !variables.hadStatus || !has(oldObject.status.observedGeneration)
        || oldObject.status.observedGeneration != oldObject.metadata.generation
    - name: isLate
      expression: >-
        variables.hadStatus && has(oldObject.status.phase) && oldObject.status.phase != 'Ready'
        && (!has(oldObject.status.lastChecked) || (has(object.status.lastChecked)
        && timestamp(object.status.lastChecked) - timestamp(oldObject.status.lastChecked)
        >= duration('5m')))
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: >-
        lvmd-reconciler must use the token of its pod: this token is bound to no node
    - expression: variables.isStatus
      reason: Forbidden
      message: lvmd-reconciler may write only the status of a SnapshotBackupStorage
    - expression: "!variables.isStatus || variables.newNode == variables.node"
      reason: Forbidden
      messageExpression: >-
        'lvmd-reconciler of node "' + variables.node + '" may not write a status of node "'
        + variables.newNode + '"'
    - expression: >-
        !variables.isStatus || variables.oldNode == variables.node
        || (has(object.status.phase) && object.status.phase == 'Pending'
        && (variables.isOutdated || variables.oldNode == '' || variables.isLate))
      reason: Forbidden
      messageExpression: >-
        'lvmd-reconciler of node "' + variables.node + '" may take over this SnapshotBackupStorage from '
        + 'node "' + variables.oldNode + '" only with the phase Pending, and only if that node no '
        + 'longer updates the status'
    # All nodes read the storages into their memory.
    - expression: >-
        !variables.isStatus || !has(object.status) || dyn(object.status).all(key,
        (variables.hadStatus && dyn(object.status)[?key] == dyn(oldObject.status)[?key])
        || size(bytes('%s'.format([dyn(object.status)[key]]))) <= (key == 'message' ? 1024 : 256))
      reason: Forbidden
      message: >-
        lvmd-reconciler may write at most 1024 bytes into status.message, and 256 into any other field
    # The API server limits the other entries that a write of the status adds.
    - expression: >-
        !variables.isStatus
        || size(dyn(object.metadata).?managedFields.orValue([]).filter(one, one.operation == 'Apply'))
        <= size(dyn(oldObject.metadata).?managedFields.orValue([]).filter(one, one.operation == 'Apply'))
      reason: Forbidden
      message: lvmd-reconciler may not add to metadata.managedFields by server-side apply
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-reconciler-storages
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  policyName: lvmd-reconciler-storages
  validationActions: [Deny]
{{- end }}
