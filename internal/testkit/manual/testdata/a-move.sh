page docs/operate/moving-in.md
background redis-server --save '' --repl-diskless-sync-delay 0
dev
listens 6379
seq -f 'set key:%g old' 200 | redis-cli >/dev/null
through() { redis-cli -e -p 6380 "$@"; }

run 'NEW=127.0.0.1:7001'
run '--step 0'
eventually prints '^old$' through get key:1
eventually prints '^old$' redis-cli -p 6381 get key:1
run 'import step 1'
shows
! printed problem || fail "a problem is reported"
run 'import step 3'
shows
says 16384
through set key:1 new >/dev/null
through del key:2 >/dev/null
run 'import verify'
shows
prints '^old$' redis get key:200

redis-cli set only-in-the-file old >/dev/null
run '--rdb dump.rdb'
prints '^old$' redis get only-in-the-file

run 'import step 4'
run 'import step 5'
redis-cli shutdown
prints '^new..old$' through mget key:1 key:2 key:3
