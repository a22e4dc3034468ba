apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  serviceName: lockkeeper-members
  # Must match --initial-cluster. To change both in a running cluster, follow docs/cluster/kubernetes-operations.md.
  replicas: 3
  # Start all members at once: the first becomes ready only with the second.
  podManagementPolicy: Parallel
  # WARNING: change the pod template only while all members are ready. An update restarts one member at a time, but
  # does not wait for a member that was down before, and can then cost the quorum. While a member is down, set the
  # type to OnDelete and delete the pods yourself, that member first.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  # Keep the data of deleted pods. Without its data, a member has forgotten its votes.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: lockkeeper
      app.kubernetes.io/instance: lockkeeper
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockkeeper
        app.kubernetes.io/instance: lockkeeper
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A shutdown takes at most 30 s: 5 s drain delay, 5 s to hand over leadership, 10 s for clients to
      # leave, 10 s to close.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # If two members shared a node, its failure would cost the quorum.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lockkeeper
                  app.kubernetes.io/instance: lockkeeper
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: lockkeeper
              app.kubernetes.io/instance: lockkeeper
      containers:
        - name: lockkeeper
          image: lockkeeper:latest
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --name=$(POD_NAME)
            - --data-dir=/data/lockkeeper
            - --http-listen=0.0.0.0:7070
            - --zookeeper-listen=0.0.0.0:2181
            - --client-listen=0.0.0.0:2379
            - --peer-listen=0.0.0.0:2380
            # Use names, not IP addresses: the quorum's log stores them, so they must never change, but a
            # restarted pod gets a new IP address.
            - --advertise-client=$(POD_NAME).lockkeeper-members.$(POD_NAMESPACE).svc:2379
            - --advertise-peer=$(POD_NAME).lockkeeper-members.$(POD_NAMESPACE).svc:2380
            - --initial-cluster=lockkeeper-0=https://lockkeeper-0.lockkeeper-members.$(POD_NAMESPACE).svc:2380,lockkeeper-1=https://lockkeeper-1.lockkeeper-members.$(POD_NAMESPACE).svc:2380,lockkeeper-2=https://lockkeeper-2.lockkeeper-members.$(POD_NAMESPACE).svc:2380
            - --tls-cert-file=/tls/tls.crt
            - --tls-key-file=/tls/tls.key
            - --tls-ca-file=/tls/ca.crt
            # An eighth of the memory limit: small znodes need up to six times as much memory as space in the
            # database.
            - --max-database-bytes=512MiB
            # Services take a moment to notice that a pod stops. Until then, the member continues to serve.
            - --drain-delay=5s
            - --log-format=json
          env:
            # For commands in the container, such as "kubectl exec lockkeeper-0 -- /lockkeeper status". They have
            # the role admin.
            - name: LOCKKEEPER_ENDPOINTS
              value: unix:/data/lockkeeper/admin.sock
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: http
              containerPort: 7070
            - name: zookeeper
              containerPort: 2181
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
          # Reading a large log may take minutes. The other probes start afterwards.
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          # /healthz succeeds without a quorum. Restarts would only delay the members from forming one.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Only this probe uses /readyz, which fails without a quorum. So when the quorum is lost, Kubernetes removes
          # the members from the Service, but does not restart them.
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # Set no CPU limit: a throttled member misses heartbeats, which causes leader changes.
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: lockkeeper-tls
            defaultMode: 288 # 0440 in octal
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: lockkeeper
          app.kubernetes.io/instance: lockkeeper
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
