# The settings of ringcache-proxy.service. As installed, it serves this machine only, in front of
# the node on it. Passwords go into proxy.env. `ringcache proxy --help-all` lists all keys.

# Clients of other machines need a password.
addr: 127.0.0.1:6379

# Name several nodes, so that the proxy can start while one is down.
upstream: [127.0.0.1:7001]

# TLS to the nodes, and for clients. The user ringcache must be able to read these files.
#upstream-tls-ca: /etc/ringcache/ca.pem
#tls-cert: /etc/ringcache/node.pem
#tls-key: /etc/ringcache/node.key

# /metrics and /readyz. A node on this machine has port 8500.
admin: 127.0.0.1:8501
