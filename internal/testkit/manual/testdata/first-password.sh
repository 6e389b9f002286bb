page docs/operate/security.md
# Other scripts run go build, which touches the shared binary. A restart in place refuses one that changes under it.
install -D bin/ringcache installed/ringcache
PATH=$PWD/installed:$PATH
fails() { ! "$@"; }

# Every connection to a node or to the proxy comes from 10.0.0.4, as if from another machine.
for i in 1 2 3; do
    ip route replace local 10.0.0.$i dev lo table local src 10.0.0.4
done

export RINGCACHE_CLUSTER_SECRET=a-secret-of-the-test
configure() {
    for i in 1 2 3; do
        printf '%s\n' "addr: 10.0.0.$i:7001" 'seeds: 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001' 'max-memory: 32mb' \
            "data-dir: data$i" "proxy-addr: :638$i" "memcached-addr: :1121$i" "$@" >node$i.yaml
    done
}
configure
for i in 1 2 3; do
    background ringcache serve --config node$i.yaml
done
healthy 3 --addr 10.0.0.1:7001
background ringcache proxy --addr :6379 --upstream 10.0.0.1:7001
listens 6379
listens 6381

# Proxies reach all nodes by the secret, and lend it to nobody.
seq -f 'set key:%g value' 100 | redis-cli -p 6381 >/dev/null
prints '^100$' redis-cli -p 6379 dbsize
for port in 7001 6379 6381; do
    prints DENIED redis-cli -h 10.0.0.1 -p $port get key:1
done
prints 'DENIED' nc -w 5 10.0.0.1 11211
prints 'set RINGCACHE_CLUSTER_SECRET' fails env -u RINGCACHE_CLUSTER_SECRET ringcache cluster status --addr 10.0.0.1:7001

# An application reads through every step.
login=('upstream-username: default' 'upstream-password: a-password-of-the-test')
application() { redis-cli -e -p "$1" --user default --pass a-password-of-the-test --no-auth-warning "${@:2}"; }
all_read() {
    for port in 6381 6382 6383; do
        eventually prints '^100$' application $port exists $(seq -f 'key:%g' 100)
    done
}

configure "${login[@]}"
ringcache cluster restart --addr 10.0.0.1:7001 >/dev/null
all_read

configure "${login[@]}" 'password: a-password-of-the-test'
ringcache cluster restart 10.0.0.2:7001 --addr 10.0.0.1:7001 --user default --password a-password-of-the-test >/dev/null
all_read

run 'RINGCLI_USER=default' =NEW =a-password-of-the-test
says '3/3.* is back'
all_read
for i in 1 2 3; do
    prints NOAUTH redis-cli -h 10.0.0.$i -p 7001 get key:1
done
prints '^value$' redis-cli -h 10.0.0.1 -p 6381 -a a-password-of-the-test --no-auth-warning get key:1

prints 'has a password, and this node has none' fails ringcache serve --addr 10.0.0.4:7001 --seeds 10.0.0.1:7001 --max-memory 32mb
