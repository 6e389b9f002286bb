#!/usr/bin/env bash
# Measures the named studies, or all, and replaces their results in docs/performance/results. They need the
# machine to themselves, a clone that nobody changes meanwhile, and the peers of docs/performance/README.md.
#
# With TRIAL=1, each runs once and briefly, and its results go to bin/results/trial.
set -euo pipefail
cd "$(dirname "$0")/.."

all="production behind-proxy replica-share restart flood overload-100 bad-moments nodes-48 calm-full calm commands loads memory eviction hitratio sdk rules embed proxy grace compression"
chosen=${*:-$all}
work=$PWD/bin/results
results=$PWD/docs/performance/results
[ -z "${TRIAL:-}" ] || results=$work/trial

# A node would refuse this variable as an unknown setting.
traces=${RINGCACHE_TRACES:-}
unset RINGCACHE_TRACES

refuse() {
    echo "$*" >&2
    exit 2
}

# What is missing should show now, and not after an hour.
for name in $chosen; do
    [[ " $all " == *" $name "* ]] || refuse "$name is not one of: $all"
    case $name in
    memory | compression) command -v memcached >/dev/null || refuse "$name needs memcached on the PATH." ;;
    proxy) command -v nutcracker >/dev/null || refuse "$name needs twemproxy (nutcracker) on the PATH." ;;
    hitratio) [ -f "$traces/oltp.gz" ] || refuse "$name needs RINGCACHE_TRACES=DIR; see bench/README.md." ;;
    esac

    case $name in
    commands | loads | memory | rules | proxy)
        [[ $("${REDIS:=redis-server}" --version 2>&1) == "Redis server v=8."* ]] || refuse "$name needs REDIS=PATH, a redis-server of Redis 8."
        ;;
    esac
done

changed=$(git status --porcelain -- . ':!docs/performance/results')
[ -z "$changed" ] || refuse "Results are saved only from an unchanged clone. Commit these first: $changed"

VALKEY=$(command -v "${VALKEY:-$(scripts/valkey.sh)}") || refuse "Valkey was not found. Name it with VALKEY=PATH."
VALKEY=$(realpath -s "$VALKEY")

rm -rf "$work"
mkdir -p "$work/path"

# A test looks for Redis on the PATH, where Valkey's directory may have a redis-server that is Valkey.
if [ -n "${REDIS:-}" ]; then
    REDIS=$(realpath -s "$(command -v "$REDIS")")
    ln -s "$REDIS" "$work/path/redis-server"
    PATH=$work/path:$PATH
fi

# The binary must name its commit. Built here, it would count as changed as soon as one result is new.
ringcache=$work/ringcache
git clone --quiet --shared . "$work/clone"
go build -C "$work/clone" -buildvcs=true -o "$ringcache" ./cmd/ringcache
rm -rf "$work/clone"

# brief WORDS... prints them in a trial.
brief() { [ -z "${TRIAL:-}" ] || echo "$@"; }

