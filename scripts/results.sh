#!/usr/bin/env bash
# Runs the named benchmarks, or all, three times, and replaces their tables in docs/performance/results.
# They need the machine to themselves, and the peers of docs/performance/README.md.
set -euo pipefail
cd "$(dirname "$0")/.."

all="calm commands crowds memory production eviction hitratio sdk rules embed proxy grace grace-full"

VALKEY=${VALKEY:-$(scripts/valkey.sh)}
REDIS=${REDIS:-redis-server}
for peer in "$VALKEY" "$REDIS"; do
    if ! command -v "$peer" >/dev/null; then
        echo "$peer was not found. Name the servers with VALKEY=PATH REDIS=PATH." >&2
        exit 2
    fi
done
VALKEY=$(realpath "$(command -v "$VALKEY")" -s)
REDIS=$(realpath "$(command -v "$REDIS")" -s)
export VALKEY REDIS

# Some benchmarks look for their peers on the PATH. Valkey's directory may have a redis-server that is Valkey.
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
ln -s "$REDIS" "$scratch/redis-server"
ln -s "$VALKEY" "$scratch/valkey-server"
PATH=$scratch:$PATH

# measure PAGE COMMAND... leaves the earlier results alone unless all runs succeed.
measure() {
    local saved=docs/performance/results/$1
    shift

    for _ in 1 2 3; do
        BENCH_RESULTS=$scratch "$@"
    done

    mkdir -p "$saved"
    mv "$scratch"/*.json "$saved"
}

for name in ${@:-$all}; do
    case $name in
    calm) make build && measure server go run -C bench ./calm -valkey "$VALKEY" ;;
    commands) measure server make bench-commands ARGS='-worst 50' ;;
    crowds) measure server make bench-crowds ;;
    memory) measure server make bench-memory ARGS='-shapes 24+64 -settle 3s' ;;
    production) measure server make bench-production ARGS='-pairs 20' ;;
    eviction) measure server make bench-eviction ARGS='-seeds 41-46 -varied=false -only ringcache,lru,lfu' ;;
    hitratio) measure server make bench-hitratio ARGS='-loads oltp,gli,loop,corda,web07,multi2 -caches ring-cache,otter,golang-lru -sims=false' ;;
    sdk) measure sdk make bench-sdk ARGS='-sizes 64' ;;
    rules) measure sdk env RINGCACHE_LONG=1 go test -C interop -count=1 -v -run 'TestCrowdsOfStockClients/redis-py|TestCrowdsOfStockClients/ioredis' . ;;
    embed) measure sdk go run -C bench ./embed ;;
    proxy) measure sdk make bench-proxy ARGS='-block 100ms -pairs 20' ;;
    grace) measure grace make bench-postgres ARGS='-plain slow,down,expiry -fault 2m' ;;
    grace-full) measure grace make bench-postgres ARGS='-plain slow,down,expiry -fault 2m -full' ;;
    *)
        echo "$name is not one of: $all" >&2
        exit 2
        ;;
    esac
done
