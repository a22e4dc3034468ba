{{- if .Values.networkPolicy.enabled }}
# Allows connections between members, and from clients to REST and ZooKeeper, which authenticate clients only
# with security.enabled. If the cluster's network ignores policies, every pod has access.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "lockkeeper.fullname" . }}
  {{- include "lockkeeper.metadata" (list . dict) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "lockkeeper.selector" . | nindent 6 }}
  policyTypes:
    - Ingress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "lockkeeper.selector" . | nindent 14 }}
      ports:
        - protocol: TCP
          port: client
        - protocol: TCP
          port: peer
    - from:
        - podSelector:
            matchLabels:
              {{- toYaml .Values.networkPolicy.clientLabels | nindent 14 }}
        {{- range .Values.networkPolicy.clientNamespaces }}
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ quote . }}
          podSelector:
            matchLabels:
              {{- toYaml $.Values.networkPolicy.clientLabels | nindent 14 }}
        {{- end }}
      ports:
        - protocol: TCP
          port: http
        {{- if .Values.zookeeper.enabled }}
        - protocol: TCP
          port: zookeeper
        {{- end }}
    {{- if include "lockkeeper.hasStatusPort" . }}
    # Prometheus reads /metrics here, without an account. They name the accounts, so clientNamespaces have no access.
    - from:
        - podSelector:
            matchLabels:
              {{- toYaml .Values.networkPolicy.clientLabels | nindent 14 }}
        {{- range .Values.networkPolicy.monitoringNamespaces }}
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ quote . }}
        {{- end }}
      ports:
        - protocol: TCP
          port: status
    {{- end }}
{{- end }}