# measure PAGE RUNS COMMAND... leaves the page's earlier results alone unless all runs succeed.
measure() {
    local saved=$results/$1 runs=$2 fresh
    shift 2
    [ -z "${TRIAL:-}" ] || runs=1
    fresh=$(mktemp -d -p "$work")

    for _ in $(seq "$runs"); do
        BENCH_RESULTS=$fresh "$@"
    done

    mkdir -p "$saved"
    mv "$fresh"/*.json "$saved"
}

# compare STUDIES APPLICATIONS FLAGS-OF-A-TRIAL runs studies of interop/rivals, which saves each run by itself.
compare() {
    go run -C interop ./rivals comparison -ringcache "$ringcache" -valkey "$VALKEY" -files "$PWD/deploy/production" -dir "$results" \
        -studies "$1" -runs "$2" $(brief -runs 1) -trial "$(brief "$3")"
}

# bench NAME ARGUMENTS... runs a program of the module bench.
bench() { go run -C bench "./$1" "${@:2}"; }

# Six machines of 4 GiB do not fit into memory together.
calm_full() {
    local flags=(-ringcache "$ringcache" -valkey "$VALKEY" -turns 4 $(brief -warm 1s -turn 1s -turns 2))
    bench calm full "${flags[@]}" -memory 64,1024 $(brief -memory 64)
    bench calm full "${flags[@]}" -memory 1024 -row-size 200 $(brief -memory 32)
    bench calm full "${flags[@]}" -memory 4096 -apart $(brief -memory 48)
}

grace() {
    local flags=(-binary "$ringcache" -valkey "$VALKEY" $(brief -fault 5s))
    bench postgres "${flags[@]}"
    bench postgres "${flags[@]}" -full
}

study() {
    local own=(-ringcache "$ringcache")
    local peers=(-peer "${REDIS:-}" -peer "$VALKEY")

    case $1 in
    production)
        compare policies,production 3 '-memory 64 -logins 2000 -warm 50000 -valkey-factor 1.08 -peace 3s -least 0s -away 1s'
        compare dying 3 ''
        ;;
    behind-proxy) compare behind-proxy 3 '-memory 64 -logins 2000 -warm 50000 -peace 3s' ;;
    replica-share) compare "$(brief policies,)replica-share" 1 '-memory 64 -logins 2000 -warm 50000 -peace 3s -least 0s -away 1s' ;;
    restart) compare "$(brief policies,)restart,restart-250" 3 '-memory 64 -logins 2000 -warm 50000 -peace 3s -least 0s' ;;
    flood) compare flood 3 '-memory 32 -peace 2s -warm 10000' ;;
    overload-100) compare overload-100 1 '-overload 15s' ;;
    bad-moments) compare bad-moments 1 '-least 0s -watch 1s -freeze 8s' ;;
    nodes-48) compare nodes-48 1 '-machines 6' ;;
    calm-full) measure server 1 calm_full ;;
    calm) measure server 1 bench calm "${own[@]}" -valkey "$VALKEY" $(brief -turns 1) ;;
    commands) measure server 1 bench sweep "${own[@]}" "${peers[@]}" $(brief -usual -rounds 1) ;;
    loads) measure server 1 bench pair "${own[@]}" "${peers[@]}" -pairs 30 $(brief -pairs 6 -block 20ms) ;;
    memory) measure server 1 bench memory "${own[@]}" "${peers[@]}" -peer memcached -shapes 24+64 -settle 3s $(brief -from 100000 -steps 1) ;;
    eviction)
        measure server 1 make bench-eviction RINGCACHE="$ringcache" VALKEY="$VALKEY" \
            ARGS="-seeds 41-46 -varied=false -only ringcache,lru,lfu $(brief -seeds 41 -scale 1 -length 10s)"
        ;;
    hitratio)
        measure server 1 bench hitratio -traces "$(realpath "$traces")" -caches ring-cache,otter,golang-lru -sims=false \
            -loads oltp,gli,loop,corda,web07,multi2 $(brief -loads gli)
        ;;
    sdk) measure sdk 1 bench sdk -binary "$ringcache" -sizes 64 $(brief -rounds 2 -calls 400) ;;
    rules) measure sdk 1 env RINGCACHE_LONG=1 go test -C interop -count=1 -v -run 'TestCrowdsOfStockClients/redis-py|TestCrowdsOfStockClients/ioredis' . ;;
    embed) measure sdk 1 bench embed $(brief -run cost -with typed) ;;
    proxy) measure sdk 1 bench pair proxies "${own[@]}" -peer "$REDIS" -pairs 30 $(brief -pairs 6 -block 20ms) ;;
    grace) measure grace 1 grace ;;
    compression)
        measure compression 1 bench compress "${own[@]}" -valkey "$VALKEY" -records "$(scripts/records.sh)" $(brief -memory 16)
        ;;
    esac
}

# A study that fails does not cost the others. Only outside a condition does set -e end it at its first error.
summary= status=0
for name in $chosen; do
    began=$SECONDS
    set +e
    (set -e; study "$name")
    code=$?
    set -e

    verdict=saved
    [ $code = 0 ] || verdict=FAILED status=1
    summary+=$(printf '\n%-13s %-6s %4d s' "$name" $verdict $((SECONDS - began)))
done

echo "$summary"
exit $status
