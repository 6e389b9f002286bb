{{- $live := lookup "v1" "Secret" .Release.Namespace (include "ringcache.name" .) }}
{{- /* The chart of 0.2.0 did not mark its Secret to be kept, so Helm would delete it as soon as it is left out here. */}}
{{- $generated := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .Release.Name }}
{{- $unmarked := ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" $live) "keep" }}
{{- if or (not .Values.existingSecret) (and $generated $unmarked) }}
{{- $kept := $live.data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "ringcache.name" . }}
  annotations:
    # Applications have this password, so it outlives existingSecret and an uninstall.
    helm.sh/resource-policy: keep
  {{- include "ringcache.metadata" . | nindent 2 }}
data:
  secret: {{ $kept.secret | default (randAlphaNum 48 | b64enc) }}
  password: {{ $kept.password | default (randAlphaNum 48 | b64enc) }}
{{- end }}
