{{- if not .Values.existingSecret }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "ringcache.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
data:
  secret: {{ $kept.secret | default (randAlphaNum 48 | b64enc) }}
  password: {{ $kept.password | default (randAlphaNum 48 | b64enc) }}
{{- end }}
