# A node in production. Every machine gets this file, and only addr differs.
# RINGCACHE_CLUSTER_SECRET and RINGCACHE_PASSWORD come from the environment.

# This machine's address.
addr: 10.0.0.1:7001
# About three nodes. A node that is added later need not be among them.
seeds: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# A size such as 4gb, or a share of the machine's memory.
max-memory: 60%
# Whole pages often exceed the default of 256kb.
max-value: 4mb

# The node's ID, and the entries that it keeps across a planned restart.
data-dir: /var/lib/ringcache
# The console, /metrics and /readyz, for this machine only. Prometheus on another one needs 0.0.0.0:8500.
admin: 127.0.0.1:8500

# TLS, with passwords for clients. Turning it on later means stopping the whole cluster.
#tls-cert: /etc/ringcache/node.pem
#tls-key: /etc/ringcache/node.key
#tls-ca: /etc/ringcache/ca.pem
#tls-auth-clients: no
