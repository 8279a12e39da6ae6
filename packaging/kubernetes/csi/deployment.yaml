# `./dev manifests` generates this file from the chart's controller/deployment.yaml.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: csi-controller
  namespace: lvmd-csi
  labels:
    app.kubernetes.io/part-of: lvmd
spec:
  maxUnavailable: 1
  # A pod that is not ready anyway never stops the drain of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-controller
---
# csi-controller beside the sidecars of the Kubernetes project. Every replica can serve every call.
# Each kind of sidecar elects a leader, which calls csi-controller in its own pod.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: csi-controller
  namespace: lvmd-csi
  labels:
    app.kubernetes.io/name: csi-controller
    app.kubernetes.io/part-of: lvmd
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: csi-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: csi-controller
        app.kubernetes.io/part-of: lvmd
      annotations:
        kubectl.kubernetes.io/default-container: csi-controller
    spec:
      serviceAccountName: lvmd-csi-controller
      automountServiceAccountToken: true
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      tolerations:
      - key: CriticalAddonsOnly
        operator: Exists
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
        operator: Exists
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
          image: csi-controller
          imagePullPolicy: IfNotPresent
          args:
            - --csi-socket=/csi/csi.sock
            - --listen-address=:8082
            - --deleted-node-grace-period=1h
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
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 10m
              memory: 32Mi
          volumeMounts: &socket
            - name: socket
              mountPath: /csi
        - name: csi-provisioner
          image: csi-provisioner
          imagePullPolicy: IfNotPresent
          args:
            - --csi-address=/csi/csi.sock
            - --leader-election
            # The default of five requests a second binds about one claim a second.
            - --kube-api-qps=50
            - --kube-api-burst=100
            # A call waits for the node. After this timeout it is retried, and continues.
            - --timeout=60s
            - --default-fstype=ext4
            # Names the claim in each request, for the volume's LVM tag.
            - --extra-create-metadata
            # There is no --strict-topology, because a clone must be on the node of its source,
            # whichever node the scheduler has chosen.
            - --enable-capacity
            # The default of one request a second needs hours for a large cluster.
            - --kube-api-capacity-qps=200
            - --kube-api-capacity-burst=400
            - --capacity-threads=8
            # The owner of the CSIStorageCapacity objects: pod, ReplicaSet, Deployment.
            - --capacity-ownerref-level=2
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          securityContext: *unprivileged
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 64Mi
          volumeMounts: *socket
        - name: csi-resizer
          image: csi-resizer
          imagePullPolicy: IfNotPresent
          args:
            - --csi-address=/csi/csi.sock
            - --leader-election
            # The default of five requests a second binds about one claim a second.
            - --kube-api-qps=50
            - --kube-api-burst=100
            # A call waits for the node. After this timeout it is retried, and continues.
            - --timeout=60s
            # Volumes can be expanded while in use, so csi-resizer need not watch all pods.
            - --handle-volume-inuse-error=false
          securityContext: *unprivileged
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 64Mi
          volumeMounts: *socket
        - name: csi-snapshotter
          image: csi-snapshotter
          imagePullPolicy: IfNotPresent
          args:
            - --csi-address=/csi/csi.sock
            - --leader-election
            # The default of five requests a second binds about one claim a second.
            - --kube-api-qps=50
            - --kube-api-burst=100
            # A call waits for the node. After this timeout it is retried, and continues.
            - --timeout=60s
            # csi-snapshotter 8.6 notices only at a resync that a snapshot was deleted just as it became
            # ready. The default is 15 minutes, and a resync sends no request.
            - --resync-period=30s
          securityContext: *unprivileged
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 64Mi
          volumeMounts: *socket
      volumes:
        - name: socket
          emptyDir: {}
