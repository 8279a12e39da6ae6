# Restricts the permissions of rbac.yaml to one node. A reconciler can only write LogicalVolumes of
# the node to which its token is bound: its own finalizer, label and annotations, and the status,
# with the volume ID as the handle. It can also write the annotations capacity.topolvm.io/* and
# capacity.topolvm.cybozu.com/* of this Node. So a compromised reconciler cannot change the volumes
# of other nodes. The size of all that it writes is limited, because csi-controller and the other
# nodes read these objects into their memory.
#
# The token of a pod contains the node of the pod (Kubernetes 1.31 or newer). Only the API server
# can set it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lvmd-reconciler
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [topolvm.io, topolvm.cybozu.com]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [logicalvolumes, logicalvolumes/*]
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE, DELETE]
        resources: [nodes, nodes/*]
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
    - name: isNode
      expression: request.resource.resource == 'nodes'
    - name: isUpdate
      expression: request.operation == 'UPDATE'
    - name: oldNode
      expression: "!variables.isNode && variables.isUpdate && has(oldObject.spec) ? oldObject.spec.nodeName : ''"
    - name: newNode
      expression: "!variables.isNode && variables.isUpdate && has(object.spec) ? object.spec.nodeName : ''"
    - name: oldAnnotations
      expression: "variables.isUpdate && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
    - name: newAnnotations
      expression: "variables.isUpdate && has(object.metadata.annotations) ? object.metadata.annotations : {}"
    # The annotations without the capacity.
    - name: oldOthers
      expression: >-
        variables.oldAnnotations.filter(key, !key.startsWith('capacity.topolvm.io/')
        && !key.startsWith('capacity.topolvm.cybozu.com/'))
    - name: newOthers
      expression: >-
        variables.newAnnotations.filter(key, !key.startsWith('capacity.topolvm.io/')
        && !key.startsWith('capacity.topolvm.cybozu.com/'))
    - name: isVolumeUpdate
      expression: "!variables.isNode && variables.isUpdate"
    - name: oldHandle
      expression: >-
        variables.isVolumeUpdate && has(oldObject.status) && has(oldObject.status.volumeID)
        ? oldObject.status.volumeID : ''
    - name: newHandle
      expression: >-
        variables.isVolumeUpdate && has(object.status) && has(object.status.volumeID)
        ? object.status.volumeID : ''
    - name: oldLabels
      expression: "variables.isUpdate && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    - name: newLabels
      expression: "variables.isUpdate && has(object.metadata.labels) ? object.metadata.labels : {}"
    # Only whoever creates an object can choose its volume.
    - name: volumeID
      expression: >-
        variables.oldLabels[?'lvmd.io/volume-id'].orValue(
        variables.oldHandle != '' ? variables.oldHandle : oldObject.metadata.uid)
    - name: oldFinalizers
      expression: "variables.isUpdate && has(oldObject.metadata.finalizers) ? oldObject.metadata.finalizers : []"
    - name: newFinalizers
      expression: "variables.isUpdate && has(object.metadata.finalizers) ? object.metadata.finalizers : []"
    - name: ownFinalizer
      expression: request.resource.group + '/logicalvolume'
    - name: oldStatus
      expression: "dyn(variables.isVolumeUpdate && has(oldObject.status) ? oldObject.status : {})"
    - name: newStatus
      expression: "dyn(variables.isVolumeUpdate && has(object.status) ? object.status : {})"
    # The maps of the old status, and those of the new one, by their paths.
    - name: parts
      expression: >-
        [variables.oldStatus, variables.newStatus].map(status, {
        'status': status,
        'status.csiFailure': dyn(status.?csiFailure.orValue({})),
        'status.move': dyn(status.?move.orValue({})),
        'status.snapshot': dyn(status.?snapshot.orValue({})),
        'status.snapshot.error': dyn(status.?snapshot.?error.orValue({})),
        'status.snapshot.storage': dyn(status.?snapshot.?storage.orValue({}))})
    # For each map, its changed fields that are too long. format() measures a value of any type.
    - name: tooLong
      expression: >-
        variables.parts[1].map(path, variables.parts[1][path].filter(key,
        !(path + '.' + key in variables.parts[1]) && path + '.' + key != 'status.conditions'
        && variables.parts[1][path][?key] != variables.parts[0][path][?key]
        && size(bytes('%s'.format([variables.parts[1][path][key]])))
        > (key == 'message' ? 1024 : key in ['repository', 'listing'] ? 4096 : 256))
        .map(key, path + '.' + key)).filter(fields, size(fields) > 0)
    - name: ownTypes
      expression: >-
        ['Ready', 'Resized', 'BackupReady', 'RestoreReady', 'LVMSnapshotCleaned',
        'SnapshotDeleteEnsured', 'Reverted']
    - name: oldConditions
      expression: variables.oldStatus.?conditions.orValue([])
    - name: newConditions
      expression: variables.newStatus.?conditions.orValue([])
    - name: ownConditions
      expression: variables.newConditions.filter(one, one.type in variables.ownTypes)
    - name: maxEntry
      expression: "variables.isNode ? 65536 : 4096"
    # The bytes of the old managedFields, and of the new ones. Entries above the limit are those of
    # other writers. They count separately, so that they do not block the reconciler.
    - name: managed
      expression: >-
        [oldObject, object].map(one, one.metadata.?managedFields.orValue([])
        .map(entry, size(bytes('%s'.format([entry]))))).map(sizes, {
        'small': sizes.filter(n, n <= variables.maxEntry).sum(),
        'large': sizes.filter(n, n > variables.maxEntry).sum()})
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: >-
        lvmd-reconciler must use the token of its pod: this token is bound to no node
    - expression: variables.isUpdate
      reason: Forbidden
      message: lvmd-reconciler neither creates nor deletes LogicalVolumes and Nodes
    - expression: >-
        variables.isNode || !variables.isUpdate
        || (variables.oldNode == variables.node && variables.newNode == variables.node)
      reason: Forbidden
      messageExpression: >-
        'lvmd-reconciler of node "' + variables.node + '" may not write a LogicalVolume of node "'
        + variables.oldNode + '"'
    - expression: >-
        variables.isNode || !variables.isUpdate
        || (has(object.spec) == has(oldObject.spec) && (!has(object.spec) || object.spec == oldObject.spec))
      reason: Forbidden
      message: lvmd-reconciler may not change the spec of a LogicalVolume
    # The handle selects the volume that csi-controller clones, expands and deletes.
    - expression: >-
        !variables.isVolumeUpdate || variables.newHandle == variables.oldHandle
        || (variables.oldHandle == '' && variables.newHandle == variables.volumeID)
      reason: Forbidden
      message: >-
        lvmd-reconciler may set status.volumeID only to the object's UID, or to its label
        lvmd.io/volume-id if it has one, and may neither change nor clear it
    # csi-controller reads annotations, and the garbage collector acts on owners and finalizers.
    - expression: >-
        !variables.isVolumeUpdate
        || (variables.newAnnotations.all(key, key == 'lvmd.io/device-class'
        || key in ['lvmd.io/restore-from', 'lvmd.io/backup'] || (key in variables.oldAnnotations
        && variables.oldAnnotations[key] == variables.newAnnotations[key]))
        && variables.oldAnnotations.all(key, key in variables.newAnnotations)
        && variables.newLabels.all(key, key == 'app.kubernetes.io/created-by'
        || (key == 'lvmd.io/volume-id' && variables.newLabels[key] == variables.volumeID)
        || (key in variables.oldLabels && variables.oldLabels[key] == variables.newLabels[key]))
        && variables.oldLabels.all(key, key in variables.newLabels)
        && variables.newFinalizers.filter(key, key != variables.ownFinalizer)
        == variables.oldFinalizers.filter(key, key != variables.ownFinalizer)
        && size(variables.newFinalizers) <= size(variables.oldFinalizers)
        + (variables.ownFinalizer in variables.oldFinalizers ? 0 : 1)
        && object.metadata.?generateName == oldObject.metadata.?generateName
        && has(object.metadata.ownerReferences) == has(oldObject.metadata.ownerReferences)
        && (!has(object.metadata.ownerReferences)
        || object.metadata.ownerReferences == oldObject.metadata.ownerReferences))
      reason: Forbidden
      message: >-
        lvmd-reconciler may change only its own finalizer, its label and the annotations
        lvmd.io/device-class, lvmd.io/restore-from and lvmd.io/backup in the metadata of a
        LogicalVolume, and may set lvmd.io/volume-id only to the ID that the volume has
    - expression: "!variables.isNode || !variables.isUpdate || oldObject.metadata.name == variables.node"
      reason: Forbidden
      messageExpression: >-
        'lvmd-reconciler of node "' + variables.node + '" may not write the Node "' + request.name + '"'
    - expression: >-
        !variables.isNode || !variables.isUpdate
        || ((!has(request.subResource) || request.subResource == '')
        && object.spec == oldObject.spec
        && object.metadata.?generateName == oldObject.metadata.?generateName
        && has(object.metadata.labels) == has(oldObject.metadata.labels)
        && (!has(object.metadata.labels) || object.metadata.labels == oldObject.metadata.labels)
        && has(object.metadata.finalizers) == has(oldObject.metadata.finalizers)
        && (!has(object.metadata.finalizers)
        || object.metadata.finalizers == oldObject.metadata.finalizers)
        && has(object.metadata.ownerReferences) == has(oldObject.metadata.ownerReferences)
        && (!has(object.metadata.ownerReferences)
        || object.metadata.ownerReferences == oldObject.metadata.ownerReferences)
        && variables.newOthers.all(key, key in variables.oldAnnotations
        && variables.oldAnnotations[key] == variables.newAnnotations[key])
        && variables.oldOthers.all(key, key in variables.newAnnotations))
      reason: Forbidden
      message: >-
        lvmd-reconciler may change only the annotations capacity.topolvm.io/* and
        capacity.topolvm.cybozu.com/* of a Node
    # An unfinished restore delays the deletion of its snapshot, which can be on another node.
    - expression: >-
        variables.oldStatus.?snapshot.?operation.orValue('') != 'Restore'
        || variables.oldStatus.?snapshot.?phase.orValue('') != 'Succeeded'
        || (variables.newStatus.?snapshot.?operation.orValue('') == 'Restore'
        && variables.newStatus.?snapshot.?phase.orValue('') == 'Succeeded')
      reason: Forbidden
      message: >-
        lvmd-reconciler may not change the operation or the phase in status.snapshot after a restore
        has succeeded
    - expression: size(variables.tooLong) == 0
      reason: Forbidden
      messageExpression: >-
        variables.tooLong[0][0] + ' is too long: lvmd-reconciler may write 1024 bytes into a '
        + 'message, 4096 into the repository or the listing, and 256 into any other field'
    - expression: >-
        variables.newConditions.filter(one, !(one.type in variables.ownTypes))
        == variables.oldConditions.filter(one, !(one.type in variables.ownTypes))
        && size(variables.ownConditions) <= size(variables.ownTypes)
        && variables.ownConditions.all(one, one in variables.oldConditions
        || one.all(key, size(bytes('%s'.format([one[key]]))) <= (key == 'message' ? 1024 : 256)))
      reason: Forbidden
      message: >-
        lvmd-reconciler may write only its own types into status.conditions, with at most 1024 bytes
        in a message and 256 in any other field
    - expression: >-
        variables.newAnnotations.all(key,
        variables.newAnnotations[?key] == variables.oldAnnotations[?key]
        || size(bytes(variables.newAnnotations[key]))
        <= (variables.isNode ? 20 : key == 'lvmd.io/backup' ? 1024 : 256))
        && (!variables.isNode || size(variables.newAnnotations) <= size(variables.oldAnnotations)
        || size(variables.newAnnotations) - size(variables.newOthers) <= 512)
      reason: Forbidden
      message: >-
        metadata.annotations is too large: lvmd-reconciler may write 512 capacities of 20 bytes,
        1024 bytes into lvmd.io/backup, and 256 bytes into any other annotation
    # A client can write managedFields directly, and add entries by server-side apply.
    - expression: >-
        !variables.isUpdate || (variables.managed[1].large <= variables.managed[0].large
        && (variables.managed[1].small <= variables.managed[0].small
        || variables.managed[1].small <= 3 * variables.maxEntry))
      reason: Forbidden
      message: >-
        metadata.managedFields is too large for lvmd-reconciler to add to it: remove entries
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lvmd-reconciler
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  policyName: lvmd-reconciler
  validationActions: [Deny]
