page docs/start/replace-redis.md
redis-server --bind 127.0.0.1 --save '' >/dev/null &
eventually prints OK redis-cli set page:1 text
run 'ringcache import examine'
says 'single node +yes' 'with compression'
redis-cli shutdown
wait

save 'hz 10' redis.conf
run 'ringcache config check'
shows
says 'no effect here: hz' 'redis.conf is valid'
terminal 'ringcache serve redis.conf'
says 'serving 127.0.0.1:6379.*single.*max-memory 256mb, policy lru'
run 'ringcache top'
says 'state +ok'
redis-cli shutdown
wait

# Under Redis's name the node has all interfaces, and says why it refuses the other machines.
ln -s "$ROOT/bin/ringcache" redis-server
./redis-server --maxmemory 32mb >log 2>&1 &
eventually prints DENIED redis-cli -h 10.0.0.1 ping
eventually prints 'protected mode refuses' ringcache top --once --addr 127.0.0.1:6379
eventually grep -q 'protected mode has refused' log
redis-cli shutdown
wait

./redis-server --maxmemory 32mb --protected-mode no >log 2>&1 &
eventually prints OK redis-cli -h 10.0.0.1 mset a 1 b 2
