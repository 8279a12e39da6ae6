# `./dev manifests` generates this file from the chart's controller/admission-policy.yaml.
# Restricts the permissions of rbac.yaml to what csi-controller writes. It can create and delete
# LogicalVolumes. Of an existing one it can only change the size, the IO limits, the move and its own
# annotations, and add a missing volume ID. It can release one that is being deleted, and give a
# backup to another node. So a compromised csi-controller cannot report a volume that does not exist.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-csi-controller
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [topolvm.io, topolvm.cybozu.com]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [logicalvolumes, logicalvolumes/*]
  matchConditions:
    # Applies to the service account in any namespace.
    - name: by-csi-controller
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:')
        && request.userInfo.username.endsWith(':lvmd-csi-controller')
  variables:
    - name: resizeRequest
      expression: request.resource.group + '/resize-requested-at'
    - name: oldSpec
      expression: "has(oldObject.spec) ? oldObject.spec : {}"
    - name: newSpec
      expression: "has(object.spec) ? object.spec : {}"
    - name: oldAnnotations
      expression: "has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
    - name: newAnnotations
      expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
    - name: oldLabels
      expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    - name: newLabels
      expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
    - name: oldFinalizers
      expression: "has(oldObject.metadata.finalizers) ? oldObject.metadata.finalizers : []"
    - name: newFinalizers
      expression: "has(object.metadata.finalizers) ? object.metadata.finalizers : []"
  validations:
    - expression: "!has(request.subResource) || request.subResource == ''"
      reason: Forbidden
      messageExpression: >-
        'csi-controller may not write the ' + request.subResource + ' of a LogicalVolume'
    - expression: >-
        variables.newSpec.all(key, key in ['size', 'ioLimits', 'moveTo']
        || (key == 'nodeName' && (has(oldObject.metadata.deletionTimestamp)
        || ('lvmd.io/backup' in variables.oldAnnotations && !oldObject.?status.?volumeID.hasValue())))
        || (key in variables.oldSpec && variables.oldSpec[key] == variables.newSpec[key]))
        && variables.oldSpec.all(key, key == 'moveTo' || key in variables.newSpec)
      reason: Forbidden
      message: >-
        csi-controller may change nothing in the spec of a LogicalVolume except the size, ioLimits,
        moveTo, and the node of a backup that is being deleted or has not been found
    - expression: >-
        variables.newAnnotations.all(key, key in [variables.resizeRequest, 'lvmd.io/claim',
        'lvmd.io/persistent-volume', 'lvmd.io/volume-content', 'lvmd.io/spare-of',
        'lvmd.io/confirm-requested-at']
        || (key == 'lvmd.io/protected' && variables.newAnnotations[key] == 'true')
        || (key == 'lvmd.io/destroy' && variables.newAnnotations[key] == oldObject.metadata.uid)
        || (key in variables.oldAnnotations
        && variables.oldAnnotations[key] == variables.newAnnotations[key]))
        && variables.oldAnnotations.all(key, key in variables.newAnnotations)
      reason: Forbidden
      messageExpression: >-
        'csi-controller may change no annotation of a LogicalVolume except '
        + variables.resizeRequest + ', those that describe its claim, those of a move, '
        + 'lvmd.io/protected=true and lvmd.io/destroy=UID'
    - expression: >-
        variables.oldLabels.all(key, variables.oldLabels[?key] == variables.newLabels[?key])
        && variables.newLabels.all(key, key in variables.oldLabels
        || (key == 'lvmd.io/volume-id' && !has(oldObject.status)))
        && (variables.newFinalizers == variables.oldFinalizers
        || (has(oldObject.metadata.deletionTimestamp) && variables.newFinalizers ==
        variables.oldFinalizers.filter(name, name != request.resource.group + '/logicalvolume')))
        && has(object.metadata.ownerReferences) == has(oldObject.metadata.ownerReferences)
        && (!has(object.metadata.ownerReferences)
        || object.metadata.ownerReferences == oldObject.metadata.ownerReferences)
      reason: Forbidden
      message: >-
        csi-controller may change neither labels nor finalizers nor ownerReferences of a LogicalVolume,
        except that it may remove the reconciler's finalizer from one that is being deleted, and add
        lvmd.io/volume-id to one that has no status
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-csi-controller
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  policyName: lvmd-csi-controller
  validationActions: [Deny]
