# A proxy in production, beside an application. Every machine gets this file.
# RINGCACHE_UPSTREAM_PASSWORD, the password of the nodes, comes from the environment.

# If RINGCACHE_PASSWORD is set, clients must send it. Those of other machines need it, and another address.
addr: 127.0.0.1:6379
# Several nodes, so that the proxy can start while one is down.
upstream: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# /metrics and /readyz, for this machine only. Prometheus on another one needs 0.0.0.0:8501.
# A node on this machine has port 8500.
admin: 127.0.0.1:8501

# TLS to the nodes.
#upstream-tls-ca: /etc/ringcache/ca.pem
