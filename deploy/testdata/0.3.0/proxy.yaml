# A proxy in production, beside an application. Every machine gets this file.
# RINGCACHE_UPSTREAM_PASSWORD, the password of the nodes, comes from the environment.

# If RINGCACHE_PASSWORD is set, clients must send it. Those of other machines need it, and another address.
addr: 127.0.0.1:6379
# Several nodes, so that the proxy can start while one is down.
upstream: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# Read from replicas while a node is silent.
profile: production
# But not from one that was already behind, as after a cut. Such a read waits for its node. Release 0.2.0 refuses this line.
current-replicas: on
# Close subscribers that may have missed messages, so that they know.
on-message-gap: close
# PUBSUB counts the subscribers of all proxies, as Socket.IO needs.
pubsub-counts: all
# Calls outlast a node's pause of 2 s, and still end before a client's usual 3 s. The price: when a machine dies
# silently, a write to it holds a worker of the application for so long. fail-fast: on needs a shorter timeout.
timeout: 2500ms

# /metrics and /readyz, for this machine only. Prometheus on another one needs 0.0.0.0:8501.
# A node on this machine has port 8500.
admin: 127.0.0.1:8501

# Run any transaction across slots, such as redis-py's pipeline(). It is then atomic only within each slot.
#split-transactions: all
# Close connections that an application has leaked. A pool that does not reconnect then fails a call.
#idle-timeout: 5m

# TLS to the nodes.
#upstream-tls-ca: /etc/ringcache/ca.pem
