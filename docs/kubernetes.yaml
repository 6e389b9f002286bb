# A cluster of three nodes without volumes. docs/start/containers.md says how to build the image and create the secret.
apiVersion: v1
kind: Service
metadata:
  name: ringcache
spec:
  clusterIP: None
  publishNotReadyAddresses: true # pods must find each other before they can be ready
  selector: {app: ringcache}
  ports:
    - {name: redis, port: 7001}
---
# One address for any Redis client. For memcached's, set RINGCACHE_MEMCACHED_ADDR below.
apiVersion: v1
kind: Service
metadata:
  name: ringcache-proxy
spec:
  selector: {app: ringcache}
  ports:
    - {name: proxy, port: 6379}
    - {name: memcached, port: 11211}
---
# With this number, the nodes warn of a pod that stays Pending. Keep it equal to replicas; a change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ringcache
data:
  members: "3"
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringcache
spec:
  serviceName: ringcache
  replicas: 3
  selector:
    matchLabels: {app: ringcache}
  template:
    metadata:
      labels: {app: ringcache}
    spec:
      terminationGracePeriodSeconds: 3630 # the longest drain, and time to close connections
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault} # where this forbids io_uring, the node uses epoll
      affinity: # for hosts without a zone, where the scheduler skips both constraints below
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: ringcache}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: ringcache}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: ringcache}
      containers:
        - name: ringcache
          image: RINGCACHE_IMAGE
          args: [serve, --max-value=4mb, --data-dir=off] # as in deploy/production, but without a volume
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi} # max-memory is 60% of this by default
          readinessProbe:
            # The pause lets go-redis forget the old pod. Unlike minReadySeconds, it paces evictions too.
            httpGet: {path: "/readyz?refilled&pause=60s&rollout=150s", port: 8500}
            periodSeconds: 2
            timeoutSeconds: 2
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: RINGCACHE_CLUSTER_NAME, value: "ringcache.$(NAMESPACE)"}
            - {name: RINGCACHE_ADDR, value: "0.0.0.0:7001"}
            - {name: RINGCACHE_ADMIN, value: "0.0.0.0:8500"}
            - {name: RINGCACHE_PROXY_ADDR, value: "0.0.0.0:6379"}
            # - {name: RINGCACHE_MEMCACHED_ADDR, value: "0.0.0.0:11211"}
            - {name: RINGCACHE_ADVERTISE, value: "$(POD_IP)"}
            - name: RINGCACHE_DISCOVERY
              value: "dns:ringcache.$(NAMESPACE).svc.cluster.local:7001"
            - {name: RINGCACHE_EXPECTED_MEMBERS, value: "file:/etc/cluster/members"}
            - name: RINGCACHE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: ringcache, key: secret}}
            - name: RINGCACHE_PASSWORD
              valueFrom: {secretKeyRef: {name: ringcache, key: password}}
            - name: RINGCACHE_USERS # while the password is changed
              valueFrom: {secretKeyRef: {name: ringcache, key: users, optional: true}}
          volumeMounts:
            - {name: members, mountPath: /etc/cluster, readOnly: true} # /etc/ringcache has the file of the image
      volumes:
        - name: members
          configMap: {name: ringcache}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringcache
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ringcache}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringcache
spec:
  podSelector:
    matchLabels: {app: ringcache}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: ringcache}
      ports:
        - {port: 7001}
        - {port: 17001}
        - {port: 17001, protocol: UDP}
    - from:
        - podSelector:
            matchLabels: {ringcache-client: "true"}
      ports:
        - {port: 7001}
        - {port: 6379}
        - {port: 11211}
