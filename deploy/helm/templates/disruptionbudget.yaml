apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "ringcache.selector" . | nindent 6 }}
