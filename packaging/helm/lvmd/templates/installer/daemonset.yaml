{{- if (.Values.installer).enabled }}
{{- $values := .Values.installer }}
{{- if not (or $values.disks $values.volumeGroup $values.loop) }}
{{- fail "The installer takes no space by default. Set installer.disks, installer.volumeGroup or installer.loop." }}
{{- end }}
{{- if and $values.loop (or $values.disks $values.mirror) }}
{{- fail "installer.loop is for a trial without disks. Omit it, or installer.disks and installer.mirror." }}
{{- end }}
{{- if and $values.mirror (not $values.disks) }}
{{- fail "installer.mirror needs pairs of blank disks. Set installer.disks." }}
{{- end }}
{{- if .Values.migration.fromTopoLVM }}
{{- fail "The installer would start lvmd beside TopoLVM. Follow docs/migration.md, and enable the installer afterwards." }}
{{- end }}
{{- if ne .Values.driverName "topolvm.io" }}
{{- fail "The installer sets nodes up only for the driverName topolvm.io." }}
{{- end }}
# Installs lvmd's package on the nodes, and sets each node up once. Only the init container is
# privileged. Whoever can change this object is root on the nodes.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lvmd-installer
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    app.kubernetes.io/name: lvmd-installer
    app.kubernetes.io/part-of: lvmd
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: lvmd-installer
  updateStrategy:
    type: RollingUpdate
    # A version that does not start stops the upgrade at its first node.
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lvmd-installer
        app.kubernetes.io/part-of: lvmd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- include "lvmd.fields" (list 6 (dict
            "imagePullSecrets" .Values.image.pullSecrets
            "nodeSelector" $values.nodeSelector
            "tolerations" $values.tolerations)) }}
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: install
          image: {{ include "lvmd.image" (list . "lvmd-installer") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, /installer/run]
          args:
            - --node-name=$(NODE_NAME)
            {{- range $values.disks }}
            - {{ print "--disk=" . | quote }}
            {{- end }}
            {{- range $flag, $value := dict "volume-group" $values.volumeGroup "loop" $values.loop
                  "thin-pool" $values.thinPool "pool-size" (toString (dig "poolSize" "" $values))
                  "kubelet-root" $values.kubeletRoot }}
            {{- if $value }}
            - {{ printf "--%s=%s" $flag $value | quote }}
            {{- end }}
            {{- end }}
            {{- if $values.mirror }}
            - --mirror
            {{- end }}
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
          securityContext:
            privileged: true
            runAsUser: 0
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            # Otherwise the container would keep the volumes of other pods mounted.
            - {name: host, mountPath: /host, mountPropagation: HostToContainer}
      containers:
        # A pod of a DaemonSet must keep running.
        - name: idle
          image: {{ include "lvmd.image" (list . "lvmd-installer") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sleep, infinity]
          resources:
            requests: {cpu: 1m, memory: 4Mi}
            limits: {memory: 16Mi}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
      volumes:
        - name: host
          hostPath: {path: /, type: Directory}
{{- end }}
