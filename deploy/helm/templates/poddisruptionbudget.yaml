{{- if gt (int .Values.members) 1 }}
# Allows the eviction of one member at a time, and only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lockkeeper.fullname" . }}
  {{- include "lockkeeper.metadata" (list . dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- include "lockkeeper.selector" . | nindent 6 }}
{{- end }}
