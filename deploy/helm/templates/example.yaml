{{- if .Values.example.enabled }}
{{- if (.Values.security).enabled }}{{ fail "example.enabled: the example has no account; set example.enabled to false, and follow docs/cluster/kubernetes-sidecar.md#run-a-sidecar" }}{{ end }}
{{- /* A pod cannot wrap an entry point that it does not know. Values without a command get --app-health. */}}
{{- $command := .Values.example.command }}
# Example: an application with two pods, one of which is the leader.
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
        {{- toYaml .Values.networkPolicy.clientLabels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # at least 10 s more than the application works after SIGTERM
      {{- if $command }}
      shareProcessNamespace: true # the sidecar watches the application's process
      volumes:
        - name: pid
          emptyDir: {}
      {{- end }}
      securityContext:
        {{- omit (include "lockkeeper.podSecurityContext" . | fromYaml) "fsGroup" "fsGroupChangePolicy" | toYaml | nindent 8 }}
      initContainers:
        # A native sidecar: it starts before the application, restarts independently, and stops after the
        # application.
        - name: lockkeeper
          image: {{ include "lockkeeper.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          restartPolicy: Always
          args:
            - sidecar
            - --endpoints={{ include "lockkeeper.endpoints" (list . "" ":7070") }}
            - --status-listen=0.0.0.0:7072
            {{- if $command }}
            - --app-pid-file=/pid/app
            {{- else }}
            - --app-health=http://127.0.0.1:8080/healthz
            {{- end }}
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
          {{- if $command }}
          volumeMounts:
            - name: pid
              mountPath: /pid
          {{- end }}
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
          image: "{{ .Values.example.image }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if $command }}
          # The shell writes its process id, and then becomes the application. Kubernetes turns $$$$ into $$.
          # For an image without a shell, see docs/cluster/kubernetes-sidecar.md#an-image-without-a-shell.
          command: [sh, -c, 'echo $$$$ > /pid/app && exec "$@"', sh]
          args: {{ toJson $command }}
          volumeMounts:
            - name: pid
              mountPath: /pid
          {{- end }}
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
---
# Sends requests to both pods.
apiVersion: v1
kind: Service
metadata:
  name: orders
  labels:
    app.kubernetes.io/name: orders
spec:
  selector:
    app.kubernetes.io/name: orders
  ports:
    - name: http
      port: 80
      targetPort: http
{{- end }}
