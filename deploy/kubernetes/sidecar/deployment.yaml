apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  labels:
    app.kubernetes.io/name: orders
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
  # Kubernetes stops a pod when its replacement is ready. If the pod was the leader, another pod leads 5 s
  # after its application has exited. That is the sidecar's --grace, the time that a step may take.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
        lockkeeper-client: "true" # required by the members' NetworkPolicy
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # at least 10 s more than the application works after SIGTERM
      shareProcessNamespace: true # the sidecar watches the application's process
      volumes:
        - name: pid
          emptyDir: {}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # A native sidecar: it starts before the application, restarts independently, and stops after the
        # application. It keeps the locks and the leadership until the application's process ends.
        - name: lockkeeper
          image: lockkeeper:latest
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          args:
            - sidecar
            - --endpoints=lockkeeper-0.lockkeeper-members:7070,lockkeeper-1.lockkeeper-members:7070,lockkeeper-2.lockkeeper-members:7070
            - --status-listen=0.0.0.0:7072
            - --app-pid-file=/pid/app
            - --elect=orders/leader
            - --value=$(POD_IP):8080
            - --owner=$(POD_NAME)
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: status
              containerPort: 7072
          volumeMounts:
            - name: pid
              mountPath: /pid
          # The application starts when the sidecar has reached a member, so a roll-out with wrong endpoints
          # stops. If your application can serve without locks, use /healthz.
          startupProbe:
            httpGet:
              path: /readyz
              port: status
            periodSeconds: 1
            failureThreshold: 1000000 # an outage of the members causes no restart, and thus no back-off
          livenessProbe:
            httpGet:
              path: /healthz
              port: status
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: 50m
              memory: 32Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
      containers:
        - name: app
          image: orders:latest # replace it with your application
          imagePullPolicy: IfNotPresent
          # The shell writes its process id, and then becomes the application. Kubernetes turns $$$$ into $$.
          # For an image without a shell, see docs/cluster/kubernetes-sidecar.md#an-image-without-a-shell.
          command: [sh, -c, 'echo $$$$ > /pid/app && exec "$@"', sh]
          args: [/orders] # replace it with your image's ENTRYPOINT and CMD
          volumeMounts:
            - name: pid
              mountPath: /pid
          ports:
            - name: http
              containerPort: 8080
          # Must succeed on all pods, not only on the leader. It ends an application that hangs with a lock.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Must succeed on all pods: if only the leader were ready, a roll-out would never complete. Before
          # each step that only the leader may do, the application gets its fencing token from
          # 127.0.0.1:7071/leader/token.
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests:
              cpu: 100m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
