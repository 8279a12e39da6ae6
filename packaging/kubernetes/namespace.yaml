apiVersion: v1
kind: Namespace
metadata:
  name: lvmd-system
  labels:
    app.kubernetes.io/part-of: lvmd
    # Only this level allows the hostPath volume and the SELinux type that the pods need to reach
    # lvmd's socket. In all other respects, the pods conform to the level "restricted".
    pod-security.kubernetes.io/enforce: privileged
