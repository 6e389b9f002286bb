#!/bin/bash
# Imports RDB files of 100 MB and 1 GB that redis-server wrote, and prints the importer's peak memory.
# Needs Linux, 3 GB of memory and 1 GB of disk.
set -eu
ringcache=${1:-bin/ringcache} port=${PORT:-7391} dir=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -r "$dir"' EXIT
redis-server --port 0 --unixsocket "$dir/s" --dir "$dir" --save '' --rdbcompression no --enable-debug-command yes >/dev/null &
"$ringcache" serve --addr "127.0.0.1:$port" --max-memory 1500mb --warm-bytes 10gb >/dev/null &
node=$!
sleep 1
kill -0 $node # the port must not be somebody else's
"$ringcache" import window --addr "127.0.0.1:$port"
for keys in 100000 1000000; do
	printf 'flushall\ndebug populate %d %d 1060\nsave\n' $keys $keys | redis-cli -s "$dir/s" >/dev/null
	began=$SECONDS
	"$ringcache" import copy --addr "127.0.0.1:$port" --from "$dir/dump.rdb" --rate 10000000 &
	while now=$(grep -s VmHWM /proc/$!/status); do
		peak=$now
		sleep 0.1
	done
	wait $!
	echo "$(du -m "$dir/dump.rdb" | cut -f1) MiB in $((SECONDS - began)) s, peak memory $((${peak//[^0-9]/} / 1024)) MiB"
done
