{{- /*
Renders nothing. It compares the values with the running cluster, and refuses an upgrade that would cost the quorum or
the protection. "helm template" sees no cluster, and checks only the values.
*/ -}}
{{- $name := include "lockkeeper.fullname" . }}
{{- if gt (len $name) 52 }}
  {{- fail (printf "the name %s has more than 52 characters, so Kubernetes could create no pod. Set a shorter fullnameOverride" $name) }}
{{- end }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $lost := "To keep the values of the last upgrade, add --reset-then-reuse-values or your file of values" }}
{{- $keepClients := "So that clients without accounts keep their locks, add --set security.insecureNoAccounts=true together with the new image tag. Backups must then run in a member's pod. To turn on accounts afterwards, follow docs/cluster/security.md#protect-a-running-cluster" }}
{{- $extra := list .Values.extraArgs .Values.extraEnv | toJson }}
{{- $requireAccount := `"--require-account|"LOCKKEEPER_REQUIRE_ACCOUNT"` }}
{{- $accounts := or (.Values.security).enabled (regexMatch $requireAccount $extra) }}
{{- if and .Release.IsUpgrade (not $set) }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $release := dig "annotations" "meta.helm.sh/release-name" "" .metadata }}
    {{- $chart := dig "labels" "helm.sh/chart" "" .metadata }}
    {{- if and (eq $release $.Release.Name) (regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) $chart) (hasSuffix "-members" (toString .spec.serviceName)) }}
      {{- fail (printf "the name would change from %s to %s, which starts a new cluster without the data. Keep nameOverride and fullnameOverride. %s" .metadata.name $name $lost) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* Helm would update the Services before Kubernetes refuses the StatefulSet, and the members would lose their names. */}}
{{- if and $set (ne (dig "spec" "selector" "matchLabels" dict $set | toJson) (include "lockkeeper.selector" . | fromYaml | toJson)) }}
  {{- fail (printf "the pods' labels would change. Keep nameOverride and fullnameOverride. %s" $lost) }}
{{- end }}
{{- /* While a volume is enlarged, the pods run without their StatefulSet. */}}
{{- $template := dig "spec" "template" (lookup "v1" "Pod" .Release.Namespace (print $name "-0")) $set }}
{{- if $template }}
{{- $members := 0 }}{{ $tls := false }}{{ $security := false }}{{ $restore := false }}
{{- range $template.spec.containers }}
  {{- if eq .name "lockkeeper" }}
    {{- $restore = has "restore" .args }}
    {{- range .args }}
      {{- if hasPrefix "--initial-cluster=" . }}{{ $members = len (splitList "," .) }}{{ $tls = contains "=https://" . }}{{ end }}
    {{- end }}
    {{- range .env }}
      {{- if eq .name "LOCKKEEPER_HTTP_CERT_FILE" }}{{ $security = true }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $wanted := int .Values.members }}
{{- if ne $tls .Values.tls.enabled }}
  {{- fail (printf "tls.enabled is %t, but %t in the running cluster, and can change only with a restore. %s" .Values.tls.enabled $tls $lost) }}
{{- end }}
{{- if and $security (not (.Values.security).enabled) (not (.Values.previous).security) }}
  {{- fail (printf "security.enabled is false, which would turn off the running cluster's accounts and TLS. %s. To turn them off, add --set previous.security=true,security.insecureNoAccounts=true" $lost) }}
{{- end }}
{{- if ne $members $wanted }}
  {{- if ne $members (int (.Values.previous).members) }}
    {{- fail (printf "members is %d, but the running cluster has %d. %s. To change the number, follow docs/cluster/kubernetes-operations.md and add --set previous.members=%d" $wanted $members $lost $members) }}
  {{- end }}
  {{- /* A new member joins only if more than half of its --initial-cluster are members. */}}
  {{- if ge $wanted (mul 2 $members) }}
    {{- fail (printf "members cannot grow from %d to %d in one step. Grow from 3 to 5 to 7; to grow from 1, restore a snapshot as in docs/cluster/kubernetes-backup.md#restore-a-snapshot" $members $wanted) }}
  {{- end }}
{{- end }}
{{- if ne $restore (eq (.Values.restore).enabled true) }}
  {{- fail "restore.enabled can change only while no member's pod exists; follow docs/cluster/kubernetes-backup.md#restore-a-snapshot" }}
{{- end }}

