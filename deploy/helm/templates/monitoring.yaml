{{- $name := include "lockkeeper.fullname" . }}
{{- if (.Values.serviceMonitor).enabled }}
# Scrapes all members, also those that are not ready: only the Service of the members has the port "status".
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "lockkeeper.metadata" (list . .Values.serviceMonitor) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "lockkeeper.selector" . | nindent 6 }}
  endpoints:
    - port: status
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ . }}
      {{- end }}
      # The alerts and the dashboard expect this job.
      relabelings:
        - action: replace
          targetLabel: job
          replacement: lockkeeper
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
{{- $targets := printf `job="lockkeeper",namespace=%q,service="%s-members"` .Release.Namespace $name }}
{{- $alerts := .Files.Get "generated/alerts.yaml" | replace `job="lockkeeper"` $targets | replace "by (job" "by (namespace, service, job" }}
---
# The alerts of deploy/monitoring, limited to this cluster, so that a healthy cluster does not hide another one's faults.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "lockkeeper.metadata" (list . .Values.prometheusRule) | nindent 2 }}
spec:
  {{- fromYaml $alerts | toYaml | nindent 2 }}
{{- end }}
