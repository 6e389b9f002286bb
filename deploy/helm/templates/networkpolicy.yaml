{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ringcache.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7001}, {port: 17001}, {port: 17001, protocol: UDP}]
      from:
        - podSelector:
            matchLabels:
              {{- include "ringcache.selector" . | nindent 14 }}
    - ports: [{port: 7001}{{ with (include "ringcache.proxyPorts" $ | fromYaml).proxy }}, {port: {{ . }}}{{ end }}]
      from:
        - podSelector:
            matchLabels:
              {{- include "ringcache.testSelector" . | nindent 14 }}
    {{- with .Values.networkPolicy.clients }}
    - ports: [{port: 7001}{{ range include "ringcache.proxyPorts" $ | fromYaml }}, {port: {{ . }}}{{ end }}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.twins }}
    - ports: [{port: 7001}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 8500}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
