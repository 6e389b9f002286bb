{{- include "ringcache.checkVolumes" . }}
{{- $volume := .Values.persistence }}
{{- $config := include "ringcache.config" . | fromYaml }}
{{- if and $volume.enabled (eq (get $config "data-dir") "off") }}
{{- fail "config.data-dir is off, so the volumes would stay empty: set persistence.enabled=false instead" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ringcache.name" . }}
  {{- include "ringcache.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "ringcache.name" . }}-headless
  replicas: {{ .Values.replicaCount }}
  # A pod that cannot start must not keep the others from being replaced. Updates still go one
  # pod at a time, and nodes that join or leave together take turns by themselves.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "ringcache.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "ringcache.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- /* In the pod itself, so that one which restarts during an upgrade keeps the settings of its revision. */}}
        {{- merge (dict "ringcache/config" (include "ringcache.config" . | printf "%s\n")) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      # SIGTERM starts the drain, so no hook is needed.
      terminationGracePeriodSeconds: {{ include "ringcache.grace" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- $security := deepCopy (.Values.podSecurityContext | default dict) }}
      {{- if and $volume.enabled $volume.setGroup }}
      {{- $security = merge $security (dict "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch") }}
      {{- end }}
      securityContext:
        {{- toYaml $security | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- if not (or .Values.topologySpreadConstraints $affinity.podAntiAffinity) }}
      {{- $_ := set $affinity "podAntiAffinity" (include "ringcache.apart" . | fromYaml) }}
      {{- end }}
      {{- with $affinity }}
      {{- dict "affinity" . | toYaml | nindent 6 }}
      {{- end }}
      {{- if not .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "ringcache.selector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: ringcache
          image: {{ include "ringcache.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/ringcache/ringcache.yaml]
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - {name: redis, containerPort: 7001}
            - {name: admin, containerPort: 8500}
            {{- range $name, $port := include "ringcache.proxyPorts" $ | fromYaml }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
            {{- end }}
          env:
            # Commands that run in the pod take its address and TLS files from here.
            - name: RINGCACHE_CONFIG
              value: /etc/ringcache/ringcache.yaml
            - name: RINGCACHE_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: RINGCACHE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ include "ringcache.secret" . | quote }}, key: secret}}
            - name: RINGCACHE_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "ringcache.secret" . | quote }}, key: password}}
            {{- if not (regexMatch `"name":"RINGCACHE_USERS(_FILE)?"` (toJson .Values.extraEnv)) }}
            - name: RINGCACHE_USERS
              valueFrom: {secretKeyRef: {name: {{ include "ringcache.secret" . | quote }}, key: users, optional: true}}
            {{- end }}
            {{- if and .Values.expectMembers (not (hasKey $config "expected-members")) }}
            - name: RINGCACHE_EXPECTED_MEMBERS
              value: file:/etc/ringcache/members
            {{- end }}
            {{- with .Values.linkSecret }}
            {{- $_ := required "linkSecret needs tlsSecret: a link beyond loopback needs TLS" $.Values.tlsSecret }}
            - name: RINGCACHE_LINK_SECRET
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret}}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          readinessProbe:
            # The pause stands in for minReadySeconds, which evictions ignore, as does Parallel in many versions.
            {{- if kindIs "invalid" .Values.rolloutPauseSeconds }}
            httpGet: {path: "/readyz?refilled&pause=60s&rollout=150s", port: 8500}
            {{- else }}
            httpGet: {path: "/readyz?refilled&pause={{ .Values.rolloutPauseSeconds }}s", port: 8500}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
          # Patient, because a restart loses the node's keys.
          livenessProbe:
            httpGet: {path: /healthz, port: 8500}
            timeoutSeconds: 5
            failureThreshold: 12
            terminationGracePeriodSeconds: 30
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/ringcache, readOnly: true}
            {{- if $volume.enabled }}
            - {name: data, mountPath: {{ get $config "data-dir" | quote }}}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          projected:
            sources:
              - downwardAPI:
                  items:
                    - {path: ringcache.yaml, fieldRef: {fieldPath: "metadata.annotations['ringcache/config']"}}
              - configMap:
                  name: {{ include "ringcache.name" . }}
                  items: [{key: members, path: members}]
        {{- with .Values.tlsSecret }}
        - name: tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $volume.enabled }}
  # No upgrade may change this, so it has no label with a version.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $volume.size | quote }}}
  {{- end }}
