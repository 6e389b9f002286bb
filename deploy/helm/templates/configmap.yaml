apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
data:
  # Running pods read this again. It is not in their template, so scaling restarts none of them.
  members: {{ int .Values.replicaCount | quote }}
