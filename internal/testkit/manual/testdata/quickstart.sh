page docs/start/quickstart.md
cd "$ROOT"
terminal 'go build'
shows
says '^console: http' '3 nodes ready'
run 'set b hello'
shows
says OK hello 127.0.0.1:7002
run 'plan remove'
shows
says 'slots, 1 keys' 'ok  2 nodes' hello
