# The controller of lvmd's CSI driver: kubectl apply -k packaging/kubernetes/csi, after
# packaging/kubernetes. It has no CRDs, so deleting it deletes no LogicalVolume. See
# docs/guides/plain-manifests.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - csidriver.yaml
  - rbac.yaml
  - admission-policy.yaml
  - deployment.yaml
images:
  # The image that ./dev image builds. Set newName and newTag to the image that your nodes pull.
  - name: csi-controller
    newName: localhost/csi-controller
    newTag: 0.3.0
  # The sidecars of the Kubernetes project, in the versions that the tests use.
  - name: csi-provisioner
    newName: registry.k8s.io/sig-storage/csi-provisioner
    newTag: v6.3.0
  - name: csi-resizer
    newName: registry.k8s.io/sig-storage/csi-resizer
    newTag: v2.2.0
  - name: csi-snapshotter
    newName: registry.k8s.io/sig-storage/csi-snapshotter
    newTag: v8.6.0
