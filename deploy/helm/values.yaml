# docs/start/containers.md says how to install the chart.

# The number of nodes.
replicaCount: 3

# Tells the nodes replicaCount, so that they warn of a pod that stays Pending. Turn it off if something else
# scales the StatefulSet.
expectMembers: true

image:
  repository: ringcache
  tag: "" # the chart's version if empty; may end in @sha256:...
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Keys of docs/reference/configuration.md, such as {drain-timeout: 10m}. A change restarts the
# pods one at a time. Their grace period is drain-timeout plus 30 seconds. A drain sends the hot keys first and
# hurries to end in time, so on spot machines set drain-timeout below their notice, and leave warm-rate unset.
# {compress: "product:*;page:*"} fits more of these keys into a pod: see docs/operate/compression.md.
config: {}

# How long a new pod that has taken its keys over serves before it counts as ready, and the next one
# may stop. go-redis goes on dialling the old pod's address for a minute. Without a value, the pods share
# half of the five minutes that `helm upgrade --wait` allows: 44 s each for three pods, 24 s for five.
rolloutPauseSeconds: null

# A Secret with the keys "secret" (between nodes, 16 bytes or more) and "password" (for clients).
# If empty, the chart generates one, which stays until you delete it. Set it if you deploy with
# `helm template` or Argo CD, which would generate new values every time. Either Secret may also have
# the key "users", for the setting of that name; docs/operate/security.md changes the password with it.
existingSecret: ""

# A Secret with tls.crt, tls.key and ca.crt turns on mutual TLS. Its certificate must be valid for
# servers and clients.
tlsSecret: ""

# A Secret with the key "secret", the same in all linked clusters. It allows cluster links, which
# also need tlsSecret and networkPolicy.twins. Without persistence, give the twin a DNS name
# that leads to the pods: after all have restarted, it gives them their link back.
linkSecret: ""

# max-memory is 60% of the limit unless config sets it.
resources:
  requests: {cpu: 500m}
  limits: {memory: 2Gi}

# A volume for each pod, as its data-dir; it needs a storage class. Without, a rollout of a full cache loses
# about a third of the keys, and a stop of all pods loses all. No plain upgrade can change enabled, size or
# storageClass: see docs/start/containers.md. The claims stay after a scale-in and an uninstall.
persistence:
  enabled: true
  size: 2Gi # the memory limit is enough
  storageClass: "" # the cluster's default if empty
  setGroup: true # gives the pods the fsGroup 65532; turn it off where the platform assigns one, as OpenShift does

networkPolicy:
  enabled: true
  # Who may reach the data port, and the ports of config.proxy-addr and config.memcached-addr.
  clients:
    - podSelector:
        matchLabels: {ringcache-client: "true"}
  # The nodes of linked clusters, such as [{ipBlock: {cidr: 10.8.0.0/16}}].
  twins: []
  # Who may reach /metrics.
  monitoring:
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}

monitoring:
  podMonitor: false # needs the Prometheus operator
  rules: false # likewise; the rules cover all clusters, so enable them in one release only
  dashboard: false # a ConfigMap for Grafana's sidecar
  labels: {} # by which the operator selects them

podSecurityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault} # where this forbids io_uring, the node uses epoll

fullnameOverride: ""
clusterDomain: cluster.local
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
affinity: {}
tolerations: []
topologySpreadConstraints: [] # by zone and host name if empty
extraEnv: [] # for further secrets, such as RINGCACHE_ACCEPTED_SECRETS
extraVolumes: []
extraVolumeMounts: []
