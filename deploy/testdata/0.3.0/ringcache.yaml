# A node in production. Every machine gets this file, and only addr differs.
# RINGCACHE_CLUSTER_SECRET and RINGCACHE_PASSWORD come from the environment.

# This machine's address.
addr: 10.0.0.1:7001
# About three nodes. A node that is added later need not be among them.
seeds: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# Replicas, quick failover, and the protection of sessions under their stock names.
profile: production
# Other sessions need a class, which replaces the profile's. This is Laravel's: see docs/develop/frameworks.md.
#key-classes: sessions high db2:""*

# In place of Redis with Sentinel: one node has all keys, and one or two others hold its replicas. For a new cluster;
# see docs/start/replace-sentinel.md.
#placement: unsharded
#replicas: 2

# A size such as 4gb, or a share of the machine's memory.
max-memory: 60%
# Whole pages often exceed the default of 256kb.
max-value: 4mb

# The node's ID, and the entries that it keeps across a planned restart.
data-dir: /var/lib/ringcache
# After a stop of all nodes, a session that may be at one which is not back gets an error instead of a miss, for so long.
await-members: 20s
# The console, /metrics and /readyz, for this machine only. Prometheus on another one needs 0.0.0.0:8500.
admin: 127.0.0.1:8500

# For a built-in proxy (proxy-addr): close subscribers that may have missed messages, so that they know.
on-message-gap: close
# And PUBSUB counts the subscribers of all proxies, as Socket.IO needs.
pubsub-counts: all
# With proxy-addr, also set "timeout: 2500ms" and "current-replicas: on", which proxy.yaml explains.

# TLS, with passwords for clients. Turning it on later means stopping the whole cluster.
#tls-cert: /etc/ringcache/node.pem
#tls-key: /etc/ringcache/node.key
#tls-ca: /etc/ringcache/ca.pem
#tls-auth-clients: no
