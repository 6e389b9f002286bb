#!/usr/bin/env bash
# Requests per second of "serve --single" and of a standalone redis-server, in turns: the median
# of three runs of redis-benchmark. Usage: [PORT=7391] bench-single.sh BINARY
set -euo pipefail
ours=${PORT:-7391}
theirs=$((ours + 1))
trap 'kill $(jobs -p); wait' EXIT
"$1" serve --single --addr "127.0.0.1:$ours" --max-memory "${MEMORY:-256mb}" --log-level error >/dev/null &
node=$!
redis-server --bind 127.0.0.1 --port $theirs --save '' >/dev/null &
sleep 1
kill -0 $node
kill -0 $! # neither port belongs to somebody else

rate() { redis-benchmark -p "$1" -n 40000 -r 100000 --csv "${@:2}" | awk -F'","' 'END { printf "%d\n", $2 }'; }
median() { printf '%s\n' "$@" | sort -n | sed -n 2p; }
row() {
	local a=() b=()
	for _ in 1 2 3; do
		a+=("$(rate "$ours" "${@:2}")")
		b+=("$(rate $theirs "${@:2}")")
	done
	echo "$1 $(median "${a[@]}") $(median "${b[@]}")" | awk '{ printf "%-7s ring-cache %7d/s  redis %7d/s  %.2f\n", $1, $2, $3, $2 / $3 }'
}

k=k:__rand_int__
row MSET-10 MSET $k v $k v $k v $k v $k v $k v $k v $k v $k v $k v
row MGET-10 MGET $k $k $k $k $k $k $k $k $k $k
row EVAL EVAL "return redis.call('incr', KEYS[1])" 1 n:__rand_int__
