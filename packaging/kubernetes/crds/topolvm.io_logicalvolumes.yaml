# `./dev manifests` generates this file from the chart's crds/logicalvolumes.yaml.
# LogicalVolume: a request for one LVM volume on one node.
#
# It can be applied over TopoLVM's own definition: it adds fields and removes none. If an existing
# object breaks a rule below, its finalizers and its status can still be changed: the API server
# does not check the rule of a field that does not change, and rules for several fields check
# oldSelf.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: logicalvolumes.topolvm.io
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: topolvm.io
  scope: Cluster
  names:
    kind: LogicalVolume
    listKind: LogicalVolumeList
    plural: logicalvolumes
    singular: logicalvolume
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      # Each reconciler watches only the volumes of its own node, and csi-controller looks up
      # volumes by their handle. Needs Kubernetes 1.31 or newer.
      selectableFields:
        - jsonPath: .spec.nodeName
        - jsonPath: .status.volumeID
      additionalPrinterColumns:
        - name: Node
          type: string
          jsonPath: .spec.nodeName
        - name: Class
          type: string
          jsonPath: .spec.deviceClass
        - name: Size
          type: string
          jsonPath: .spec.size
        - name: Current
          type: string
          jsonPath: .status.currentSize
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: CSI
          type: string
          jsonPath: .status.csiStatus
        - name: Code
          type: integer
          jsonPath: .status.code
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Pods
          type: integer
          jsonPath: .status.csiPublications
          priority: 1
        - name: Snapshot
          type: string
          jsonPath: .status.snapshot.phase
          priority: 1
        - name: Move
          type: string
          jsonPath: .status.move.state
          priority: 1
        - name: Volume
          type: string
          jsonPath: .status.volumeID
          priority: 1
        - name: Message
          type: string
          jsonPath: .status.message
          priority: 1
      schema:
        openAPIV3Schema:
          description: A request for one LVM logical volume on a node, and its state.
          type: object
          x-kubernetes-validations:
            - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
              optionalOldSelf: true
              reason: FieldValueRequired
              fieldPath: .spec
              message: must contain name, nodeName and size
            - rule: >-
                !has(self.spec) || self.spec.?source.orValue('') != self.metadata.name
                || (oldSelf.hasValue() && has(oldSelf.value().spec)
                && oldSelf.value().spec.?source.orValue('') == self.metadata.name)
              optionalOldSelf: true
              reason: FieldValueForbidden
              fieldPath: .spec.source
              message: "is the object itself: name another LogicalVolume"
            - rule: >-
                !has(self.spec) || !has(oldSelf.spec) || !has(oldSelf.status)
                || !has(oldSelf.status.volumeID) || oldSelf.status.volumeID == ''
                || (has(self.spec.deviceClass) && has(oldSelf.spec.deviceClass)
                ? self.spec.deviceClass == oldSelf.spec.deviceClass
                : (!has(self.spec.deviceClass) || self.spec.deviceClass == '')
                && (!has(oldSelf.spec.deviceClass) || oldSelf.spec.deviceClass == ''))
              reason: FieldValueForbidden
              fieldPath: .spec.deviceClass
              message: >-
                cannot be changed after the volume exists (status.volumeID is set): create another
                LogicalVolume
            - rule: >-
                !has(self.spec) || !has(oldSelf.spec) || !has(oldSelf.status)
                || !has(oldSelf.status.volumeID) || oldSelf.status.volumeID == ''
                || (has(self.spec.vgName) && has(oldSelf.spec.vgName)
                ? self.spec.vgName == oldSelf.spec.vgName
                : (!has(self.spec.vgName) || self.spec.vgName == '')
                && (!has(oldSelf.spec.vgName) || oldSelf.spec.vgName == ''))
              reason: FieldValueForbidden
              fieldPath: .spec.vgName
              message: >-
                cannot be changed after the volume exists (status.volumeID is set): create another
                LogicalVolume
            # Any node can find or delete a backup.
            - rule: >-
                !has(self.spec) || !has(oldSelf.spec) || self.spec.nodeName == oldSelf.spec.nodeName
                || (oldSelf.spec.?accessType.orValue('') == 'ro'
                && (oldSelf.?status.?snapshot.?phase.orValue('') == 'Succeeded'
                || oldSelf.?status.?snapshot.?operation.orValue('') == 'Delete'
                || oldSelf.?status.?volumeID.orValue('') == ''))
              reason: FieldValueForbidden
              fieldPath: .spec.nodeName
              message: >-
                cannot be changed because the data would not follow: create another LogicalVolume,
                or a VolumeMove
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              description: The requested volume.
              type: object
              required: [name, nodeName, size]
              x-kubernetes-validations:
                - rule: >-
                    (has(self.encryption) ? self.encryption : '')
                    == (has(oldSelf.encryption) ? oldSelf.encryption : '')
                  reason: FieldValueForbidden
                  fieldPath: .encryption
                  message: "cannot be changed: create another LogicalVolume"
                - rule: >-
                    (has(self.mkfsOptionClass) ? self.mkfsOptionClass : '')
                    == (has(oldSelf.mkfsOptionClass) ? oldSelf.mkfsOptionClass : '')
                  reason: FieldValueForbidden
                  fieldPath: .mkfsOptionClass
                  message: "cannot be changed: create another LogicalVolume"
                - rule: >-
                    (has(self.moveFrom) ? self.moveFrom : '')
                    == (has(oldSelf.moveFrom) ? oldSelf.moveFrom : '')
                  reason: FieldValueForbidden
                  fieldPath: .moveFrom
                  message: "cannot be changed: create another LogicalVolume"
                - rule: >-
                    self.?source.orValue('') == '' || self.?accessType.orValue('') != ''
                    || (oldSelf.hasValue() && oldSelf.value().?source.orValue('') != ''
                    && oldSelf.value().?accessType.orValue('') == '')
                  optionalOldSelf: true
                  reason: FieldValueRequired
                  fieldPath: .accessType
                  message: >-
                    must be ro (for a read-only snapshot) or rw (for a clone) if spec.source is set
                - rule: >-
                    self.?vgName.orValue('') == '' || self.?deviceClass.orValue('') == ''
                    || (oldSelf.hasValue() && oldSelf.value().?vgName.orValue('') != ''
                    && oldSelf.value().?deviceClass.orValue('') != '')
                  optionalOldSelf: true
                  reason: FieldValueForbidden
                  fieldPath: .vgName
                  message: >-
                    spec.deviceClass and spec.vgName are mutually exclusive: set only
                    spec.deviceClass
              properties:
                name:
                  description: >-
                    The name of the persistent volume or snapshot that uses the volume. It is not
                    the name of the LVM volume, which is status.volumeID.
                  type: string
                nodeName:
                  description: >-
                    The node for the volume. Only the reconciler of this node handles the object.
                  type: string
                  maxLength: 253
                  x-kubernetes-validations:
                    - rule: self != ''
                      reason: FieldValueRequired
                      message: must be the name of the node for the volume
                size:
                  description: >-
                    The requested size, as a quantity such as 1Gi. It is rounded up to a multiple of
                    4096 bytes and then to whole extents. A larger value grows the volume. Volumes
                    never shrink.
                  x-kubernetes-int-or-string: true
                  anyOf:
                    - type: integer
                    - type: string
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: isQuantity(string(self))
                      reason: FieldValueForbidden
                      messageExpression: >-
                        '"' + string(self) + '" is not a quantity of bytes such as 10Gi, 500M or 1073741824'
                    - rule: >-
                        !isQuantity(string(self))
                        || quantity(string(self)).isGreaterThan(quantity('0'))
                      reason: FieldValueForbidden
                      messageExpression: >-
                        '"' + string(self) + '" is too small: it must be greater than 0'
                    - rule: >-
                        !isQuantity(string(self))
                        || quantity(string(self)).compareTo(quantity('9223372036854771712')) <= 0
                      reason: FieldValueForbidden
                      messageExpression: >-
                        '"' + string(self) + '" is too large: the maximum is 9223372036854771712 bytes'
                deviceClass:
                  description: >-
                    The device class in the node's lvmd.yaml. Empty means the default class.
                  type: string
                  maxLength: 253
                vgName:
                  description: >-
                    The volume group, instead of deviceClass, as in TopoLVM's first versions. It
                    selects the device class of this group.
                  type: string
                  maxLength: 127
                lvcreateOptionClass:
                  description: >-
                    The lvcreate option class in the node's lvmd.yaml. Its options replace the
                    options of the device class. Empty means none.
                  type: string
                  maxLength: 253
                encryption:
                  description: >-
                    luks2 encrypts the volume. The passphrase is not part of this object. A snapshot
                    or clone must have the value of its source. Empty means no encryption.
                  type: string
                  enum: ["", luks2]
                  maxLength: 16
                mkfsOptionClass:
                  description: The mkfs option class in the node's lvmd.yaml. Empty means none.
                  type: string
                  maxLength: 128
                ioLimits:
                  description: >-
                    Bytes and operations a second, such as rbps=1048576,wbps=1048576,riops=100,wiops=100.
                    An omitted key is unlimited.
                  type: string
                  maxLength: 128
                source:
                  description: >-
                    The name of the source LogicalVolume of this snapshot or clone, on the same node
                    and in the same device class. Empty means a blank volume.
                  type: string
                  maxLength: 253
                accessType:
                  description: >-
                    Only with a source. ro means a read-only snapshot, rw means a clone.
                  type: string
                  maxLength: 16
                  x-kubernetes-validations:
                    - rule: self in ['', 'ro', 'rw']
                      reason: FieldValueForbidden
                      messageExpression: >-
                        '"' + self + '" is neither ro nor rw'
                moveFrom:
                  description: >-
                    The LogicalVolume whose data fills this volume in a move. csi-controller sets it.
                  type: string
                  maxLength: 253
                moveTo:
                  description: The move that copies this volume. csi-controller sets it.
                  type: object
                  required: [name, volumeID, action]
                  properties:
                    name:
                      description: The LogicalVolume of the target.
                      type: string
                      maxLength: 253
                    volumeID:
                      description: The volume ID of the target, which is the ID of the move.
                      type: string
                      maxLength: 253
                    volumeMove:
                      description: The VolumeMove. Empty for the full copy of a clone.
                      type: string
                      maxLength: 253
                    action:
                      description: What the node does with this volume.
                      type: string
                      enum: [Sync, Seal, SealNow, Stop, Unseal, Retire]
                    bytesPerSecond:
                      description: The rate limit. 0 means unlimited.
                      type: integer
                      format: int64
                      minimum: 0
            status:
              description: The state that the reconciler last observed.
              type: object
              properties:
                observedGeneration:
                  description: The metadata.generation to which this status applies.
                  type: integer
                  format: int64
                volumeID:
                  description: The name of the LVM volume. It is set when the volume exists.
                  type: string
                  maxLength: 253
                code:
                  description: >-
                    The gRPC status code of the last attempt; absent or 0 after a success.
                  type: integer
                  format: int64
                  minimum: 0
                message:
                  description: The reason why the last attempt failed. Empty after a success.
                  type: string
                currentSize:
                  description: The real size of the volume in whole extents.
                  x-kubernetes-int-or-string: true
                  anyOf:
                    - type: integer
                    - type: string
                  pattern: '^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$'
                ioLimits:
                  description: The value of spec.ioLimits that the node has stored.
                  type: string
                  maxLength: 128
                revertTo:
                  description: The snapshot of the revert whose result is in the condition Reverted.
                  type: string
                revertRequestedAt:
                  description: The time of the request for that revert.
                  type: string
                snapshot:
                  description: >-
                    The last backup or restore of the volume, or the last deletion of its backup.
                    Absent if there was none.
                  type: object
                  properties:
                    operation:
                      description: The kind of the operation.
                      type: string
                      enum: [Backup, Restore, Delete]
                    phase:
                      description: >-
                        The state of the operation. A restored volume can be used when the phase is
                        Succeeded.
                      type: string
                      enum: [Pending, Running, Succeeded, Failed]
                    startTime:
                      description: The time when this attempt began.
                      type: string
                      format: date-time
                    completionTime:
                      description: The time when this attempt ended.
                      type: string
                      format: date-time
                    duration:
                      description: The time from start to completion, such as 1h2m3s.
                      type: string
                    progress:
                      description: The progress of the copy, updated at most every 5 s.
                      type: object
                      properties:
                        totalBytes:
                          description: The total number of bytes. 0 means unknown.
                          type: integer
                          format: int64
                          minimum: 0
                        bytesDone:
                          description: The number of copied bytes.
                          type: integer
                          format: int64
                          minimum: 0
                        percentage:
                          description: The copied part, in percent.
                          type: integer
                          minimum: 0
                          maximum: 100
                    message:
                      description: The present step, or the reason for waiting, as text for people.
                      type: string
                    error:
                      description: The error of a failed operation.
                      type: object
                      properties:
                        code:
                          description: The failed step, as one word for programs.
                          type: string
                        reason:
                          description: The cause, as one word for programs. Empty if it is unknown.
                          type: string
                        message:
                          description: The cause, as text for people.
                          type: string
                        transient:
                          description: True if the reconciler tries again automatically.
                          type: boolean
                    repository:
                      description: The repository, without user and password.
                      type: string
                    storage:
                      description: The SnapshotBackupStorage with the credentials of the repository.
                      type: object
                      properties:
                        namespace:
                          description: The namespace of the storage.
                          type: string
                        name:
                          description: The name of the storage.
                          type: string
                    snapshotID:
                      description: The snapshot in the repository.
                      type: string
                    backupID:
                      description: The volume ID of the object that requested the backup.
                      type: string
                    listing:
                      description: >-
                        The beginnings of the IDs of the backups that the repository had after this
                        one, the newest first.
                      type: string
                    version:
                      description: The storage format.
                      type: string
                    attempts:
                      description: The number of attempts since the last request.
                      type: integer
                      format: int64
                      minimum: 0
                    retryRequestedAt:
                      description: >-
                        The last handled value of the annotation lvmd.io/retry-requested-at.
                      type: string
                move:
                  description: The state of this volume as the source or the target of a move.
                  type: object
                  properties:
                    id:
                      description: The move that the other fields describe.
                      type: string
                    state:
                      description: >-
                        The first seven are states of a source, and the next five of a target.
                      type: string
                      enum: [Queued, Serving, Sealed, Stopped, Unsealed, Retired, Lost,
                             Copying, Synced, Filled, Complete, Accepted, Refused]
                    message:
                      description: Why the move does not advance.
                      type: string
                    fingerprint:
                      description: The SHA-256 of the reconciler's TLS certificate.
                      type: string
                    address:
                      description: Where the reconciler of a source listens.
                      type: string
                    withoutRounds:
                      description: Why the data can be copied only while the source is closed.
                      type: string
                    dataTime:
                      description: When the source had the data of the last complete round.
                      type: string
                    confirmed:
                      description: >-
                        The last lvmd.io/confirm-requested-at after which the node has seen the volume.
                      type: string
                    rounds:
                      description: The complete rounds.
                      type: integer
                      format: int64
                      minimum: 0
                    bytesDone:
                      description: The progress of the running round.
                      type: integer
                      format: int64
                      minimum: 0
                    totalBytes:
                      description: The bytes that the running round copies and verifies.
                      type: integer
                      format: int64
                      minimum: 0
                    secondsLeft:
                      description: An estimate for the running round, or the time of the last.
                      type: integer
                      format: int64
                      minimum: 0
                csiStatus:
                  description: >-
                    The state of the volume in CSI, for people and alerts. Absent if lvmd on the node
                    is no CSI driver.
                  type: string
                  enum:
                    - Creating
                    - Created
                    - VolumeReady
                    - Published
                    - Resizing
                    - Resized
                    - Removing
                    - Removed
                    - Failed
                csiPublications:
                  description: The number of pods that the volume is published to.
                  type: integer
                  format: int64
                  minimum: 0
                csiFailure:
                  description: The reason of the csiStatus Failed.
                  type: object
                  properties:
                    call:
                      description: >-
                        The CSI call that failed and has not succeeded since. Absent if the volume is
                        unusable although no call failed.
                      type: string
                    reason:
                      description: The cause, as one word in CamelCase for programs.
                      type: string
                    message:
                      description: The cause, as text for people.
                      type: string
                conditions:
                  description: >-
                    Ready: the volume exists as requested. Resized: it has the requested size.
                    Reverted: the last requested revert has succeeded. If a condition is False or
                    Unknown, reason and message explain why.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: The type of the condition, in CamelCase.
                        type: string
                        maxLength: 316
                      status:
                        description: The status of the condition.
                        type: string
                        enum: ["True", "False", "Unknown"]
                      reason:
                        description: The reason, as one word in CamelCase for programs.
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        description: The reason, as text for people.
                        type: string
                      lastTransitionTime:
                        description: The time of the last change of the status.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The metadata.generation to which this condition applies.
                        type: integer
                        format: int64
                        minimum: 0
