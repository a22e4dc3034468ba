{{- /*
"helm upgrade --reuse-values" keeps the values of an earlier chart, so every template must accept that newer values are
missing.
*/ -}}

{{- /* The name of the StatefulSet. The other names begin with it. */ -}}
{{- define "lockkeeper.fullname" -}}
{{- $name := .Release.Name }}
{{- with .Values.nameOverride }}{{ if not (contains . $name) }}{{ $name = print $name "-" . }}{{ end }}{{ end }}
{{- .Values.fullnameOverride | default $name }}
{{- end }}

{{- /*
Kubernetes cannot change a StatefulSet's selector, so it does not depend on the chart's name, which an alias changes. The
instance is the full name, because one release can have several clusters.
*/ -}}
{{- define "lockkeeper.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "lockkeeper" | quote }}
app.kubernetes.io/instance: {{ include "lockkeeper.fullname" . | quote }}
{{- end }}

{{- /* An object's labels and annotations. The argument is a list: the root, and the object's own values. */ -}}
{{- define "lockkeeper.metadata" -}}
{{- $root := first . }}{{ $own := last . | default dict }}
{{- $helm := dict "app.kubernetes.io/managed-by" $root.Release.Service "helm.sh/chart" (print $root.Chart.Name "-" $root.Chart.Version) }}
{{- $selector := include "lockkeeper.selector" $root | fromYaml -}}
labels:
  {{- merge $selector $helm ($own.labels | default dict) ($root.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- with merge dict ($own.annotations | default dict) ($root.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /* The value of --initial-cluster: the names and peer URLs of all members. The quorum's log stores these URLs. */ -}}
{{- define "lockkeeper.founders" -}}
{{- $name := include "lockkeeper.fullname" . }}
{{- $scheme := ternary "https" "http" .Values.tls.enabled }}
{{- range $i := until (int .Values.members) }}
{{- if $i }},{{ end }}{{ $name }}-{{ $i }}={{ $scheme }}://{{ $name }}-{{ $i }}.{{ $name }}-members.$(POD_NAMESPACE).svc:2380
{{- end }}
{{- end }}

{{- /* The addresses of all members. The argument is a list: the root, and the texts before and after each short host name. */ -}}
{{- define "lockkeeper.endpoints" -}}
{{- $name := include "lockkeeper.fullname" (first .) }}
{{- range $i := until (int (first .).Values.members) }}
{{- if $i }},{{ end }}{{ index $ 1 }}{{ $name }}-{{ $i }}.{{ $name }}-members{{ last $ }}
{{- end }}
{{- end }}