{{- $down := list }}{{ $anyReady := false }}
{{- range $i := until $members }}
  {{- $pod := printf "%s-%d" $name $i }}
  {{- $ready := false }}
  {{- $state := lookup "v1" "Pod" $.Release.Namespace $pod }}
  {{- range dig "status" "conditions" list $state }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $state.metadata.deletionTimestamp) }}{{ $ready = true }}{{ end }}
  {{- end }}
  {{- if and $ready (ge $i $wanted) }}
    {{- fail (printf "%s is still a member, and would count for the quorum without its pod. Run \"lockkeeper member remove %s\" first" $pod $pod) }}
  {{- end }}
  {{- /*
  Kubernetes replaces the last pod first, and waits for it. So an upgrade may correct the values with which that pod cannot
  start. A pod that reports no such error could become ready at any moment, and an earlier roll-out would then stop the next one.
  */}}
  {{- $cannotStart := false }}
  {{- range dig "status" "conditions" list $state }}
    {{- if eq (toString .reason) "Unschedulable" }}{{ $cannotStart = true }}{{ end }}
  {{- end }}
  {{- range dig "status" "containerStatuses" list $state }}
    {{- $failed := or (dig "state" "terminated" "exitCode" 0 .) (regexMatch "Err|BackOff|Invalid" (dig "state" "waiting" "reason" "" .)) }}
    {{- if and (eq .name "lockkeeper") $failed (not $state.metadata.deletionTimestamp) }}{{ $cannotStart = true }}{{ end }}
  {{- end }}
  {{- $replacedFirst := and $cannotStart (eq $members $wanted) (eq (add1 $i) $members) }}
  {{- if $ready }}{{ $anyReady = true }}{{ else if and (lt $i $wanted) (not $replacedFirst) }}{{ $down = append $down $pod }}{{ end }}
{{- end }}
{{- $hadAccounts := or $security (regexMatch $requireAccount (toJson $template.spec.containers)) }}
{{- if and $anyReady $accounts (not $hadAccounts) (not (regexMatch `"--anonymous|"LOCKKEEPER_ANONYMOUS"` $extra)) }}
  {{- if regexMatch `"--insecure-no-accounts"` (toJson $template.spec.containers) }}
    {{- $keepClients = "Follow docs/cluster/security.md#protect-a-running-cluster, which first passes --anonymous=user in extraArgs" }}
  {{- end }}
  {{- fail (printf "the running cluster has no accounts, and turning them on at once would lock out its clients. %s" $keepClients) }}
{{- end }}
{{- /* Without a ready member, there is no quorum to lose. */}}
{{- if and $down $anyReady (not $restore) (ne (toString .Values.updateStrategy) "OnDelete") }}
  {{- fail (printf "%[1]s is not ready, so restarting another member could cost the quorum. Wait for it, or add --set updateStrategy=OnDelete, delete the pods yourself, %[1]s first, and set RollingUpdate again" (first $down)) }}
{{- end }}
{{- end }}

{{- /* Members need accounts or --insecure-no-accounts, and do not start with both. */}}
{{- if and $accounts (.Values.security).insecureNoAccounts }}
  {{- fail "security.insecureNoAccounts contradicts security.enabled and require-account. Add --set security.insecureNoAccounts=false. If clients have no account yet, first read docs/cluster/security.md#protect-a-running-cluster" }}
{{- end }}
{{- if not (or $accounts (.Values.security).insecureNoAccounts) }}
  {{- if .Release.IsUpgrade }}
    {{- fail (printf "the members need accounts or security.insecureNoAccounts. %s" $keepClients) }}
  {{- end }}
  {{- fail "choose who may use the members. For TLS and accounts, follow docs/cluster/kubernetes.md#install, which sets security.enabled=true. If each client that reaches a member may take and release every lock, add --set security.insecureNoAccounts=true" }}
{{- end }}
