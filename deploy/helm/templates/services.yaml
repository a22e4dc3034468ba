{{- $name := include "lockkeeper.fullname" . }}
# Gives each member a host name that survives restarts, for example lockkeeper-0.lockkeeper-members. The names
# also resolve for members that are not ready, because members need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  {{- include "lockkeeper.metadata" (list . dict) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "lockkeeper.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer
    # For Prometheus.
    - name: status
      {{- if include "lockkeeper.hasStatusPort" . }}
      port: 7072
      targetPort: status
      {{- else }}
      port: 7070
      targetPort: http
      {{- end }}
---
# One address for the console and for scripts. It sends them to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "lockkeeper.metadata" (list . .Values.service) | nindent 2 }}
spec:
  {{- with (.Values.service).type }}
  type: {{ . }}
  {{- end }}
  selector:
    {{- include "lockkeeper.selector" . | nindent 4 }}
  ports:
    - name: http
      port: 7070
      targetPort: http
      {{- with (.Values.service).appProtocol }}
      appProtocol: {{ quote . }}
      {{- end }}
    {{- if .Values.zookeeper.enabled }}
    - name: zookeeper
      port: 2181
      targetPort: zookeeper
    {{- end }}
