# Moves of claims: a component. Add it to your kustomization, together with the resources
# packaging/kubernetes and packaging/kubernetes/csi. See docs/guides/move-claims.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - crd.yaml
  - network-policy.yaml
  - rbac.yaml
patches:
  - target:
      kind: DaemonSet
      name: lvmd-reconciler
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --move-address=[$(POD_IP)]:8083
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - target:
      kind: Deployment
      name: csi-controller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --moves
