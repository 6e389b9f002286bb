page docs/operate/operations.md
# Other scripts run go build, which touches the shared binary. A restart in place refuses one that changes under it.
install -D bin/ringcache installed/ringcache
PATH=$PWD/installed:$PATH
secrets
host=10.0.0.1
start() {
    terminal '--addr 10.0.0.4:7001$' 'addr 10.0.0.4' "data-dir data-$1 --admin $1:8500 --addr $1" deploy/ "$ROOT/deploy/"
}
for i in 1 2 3; do start 10.0.0.$i; done
export RINGCACHE_ADDR=$host:7001
healthy 3
fill key: 300
keys() { ringcache cluster status -o json | jq .keys; }
owner() { ringcache cluster slots "$1" "$1" -o json | jq -r '.[0].addr'; }

page docs/operate/monitoring.md
run 'cluster status'
shows
run 'cluster slots 0 99'
says ADDR SLOTS 10.0.0.3:7001

page docs/operate/operations.md
run 'plan add 10.0.0.4'
shows
run 'plan add --count'
says 'change +add' 'remove 10.0.0.3:7001' 'weight 10.0.0.3:7001'
prints '^300$' keys

page docs/reference/cluster-changes.md
run 'cluster pin 5798' NODE 10.0.0.2:7001
prints '^\[\]$' ringcache cluster pins -o json
run 'cluster group eu'
healthy 3
page docs/reference/command-line.md
run '> RING PIN' 41 "$(ringcache cluster events -o json | jq '.[-1].id')"
says OK 'id.[0-9]+' at_ms kind pins
healthy 3
prints 10.0.0.1:7001 owner 5798
page docs/reference/cluster-changes.md
run 'migrate pause'
prints '^true$' sh -c "ringcache cluster nodes -o json | jq 'all(.figures | .keys_limit == 20000 and (.paused | not))'"

page docs/operate/operations.md
run 'cluster restart --check'
shows
says '3 of 3 members have restarted in place'
healthy 3
prints '^300$' keys

# This stands in for systemd on the third host: SIGTERM, wait, start.
systemctl() {
    [ "$*" = 'restart ringcache' ]
    kill -TERM "$(redis -h 10.0.0.3 info server | sed -n 's/^process_id:\([0-9]*\).*/\1/p')"
    eventually prints '^$' ss -Hlntu src 10.0.0.3
    (unset RINGCACHE_ADDR && start 10.0.0.3)
}
run 'systemctl restart' OTHER $host
says 'ok  3 nodes'
prints '^300$' keys

page docs/operate/troubleshooting.md
run 'top --once'
says NODE 'state +ok' 10.0.0.3:7001

page docs/operate/monitoring.md
run 'ringcache top --addr'
says NODE 10.0.0.3:7001

page docs/reference/cluster-changes.md
run 'cluster weight 10'
prints '^2$' sh -c "ringcache cluster nodes -o json | jq 'max_by(.slots).weight'"
page docs/operate/operations.md
run 'cluster drain'
shows
healthy 2
prints '^300$' keys

page docs/operate/upgrade.md
not_run 'cluster stop --keep' 'internal/testkit/upgrade runs it on nodes of the last release'
not_run 'systemctl start' 'it needs systemd; make try-packages runs it'
not_run 'docker compose stop' 'it needs Docker'
not_run 'kubectl delete' 'it needs Kubernetes; make try-chart runs it'
