apiVersion: topolvm.io/v1
kind: LogicalVolume
metadata:
  name: data
  annotations: {lvmd.io/state: absent}
spec:
  size: 1Gi
  deviceClass: ssd
---
apiVersion: topolvm.cybozu.com/v1
kind: LogicalVolume
metadata: {name: clone, labels: {a: "b"}}
spec: {size: 1.5Gi, source: data, accessType: ro, nodeName: n1, vgName: vg0}
---
kind: ConfigMap
