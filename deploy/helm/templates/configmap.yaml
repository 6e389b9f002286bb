apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
data:
  ringcache.yaml: |
    {{- include "ringcache.config" . | nindent 4 }}
