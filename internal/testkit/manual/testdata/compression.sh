page docs/operate/compression.md
background ringcache serve --single --addr 127.0.0.1:7001 --max-memory 16mb
listens 7001
healthy 1

seq -f "set product:%g $(printf '<td>cell</td>%.0s' {1..20})" 200 | redis >/dev/null
run 'compress try'
says 'times as many fit' 'product:\* +cluster' 'no rules'
