# Clients start here, and then connect to the pods directly.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "ringcache.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 7001}
    {{- range $name, $port := include "ringcache.proxyPorts" $ | fromYaml }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringcache.name" . }}-headless
  {{- include "ringcache.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # pods must find each other before they can be ready
  selector:
    {{- include "ringcache.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 7001}
    - {name: admin, port: 8500}
