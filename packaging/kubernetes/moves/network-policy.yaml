# `./dev manifests` generates this file from the chart's moves/network-policy.yaml.
# Only reconcilers can reach the port for moves. TLS protects the data even without this policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lvmd-reconciler
  namespace: lvmd-system
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: lvmd-reconciler
  policyTypes: [Ingress]
  ingress:
    # Probes and metrics.
    - ports: [{port: 8081}]
    - ports: [{port: 8083}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lvmd-reconciler
