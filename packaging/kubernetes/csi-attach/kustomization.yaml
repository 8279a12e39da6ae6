# As ../csi, but volumes are attached before they are mounted: the cluster has a VolumeAttachment
# for each volume that a node uses. Apply only one of the two. A cluster that has the CSIDriver
# object without attaching refuses the other one: see docs/guides/attaching.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../csi
patches:
  - target:
      kind: CSIDriver
    patch: |-
      - op: replace
        path: /spec/attachRequired
        value: true
  - target:
      kind: Deployment
      name: csi-controller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --attach-required
      - op: add
        path: /spec/template/spec/containers/-
        value:
          name: csi-attacher
          image: csi-attacher
          imagePullPolicy: IfNotPresent
          args:
            - --csi-address=/csi/csi.sock
            - --leader-election
            - --kube-api-qps=50
            - --kube-api-burst=100
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 512Mi
          volumeMounts:
            - name: socket
              mountPath: /csi
  - target:
      kind: ClusterRole
      name: lvmd-csi-sidecars
    patch: |-
      # csi-attacher writes the result of an attachment, and a finalizer. csi-provisioner removes no
      # volume that is attached.
      - op: add
        path: /rules/-
        value:
          apiGroups: [storage.k8s.io]
          resources: [volumeattachments]
          verbs: [list, watch, patch]
      - op: add
        path: /rules/-
        value:
          apiGroups: [storage.k8s.io]
          resources: [volumeattachments/status]
          verbs: [patch]
images:
  # As in ../csi: the version that the tests use. Set newName to the image that your nodes pull.
  - name: csi-attacher
    newName: registry.k8s.io/sig-storage/csi-attacher
    newTag: v4.12.0
