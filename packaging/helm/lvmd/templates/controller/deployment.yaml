{{- if .Values.controller.enabled }}
# csi-controller beside the sidecars of the Kubernetes project. Every replica can serve every call.
# Each kind of sidecar elects a leader, which calls csi-controller in its own pod.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: csi-controller
  namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
  labels:
    app.kubernetes.io/name: csi-controller
    app.kubernetes.io/part-of: lvmd
spec:
  replicas: {{ int64 .Values.controller.replicas }}
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-controller
        app.kubernetes.io/part-of: lvmd
        {{- with .Values.controller.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        kubectl.kubernetes.io/default-container: csi-controller
        {{- with .Values.controller.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not (.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1/VolumeSnapshotClass") }}
        # csi-provisioner looks for the snapshot API only when it starts. The first upgrade that
        # finds the API removes this annotation, and so replaces the pods.
        lvmd.io/snapshot-api: absent
        {{- end }}
    spec:
      serviceAccountName: lvmd-csi-controller
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- include "lvmd.fields" (list 6 (dict "imagePullSecrets" .Values.image.pullSecrets)) }}
      {{- include "lvmd.fields" (list 6
            (pick .Values.controller "nodeSelector" "affinity" "tolerations" "priorityClassName")) }}
      # On different nodes, if the cluster has several.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: csi-controller
          matchLabelKeys: [pod-template-hash]
      terminationGracePeriodSeconds: 10
      # One user for all containers: csi-controller's socket refuses other users.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: csi-controller
          image: {{ include "lvmd.image" (list . "csi-controller") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --csi-socket=/csi/csi.sock
            - --listen-address=:8082
            - --deleted-node-grace-period={{ .Values.controller.deletedNodes.gracePeriod }}
            {{- if ne .Values.driverName "topolvm.io" }}
            - --driver-name={{ .Values.driverName }}
            {{- end }}
            {{- if .Values.controller.attachRequired }}
            - --attach-required
            {{- end }}
            {{- if .Values.controller.deletedNodes.deleteClaims }}
            - --delete-claims-of-deleted-nodes
            {{- end }}
            {{- if include "lvmd.moves" . }}
            - --moves
            {{- end }}
            {{- range $name, $schedule := .Values.backupSchedules }}
            {{- if $schedule }}
            - {{ print "--backup-schedule=" (include "lvmd.schedule" (list $name $schedule)) | quote }}
            {{- end }}
            {{- end }}
            {{- range .Values.controller.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8082
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 20
            timeoutSeconds: 5
          # Not ready: the API server is not available. The pod waits and need not be restarted.
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            timeoutSeconds: 5
          securityContext: &unprivileged
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- include "lvmd.fields" (list 10 (pick .Values.controller "resources")) }}
          volumeMounts: &socket
            - name: socket
              mountPath: /csi
        {{- include "lvmd.sidecar" (list . "provisioner") | nindent 8 }}
        {{- include "lvmd.sidecar" (list . "resizer") | nindent 8 }}
        {{- if .Values.snapshots.enabled }}
        {{- include "lvmd.sidecar" (list . "snapshotter") | nindent 8 }}
        {{- end }}
        {{- if .Values.controller.attachRequired }}
        {{- include "lvmd.sidecar" (list . "attacher") | nindent 8 }}
        {{- end }}
      volumes:
        - name: socket
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: csi-controller
  namespace: {{ include "lvmd.controllerNamespace" . | toYaml }}
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  maxUnavailable: 1
  # A pod that is not ready anyway never stops the drain of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-controller
{{- end }}
