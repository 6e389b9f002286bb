page docs/reference/compatibility.md
terminal '--notify-keyspace-events Ex'
healthy 1
terminal 'redis-cli -p 7001 subscribe'
says subscribe
redis set brief value px 1 >/dev/null
says message brief
stop 7001

page docs/start/replace-redis.md
terminal 'serve --single'
healthy 1 --addr 127.0.0.1:6379
prints OK redis-cli mset a 1 b 2
kill -TERM "$(redis-cli info server | sed -n 's/^process_id:\([0-9]*\).*/\1/p')"
wait $!
run '--seeds 127.0.0.1:7001'
healthy 2
eventually prints '^1.2$' redis-cli mget a b
stop 7002 7001

page docs/operate/proxy.md
terminal '--proxy-addr 127.0.0.1:6379'
eventually prints OK redis-cli mset a 1 b 2
stop 7001

page docs/operate/monitoring.md
terminal 'serve --admin'
healthy 1
has_console http://127.0.0.1:8500/
run 'ringcache console'
says 'http://127.0.0.1:8500/console/#ticket='
