page docs/develop/outage.md
background ringcache serve --single --addr 127.0.0.1:7001
listens 7001
healthy 1

run 'rule try'
says 'grants access' 'grace=10m when=outage'
redis set page:1 html px 500
eventually prints '^$' redis get page:1

run 'pg_isready' pg_isready false
says 'has declared a database outage' 'rules for page:\*'
eventually prints html redis get page:1

run '--by ann'
prints 'declared by ann' ringcache cluster status
send 'RING OUTAGE'

redis acl setuser check on '>secret' '+ring|outage' '%R~*'
prints 'check has declared' ringcache protect outage --for 1h --user check --password secret

run '--end'
says 'No outage'
prints '^$' redis get page:1
