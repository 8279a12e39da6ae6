# `./dev manifests` generates this file from the chart's moves/crd.yaml.
# VolumeMove: a request to move claims to another node or device class.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: volumemoves.lvmd.io
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: lvmd.io
  scope: Cluster
  names:
    kind: VolumeMove
    listKind: VolumeMoveList
    plural: volumemoves
    singular: volumemove
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Target, type: string, jsonPath: .spec.targetNode}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Progress, type: string, jsonPath: .status.progress}
        - {name: Left, type: string, jsonPath: .status.timeLeft}
        - {name: Downtime, type: string, jsonPath: .status.downtime}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, jsonPath: .status.message, priority: 1}
      schema:
        openAPIV3Schema:
          description: >-
            Moves claims to another node or device class. Its deletion cancels a running move, and
            removes the old volumes of a finished one.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: >-
                !self.spec.?cancel.orValue(false) || oldSelf.spec.?cancel.orValue(false)
                || !(oldSelf.?status.?phase.orValue('') in ['Switching', 'Done'])
              reason: FieldValueForbidden
              fieldPath: .spec.cancel
              message: "comes too late: create another VolumeMove to move the claims back"
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              description: The requested move.
              type: object
              required: [namespace, claims, targetNode]
              x-kubernetes-validations:
                - rule: >-
                    self.__namespace__ == oldSelf.__namespace__ && self.claims == oldSelf.claims
                    && self.targetNode == oldSelf.targetNode
                    && (has(self.deviceClass) ? self.deviceClass : '')
                    == (has(oldSelf.deviceClass) ? oldSelf.deviceClass : '')
                  reason: FieldValueForbidden
                  message: "only rateLimit and cancel can change: create another VolumeMove"
                - rule: self.?cancel.orValue(false) || !oldSelf.?cancel.orValue(false)
                  reason: FieldValueForbidden
                  fieldPath: .cancel
                  message: "cannot be withdrawn: create another VolumeMove"
              properties:
                namespace:
                  description: The namespace of the claims.
                  type: string
                  maxLength: 63
                  pattern: "^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"
                claims:
                  description: >-
                    The PersistentVolumeClaims. Name all claims of a pod, because they switch
                    together.
                  type: array
                  minItems: 1
                  maxItems: 64
                  x-kubernetes-list-type: set
                  items:
                    type: string
                    maxLength: 253
                    pattern: "^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"
                targetNode:
                  description: The new node. For a change of the class, it can be the present one.
                  type: string
                  maxLength: 253
                  pattern: "^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"
                deviceClass:
                  description: >-
                    The class in the target's lvmd.yaml. By default, each volume keeps its own.
                  type: string
                  maxLength: 63
                rateLimit:
                  description: The bytes a second for each volume, such as 1Gi, or unlimited.
                  type: string
                  default: 100Mi
                  maxLength: 32
                  x-kubernetes-validations:
                    - rule: >-
                        self == 'unlimited' || (isQuantity(self) && quantity(self).isLessThan(quantity('1Pi'))
                        && !quantity(self).isLessThan(quantity('1Mi')))
                      message: must be unlimited, or a quantity of at least 1Mi
                cancel:
                  description: Removes the copies, and keeps the volumes. Possible until Switching.
                  type: boolean
            status:
              description: The state that csi-controller last observed.
              type: object
              properties:
                phase:
                  description: Done, Cancelled and Failed are final.
                  type: string
                  enum: [Pending, Copying, Synced, Sealed, Switching, Done, Cancelling, Cancelled,
                         Failed]
                message:
                  description: What the move does or waits for.
                  type: string
                failure:
                  description: Why the move cannot succeed.
                  type: string
                progress:
                  description: The finished part of the running rounds.
                  type: string
                timeLeft:
                  description: An estimate for the running rounds, or the time of the last ones.
                  type: string
                downtime:
                  description: What decides how long the pods cannot start.
                  type: string
                  enum: [FollowsWrites, FollowsSize]
                rounds:
                  description: The complete rounds of all volumes.
                  type: integer
                  format: int64
                  minimum: 0
                bytesDone:
                  description: The progress of the running rounds.
                  type: integer
                  format: int64
                  minimum: 0
                totalBytes:
                  description: The bytes that the running rounds copy and verify.
                  type: integer
                  format: int64
                  minimum: 0
                lastProgressTime:
                  description: When the move last advanced. Absent while waiting is expected.
                  type: string
                  format: date-time
                volumes:
                  description: The claims that were not yet at their target.
                  type: array
                  items:
                    type: object
                    properties:
                      claim:
                        description: The PersistentVolumeClaim.
                        type: string
                      claimUID:
                        description: Its UID.
                        type: string
                      phase:
                        description: Where this claim is. Done and Cancelled are final.
                        type: string
                        enum: [Copying, Switching, Done, Cancelling, Cancelled]
                      message:
                        description: What this claim waits for, and what you can do about it.
                        type: string
                      persistentVolume:
                        description: Its PersistentVolume.
                        type: string
                      source:
                        description: The LogicalVolume of the old volume.
                        type: string
                      sourceUID:
                        description: The UID of that object. Only version 0.2.0 sets it.
                        type: string
                      sourceVolumeID:
                        description: The handle of the old volume.
                        type: string
                      sourceNode:
                        description: The node of the old volume.
                        type: string
                      target:
                        description: The LogicalVolume of the new volume.
                        type: string
                      targetVolumeID:
                        description: The handle of the new volume.
                        type: string
                      copyTime:
                        description: >-
                          When the old volume had the data that an acceptance of the copy would give.
                        type: string
                      replacement:
                        description: During the switch, the new PersistentVolume.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
