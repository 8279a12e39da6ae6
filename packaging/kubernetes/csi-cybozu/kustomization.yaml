# As ../csi, but the driver is topolvm.cybozu.com, TopoLVM's former name, with the objects of the
# API group of that name. Apply only one of the two. lvmd.yaml on the nodes then has
# csi: {driver-name: topolvm.cybozu.com}.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../csi
patches:
  - target:
      kind: CSIDriver
    options:
      allowNameChange: true
    patch: |-
      - op: replace
        path: /metadata/name
        value: topolvm.cybozu.com
  - target:
      kind: ClusterRole
      name: lvmd-csi-controller
    patch: |-
      - op: replace
        path: /rules/0/apiGroups
        value: [topolvm.cybozu.com]
  - target:
      kind: Deployment
      name: csi-controller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --driver-name=topolvm.cybozu.com
