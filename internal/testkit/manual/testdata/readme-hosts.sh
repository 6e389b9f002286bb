page README.md
secrets
for i in 1 2 3; do
    # The three hosts share a directory and a loopback interface here.
    terminal '--seeds 10.0.0.1' SECRET=... SECRET=$RINGCACHE_CLUSTER_SECRET PASSWORD=... PASSWORD=$RINGCACHE_PASSWORD \
        'addr 10.0.0.1' "addr 10.0.0.$i" ./data ./data$i :8500 :$((8499 + i))
done
host=10.0.0.1
healthy 3 --addr $host:7001
has_console http://127.0.0.1:8500/
prints ringcache_ curl -fsS http://127.0.0.1:8500/metrics
prints NOAUTH redis-cli -h $host -p 7001 get b
terminal 'ringcache proxy'
says 'proxy serving'
prints OK redis-cli -a "$RINGCACHE_PASSWORD" mset a 1 b 2
