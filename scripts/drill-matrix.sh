#!/usr/bin/env bash
# Runs sets of drills side by side and prints one table; see docs/internals/drill.md.
#
#   scripts/drill-matrix.sh kept|full|split|soak|locks|busy ...
#
# BIN   the executable (bin/ringcache)     FROM  an older one, for the upgrade
# ONLY  a pattern of the names to run      ARGS  further flags of every drill
# JOBS  drills at a time (2 per processor) OUT   where their output stays (bin/drills)
set -euo pipefail
BIN=${BIN:-bin/ringcache} JOBS=${JOBS:-$((2 * $(getconf _NPROCESSORS_ONLN)))} OUT=${OUT:-bin/drills}

# Each set prints a line for each drill, the longest first: its name, then its flags.
common="--before 2s --duration 1s --timeout 500ms --serve-arg=--loops=1"

set_kept() {
	local flags="$common --no-control --kept 200000 --keys 5000 --rate 50 --bin 100 --min-kept 99.9" each n
	for each in cutoff:5m freeze:5m rolling rolling-seedless ${FROM:+upgrade} cutoff:45s \
		late-network:20s late-discovery:20s freeze:20s cutoff:10s freeze:2s; do
		local more=
		case $each in
		cutoff:*) more="--away ${each#*:} --min-kept 0 --min-kept-majority 100" ;;
		freeze:*) more="--away ${each#*:} --min-kept 100" ;;
		late-*) more="--away ${each#*:}" ;;
		upgrade) more="--from $FROM" ;;
		esac
		for n in 5 3; do echo "${each/:/-}-n$n --scenario ${each%:*} --nodes $n $flags $more"; done
	done
}

# The restart has next to no load: each key that a load adds would evict a kept one.
set_full() {
	local each
	echo "full-rolling --scenario rolling --full $common --no-control --keys 100 --rate 20 --bin 100 --min-kept 99"
	for each in join leave; do
		echo "full-$each --scenario $each --full --value 1024 --keys 300000 --before 15s --timeout 500ms --serve-arg=--loops=1"
	done
}

set_split() {
	local away n
	for away in 5m 45s 10s; do
		for n in 5 3; do
			echo "split-$away-n$n --scenario split --away $away --nodes $n $common --kept 200000 --keys 20000" \
				"--rate 400 --bin 1000 --min-kept-majority 100 --max-heal-drop 2 --max-heal-origin 1.2"
		done
	done
}

set_soak() {
	local seed
	for seed in {1..11}; do
		echo "soak-$seed --scenario mixed-away --seed $seed --nodes $((seed % 3 && seed < 11 ? 3 : 5)) $common --no-control" \
			"--faults 20 --away 45s --duration 7m --keys 8000 --value 64 --ttl 20m --rate 100 --reads 0.7 --bin 200 --audit 2400"
	done
}

set_locks() {
	local seed
	for seed in {1..5}; do
		echo "locks-$seed --scenario locks --seed $seed $common --no-control --faults 20 --keys 4000 --value 20480" \
			"--ttl 1h --rate 400 --bin 500"
	done
}

set_busy() {
	local flags="--busy 3 --nice 7 --keys 200000 --zipf 0.5 --rate 3000 --clients 1"
	flags+=" --before 3s --duration 5s --bin 2500 --timeout 250ms --max-median 20ms"
	echo "busy-leave --scenario leave $flags"
	echo "busy-join --scenario join $flags"
}

drill() {
	local name=$1 result=ok began=$SECONDS
	shift
	echo "$BIN drill $*" >"$OUT/$name.log"
	"$BIN" drill -v "$@" >"$OUT/$name.txt" 2>>"$OUT/$name.log" &
	trap 'kill $!' TERM
	wait $! || result=FAILED
	echo "RESULT  $name  $result  $((SECONDS - began))s" | tee -a "$OUT/$name.txt" >&2
}

# table picks columns by their titles from the two tables that each drill begins with.
table() {
	awk -F '  +' '
		function row(name,   i) {
			printf "%-22s", name
			for (i = 1; i <= n; i++) printf "  %" (length(title[i]) < 8 ? 8 : length(title[i]) + 3) "s", title[i] in cell ? cell[title[i]] : "-"
			print ""
			split("", cell)
		}
		BEGIN {
			n = split("RESULT,TIME,FAULTS,CHECKED,VIOLATIONS,OLD AFTER CRASH,KEPT,OF MAJORITY,AFTER HEAL,SECOND HOLDERS,COUNTERS ANEW,WORST MEDIAN,CONTROL", title, ",")
			for (i = 1; i <= n; i++) cell[title[i]] = title[i]
			row("DRILL")
			split("FAULTS,CHECKED,VIOLATIONS", summed, ",")
		}
		$1 == "SCENARIO" { split($0, head); getline; if ($1 != "RESULT") for (i = 1; i <= NF; i++) cell[head[i]] = $i }
		$1 == "RESULT" {
			for (i in summed) if (summed[i] in cell) sum[summed[i]] += cell[summed[i]]
			cell["RESULT"] = $3; cell["TIME"] = $4; failed += $3 != "ok"
			row($2)
		}
		END { for (i in sum) cell[i] = sum[i]; row("total"); exit failed > 0 }' "$@"
}

for set in "${@:-}"; do
	declare -F "set_$set" >/dev/null || { echo "set '$set': choose among kept, full, split, soak, locks and busy" >&2; exit 2; }
done
mkdir -p "$OUT"
trap 'kill $(jobs -p) 2>/dev/null; exit 130' INT TERM
files=()
while read -r name flags; do
	[[ $name =~ ${ONLY:-.} ]] || continue
	while (($(jobs -pr | wc -l) >= JOBS)); do wait -n || true; done
	drill "$name" $flags ${ARGS:-} &
	files+=("$OUT/$name.txt")
	sleep 3 # so that they do not all store their keys at once
done < <(for set; do "set_$set"; done)
wait
((${#files[@]})) || { echo "no drill matches ONLY=$ONLY" >&2; exit 2; }
echo "commands, events and reports: $OUT"
table "${files[@]}"
