{{- define "lockkeeper.image" -}}
{{- with .Values.image }}
{{- /* A tag such as 20261231 is a number. Helm stores it as a float, which would print as 2.0261231e+07. */}}
{{- $tag := ternary (int64 .tag | toString) .tag (has (kindOf .tag) (list "int64" "float64")) }}
{{- if .digest }}{{ .repository }}@{{ .digest }}{{ else }}{{ .repository }}:{{ $tag | default $.Chart.AppVersion }}{{ end }}
{{- end }}
{{- end }}

{{- /* The argument is a list of two maps. Each field of the second replaces that of the first, and null removes it. */ -}}
{{- define "lockkeeper.override" -}}
{{- $fields := first . }}
{{- range $key, $value := last . }}
{{- if kindIs "invalid" $value }}{{ $_ := unset $fields $key }}{{ else }}{{ $_ := set $fields $key $value }}{{ end }}
{{- end }}
{{- toYaml $fields }}
{{- end }}

{{- define "lockkeeper.podSecurityContext" -}}
{{- $base := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $user := dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 }}
{{- $fields := ternary .Values.podSecurityContext $user (hasKey .Values "podSecurityContext") | default dict }}
{{- if .Values.openShift }}{{ $fields = omit $fields "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
{{- include "lockkeeper.override" (list $base $fields) }}
{{- end }}

{{- define "lockkeeper.securityContext" -}}
{{- $base := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- include "lockkeeper.override" (list $base .Values.securityContext) }}
{{- end }}

{{- /* Empty: the namespace's default. */ -}}
{{- define "lockkeeper.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary (include "lockkeeper.fullname" $) "" (eq .create true)) }}{{ end }}
{{- end }}

{{- /* Not empty if members have the port "status", which serves only probes and metrics. */ -}}
{{- define "lockkeeper.hasStatusPort" -}}
{{- if or (.Values.security).enabled (.Values.serviceMonitor).enabled .Values.networkPolicy.monitoringNamespaces }}true{{ end }}
{{- end }}

{{- /* Not empty if the StatefulSet exists, and none of its pods is ready. */ -}}
{{- define "lockkeeper.noneReady" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "lockkeeper.fullname" .) }}
{{- if not (.status).readyReplicas }}true{{ end }}
{{- end }}
{{- end }}
