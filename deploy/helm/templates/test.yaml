{{- $name := include "ringcache.name" . }}
{{- $proxy := (include "ringcache.proxyPorts" . | fromYaml).proxy }}
{{- $nodes := list "cluster" "wait" "--healthy" "--nodes" (int .Values.replicaCount | toString) "--addr" (print $name ":7001") }}
{{- $write := list "redis-cli" "-e" "-c" "-h" $name "-p" ($proxy | default 7001 | toString) }}
{{- if .Values.tlsSecret }}
{{- /* The chart does not know the names in the certificate. redis-cli checks its authority without them, and runs first. */}}
{{- $nodes = concat $nodes (list "--tls-cert" "/tls/tls.crt" "--tls-key" "/tls/tls.key" "--insecure") }}
{{- $write = concat $write (list "--tls" "--cacert" "/tls/ca.crt" "--cert" "/tls/tls.crt" "--key" "/tls/tls.key") }}
{{- end }}
{{- $write = concat $write (list "set" "ringcache:helm-test" "ok" "ex" "10") }}
# `helm test`: a client can log in and write through the service, and all members are there and agree.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ringcache.testSelector" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with get $.Values $key }}
  {{- dict $key . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- range $kind, $step := dict "initContainers" (list "write" $write) "containers" (list "members" $nodes) }}
  {{ $kind }}:
    - name: {{ first $step }}
      image: {{ include "ringcache.image" $ }}
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      args: {{ last $step | toJson }}
      terminationMessagePolicy: FallbackToLogsOnError
      env:
        {{- range list "RINGCLI_PASSWORD" "REDISCLI_AUTH" }}
        - name: {{ . }}
          valueFrom: {secretKeyRef: {name: {{ include "ringcache.secret" $ | quote }}, key: password}}
        {{- end }}
      resources:
        requests: {cpu: 10m}
        limits: {memory: 128Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      {{- if $.Values.tlsSecret }}
      volumeMounts:
        - {name: tls, mountPath: /tls, readOnly: true}
      {{- end }}
  {{- end }}
  {{- with .Values.tlsSecret }}
  volumes:
    - name: tls
      secret: {secretName: {{ quote . }}}
  {{- end }}
