# `./dev manifests` generates this file from the chart's online-snapshots/namespace.yaml.
# The namespace of the storages and their secrets. The reconciler can read every secret in it, so do
# not put other secrets there.
apiVersion: v1
kind: Namespace
metadata:
  name: lvmd-snapshots
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
