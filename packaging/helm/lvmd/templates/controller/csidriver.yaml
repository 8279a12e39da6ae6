{{- if and .Values.controller.enabled
      (include "lvmd.manages" (list . "storage.k8s.io/v1" "CSIDriver" .Values.driverName)) }}
# Tells the cluster how to use the driver. On the nodes, lvmd registers the driver with kubelet.
# Without this object, no pod with a volume of the driver starts.
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ .Values.driverName }}
  labels:
    app.kubernetes.io/part-of: lvmd
  annotations:
    helm.sh/resource-policy: keep
spec:
  # A volume is on its node already.
  attachRequired: {{ .Values.controller.attachRequired }}
  # kubelet gives the files of a new volume the pod's fsGroup.
  fsGroupPolicy: File
  podInfoOnMount: false
  # The scheduler chooses only nodes with enough space, by the CSIStorageCapacity objects of
  # csi-provisioner.
  storageCapacity: {{ include "lvmd.tracksCapacity" . | default "false" }}
  volumeLifecycleModes: [Persistent]
{{- end }}
