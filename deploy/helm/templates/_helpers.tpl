{{/* A StatefulSet with a name above 52 characters cannot create pods. */}}
{{- define "ringcache.name" -}}
{{- $name := contains "ringcache" .Release.Name | ternary .Release.Name (print .Release.Name "-ringcache") -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "ringcache.secret" -}}
{{- .Values.existingSecret | default (include "ringcache.name" .) -}}
{{- end }}

{{- define "ringcache.selector" -}}
app.kubernetes.io/name: ringcache
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The pod of `helm test` has other labels, or the services would lead to it. */}}
{{- define "ringcache.testSelector" -}}
app.kubernetes.io/name: ringcache-test
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ringcache.image" -}}
"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" }}"
{{- end }}

{{/* All metadata but the name. It ends within the labels, so that more can follow. */}}
{{- define "ringcache.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "ringcache.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "ringcache.config" -}}
{{- $name := include "ringcache.name" . -}}
{{- $config := dict "addr" ":7001" "admin" "0.0.0.0:8500"
      "data-dir" (ternary "/data" "off" .Values.persistence.enabled)
      "cluster-name" (print $name "." .Release.Namespace)
      "discovery" (printf "dns:%s-headless.%s.svc.%s.:7001" $name .Release.Namespace .Values.clusterDomain) -}}
{{- if .Values.tlsSecret -}}
  {{- $config = merge $config (dict "tls-cert" "/tls/tls.crt" "tls-key" "/tls/tls.key" "tls-ca" "/tls/ca.crt") -}}
{{- end -}}
{{- range $key, $value := .Values.config -}}
  {{- if has $key (list "addr" "admin" "advertise" "gossip-addr") -}}
    {{- fail (printf "config.%s: the chart sets the addresses, because its services and probes depend on them; remove the key" $key) -}}
  {{- else if regexMatch "(secrets?|password|token|^users|^alert-url)$" $key -}}
    {{- fail (printf "config.%s would be readable in a ConfigMap: use existingSecret for cluster-secret and password, and extraEnv for other secrets" $key) -}}
  {{- else if kindIs "bool" $value -}}
    {{- /* Helm reads on, off, yes and no as booleans. */ -}}
    {{- $redis := has $key (list "enable-debug-command" "cluster-slot-stats-enabled" "protected-mode" "tls-auth-clients") -}}
    {{- $value = ternary (ternary "yes" "no" $value) (ternary "on" "off" $value) $redis -}}
  {{- end -}}
  {{- if not (kindIs "invalid" $value) -}}
    {{- $_ := set $config $key $value -}}
  {{- end -}}
{{- end -}}
{{- if and (has (get $config "single" | toString | lower) (list "on" "yes" "true" "1")) (not .Values.config.discovery) -}}
  {{- if gt (int .Values.replicaCount) 1 -}}
    {{- fail "config.single makes each pod a cache of its own; set replicaCount to 1" -}}
  {{- end -}}
  {{- $_ := unset $config "discovery" -}}
{{- end -}}
{{- toYaml $config -}}
{{- end }}

{{/* Kubernetes refuses to add or remove the claims of a StatefulSet, but only after Helm has changed other objects. */}}
{{- define "ringcache.checkVolumes" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringcache.name" .) -}}
{{- $has := dig "spec" "volumeClaimTemplates" list $live | empty | not -}}
{{- if and $live (ne $has .Values.persistence.enabled) -}}
  {{- fail (printf "this release has %s, and no upgrade can change that: set persistence.enabled=%t, or follow \"Volumes\" in docs/start/containers.md to %s them"
        (ternary "volumes" "no volumes" $has) $has (ternary "remove" "add" $has)) -}}
{{- end -}}
{{- end }}

{{/* The longest drain in seconds, and time to close connections. */}}
{{- define "ringcache.grace" -}}
{{- $drain := get (.Values.config | default dict) "drain-timeout" | default "auto" | toString | lower | replace "auto" "1h" -}}
{{- $start := toDate "2006" "2000" -}}
{{- $seconds := sub (dateModify $drain $start | unixEpoch) (unixEpoch $start) -}}
{{- if lt $seconds 1 -}}
  {{- fail (printf "config.drain-timeout is %q: it must be auto, or at least 1s with a unit, as in 90s or 10m" $drain) -}}
{{- end -}}
{{- add $seconds 30 -}}
{{- end }}

{{/* The ports of the proxy that other pods can reach, by name, as YAML. */}}
{{- define "ringcache.proxyPorts" -}}
{{- range $name := list "proxy" "memcached" -}}
  {{- $addr := get ($.Values.config | default dict) (print $name "-addr") | default "" | toString -}}
  {{- if regexMatch `^(0\.0\.0\.0|\[::\])?:[1-9][0-9]*$` $addr -}}
    {{- printf "%s: %s\n" $name (regexFind "[0-9]+$" $addr) -}}
  {{- else if and $addr (not (regexMatch `^(localhost|127\.[0-9.]+|\[::1\]):` $addr)) -}}
    {{- fail (printf "config.%s-addr is %q, but each pod has another address; leave the host out, as in \":6379\"" $name $addr) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Keeps pods on different hosts where these have no zone, and the scheduler skips both spread constraints. */}}
{{- define "ringcache.apart" -}}
preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 100
    podAffinityTerm:
      topologyKey: kubernetes.io/hostname
      labelSelector:
        matchLabels:
          {{- include "ringcache.selector" . | nindent 10 }}
{{- end }}
