# As installed, this is one node for this machine only. To form a cluster, set addr, seeds and profile
# here, and the secret and the password in ringcache.env. `ringcache serve --help-all` lists all keys.

addr: 127.0.0.1:7001
#seeds: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]

# Recommended for every new cluster: replicas that take over in a crash, and sessions that are not evicted.
#profile: production

# A size such as 4gb, or a share of the machine's memory.
max-memory: 60%

# The node's ID, pins and weight, and the entries that it keeps across a clean restart.
data-dir: /var/lib/ringcache

# TLS, with passwords for clients. The user ringcache must be able to read these files.
#tls-cert: /etc/ringcache/node.pem
#tls-key: /etc/ringcache/node.key
#tls-ca: /etc/ringcache/ca.pem
#tls-auth-clients: no

# The console, /metrics and /readyz.
admin: 127.0.0.1:8500
