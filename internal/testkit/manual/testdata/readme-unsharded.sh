page README.md
run '--placement unsharded'
says 'ok  2 nodes' OK
prints unsharded ringcache cluster status --addr 127.0.0.1:7102
ringcache cluster stop --addr 127.0.0.1:7101
eventually closed 7101
eventually closed 7102
