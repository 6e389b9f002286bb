{{- $live := lookup "v1" "Secret" .Release.Namespace (include "ringcache.name" .) }}
{{- if not .Values.existingSecret }}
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
