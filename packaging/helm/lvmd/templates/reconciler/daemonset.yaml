# Runs lvmd-reconciler on the nodes on which lvmd runs as a systemd service. The pod is
# unprivileged: it accesses the node only through lvmd's socket, which the group lvmd may open.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lvmd-reconciler
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    app.kubernetes.io/name: lvmd-reconciler
    app.kubernetes.io/part-of: lvmd
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: lvmd-reconciler
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      # Never two pods on one node. An update does not affect existing volumes.
      maxSurge: 0
      maxUnavailable: 10%
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lvmd-reconciler
        app.kubernetes.io/part-of: lvmd
        {{- with .Values.reconciler.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- include "lvmd.fields" (list 6 (dict "annotations" .Values.reconciler.podAnnotations)) }}
    spec:
      serviceAccountName: lvmd-reconciler
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- $selector := deepCopy (.Values.reconciler.nodeSelector | default dict) }}
      {{- if .Values.migration.fromTopoLVM }}
      {{- $_ := set $selector "lvmd.io/node" "true" }}
      {{- else }}
      # kubelet sets the topology label when lvmd registers. The label lvmd.io/node overrides it.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: topology.{{ .Values.driverName }}/node, operator: Exists}
                  - {key: lvmd.io/node, operator: DoesNotExist}
              - matchExpressions:
                  - {key: lvmd.io/node, operator: In, values: ["true"]}
      {{- end }}
      {{- include "lvmd.fields" (list 6 (dict
            "imagePullSecrets" .Values.image.pullSecrets
            "nodeSelector" $selector
            "tolerations" .Values.reconciler.tolerations
            "priorityClassName" .Values.reconciler.priorityClassName)) }}
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # The id of the group lvmd on the nodes, which may use the socket. On a node,
        # `getent group lvmd` shows it.
        supplementalGroups: [{{ int64 .Values.reconciler.groupID }}]
        # On a host with SELinux, a container of the default type may not connect to the socket of a
        # host's service. This type grants no capability and has no effect on other hosts.
        seLinuxOptions:
          type: spc_t
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lvmd-reconciler
          image: {{ include "lvmd.image" (list . "lvmd-reconciler") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --store=kube
            - --listen-address=:8081
            {{- if include "lvmd.online" . }}
            - --online-snapshots
            {{- end }}
            {{- if include "lvmd.moves" . }}
            - --move-address=[$(POD_IP)]:8083
            {{- end }}
            {{- range .Values.reconciler.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            {{- if include "lvmd.moves" . }}
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            {{- end }}
          ports:
            - name: http
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 20
            timeoutSeconds: 5
          # Not ready: lvmd or the API server is not available. The pod waits for both and need not
          # be restarted.
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- include "lvmd.fields" (list 10 (pick .Values.reconciler "resources")) }}
          volumeMounts:
            # A client can connect to a socket on a read-only mount.
            - name: lvmd-socket
              mountPath: /run/topolvm
              readOnly: true
      volumes:
        - name: lvmd-socket
          hostPath:
            path: /run/topolvm
            type: Directory
