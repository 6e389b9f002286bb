# A proxy in production, beside an application. Every machine gets this file.
# RINGCACHE_UPSTREAM_PASSWORD, the password of the nodes, comes from the environment.

# If RINGCACHE_PASSWORD is set, clients must send it. Those of other machines need it, and another address.
addr: 127.0.0.1:6379
# Several nodes, so that the proxy can start while one is down.
upstream: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# When a machine dies silently, calls for its keys wait through the failover. With these two lines, replicas answer most
# reads meanwhile, and other calls fail after a second. The price: old values, and errors that Django and Rails take
# for a logout. See docs/operate/proxy.md#failures.
#replica-reads: on
#fail-fast: on

# /metrics and /readyz, for this machine only. Prometheus on another one needs 0.0.0.0:8501.
# A node on this machine has port 8500.
admin: 127.0.0.1:8501

# Run any transaction across slots, such as redis-py's pipeline(). It is then atomic only within each slot.
#split-transactions: all
# Close connections that an application has leaked. A pool that does not reconnect then fails a call.
#idle-timeout: 5m

# TLS to the nodes.
#upstream-tls-ca: /etc/ringcache/ca.pem
