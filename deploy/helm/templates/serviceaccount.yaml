{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "lockkeeper.serviceAccount" . }}
  {{- include "lockkeeper.metadata" (list . .Values.serviceAccount) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
