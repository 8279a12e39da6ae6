# All manifests of lvmd-reconciler: kubectl apply -k packaging/kubernetes. See
# docs/guides/plain-manifests.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crds/topolvm.io_logicalvolumes.yaml
  - crds/topolvm.cybozu.com_logicalvolumes.yaml
  - namespace.yaml
  - rbac.yaml
  - admission-policy.yaml
  - daemonset.yaml
  - deletion-policy.yaml
images:
  # The image that ./dev image builds. Set newName and newTag to the image that your nodes pull.
  - name: lvmd-reconciler
    newName: localhost/lvmd-reconciler
    newTag: 0.3.0
