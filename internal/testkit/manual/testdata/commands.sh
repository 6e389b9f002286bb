# The blocks that need only some cluster on port 7001.
dev

page docs/develop/compatibility.md
send 'HSET session:42'
prints '^ada$' redis hget session:42 user
prints '^(2[0-9][0-9]|300)$' redis httl session:42 fields 1 theme
prints '^bob.ada$' redis zrange scores 0 -1

page docs/develop/compatibility.md
run '-n 1 set greeting'
shows
prints '^hello$' redis -n 1 get greeting
prints '^$' redis get greeting

page docs/reference/lua.md
run 'incrby'
says '^5$'

page docs/reference/limits.md
run 'cluster max-value'
shows
prints OK sh -c 'head -c 900000 /dev/zero | redis-cli -c -p 7001 -x set large'

page docs/reference/command-line.md
fill user: 50
run 'RING BROWSE PREFIXES'
says user: user:42 value
page docs/reference/findings.md
run 'RING GAUGE'
says OK
eventually prints db_qps redis ring history curves
run 'RING HISTORY PICTURE'
says '^[A-Z0-9]'

page docs/operate/troubleshooting.md
redis del user:42 >/dev/null
run 'ringcache why'
says 'cause +deleted \(certain\)' 'slot +15880 on ' when 'records +reach back'

page docs/reference/cluster-changes.md
run 'slot-stats'
says OK cpu-usec network-bytes-in OK

page docs/reference/delete-by-prefix.md
fill page: 20
run '--dry-run'
shows
says 20 20
prints '^0$' redis exists page:1
fill page: 20
run '(integer) 20'
says '^20$'
fill page: 20
job=$(redis delprefix page: job 0 | grep -x -A 1 job | tail -n 1)
run 'JOB 0' 2714408163250311 "$job"
says job done slots keys bytes job
eventually prints '^0$' redis exists page:1
prints '^1$' redis exists user:1

page docs/operate/proxy.md
terminal '7001 --addr 127.0.0.1:6379'
listens 6379
eventually prints PONG redis-cli ping
run 'redis-cli mset'
says OK
prints '^2$' redis get b

page docs/develop/hot-keys.md
redis set sku:88121 value >/dev/null
heat() { redis-benchmark -q -p 6379 -c 1 -P 100 -n 5000 get sku:88121 && prints sku:88121 ringcache hotkeys; }
eventually heat
run '$ ringcache hotkeys'
has_headings

page docs/operate/sizing.md
run 'cluster memory'
has_headings

page docs/reference/networking.md
send 'ACL SETUSER shop'
as_shop() { redis-cli -p 7001 --user shop --pass secret --no-auth-warning "$@"; }
prints NOPERM as_shop dbsize
prints '^[0-9]+$' as_shop -n 1 dbsize
