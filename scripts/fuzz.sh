#!/usr/bin/env bash
# Runs every fuzz target of the main module: fuzz.sh [time per target].
# One target runs per processor. A failing input is saved in its package's testdata/fuzz.
set -euo pipefail
cd "$(dirname "$0")/.."

time="${1:-10s}"
targets=()
while IFS=: read -r file func; do
    targets+=("$(dirname "$file") $func")
done < <(go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' ./... |
    sed "s|^$PWD|.|" | xargs grep -Eo '^func Fuzz[A-Za-z0-9_]+' | sed 's/func //' | sort)

[ "${#targets[@]}" -gt 0 ] || { echo "fuzz: no target found" >&2; exit 1; }

tmp="$(mktemp -d)"
trap 'rm -rf "$tmp"' EXIT
found="$(go env GOCACHE)/fuzz" # where go test -fuzz keeps what it has found, too
module="$(go list -m)"

# run fuzzes one target. Before Go 1.27 the fuzzer itself may fail with nothing
# but "context deadline exceeded" when its time is up on a busy machine
# (https://go.dev/issue/75804): such a run has found nothing and is repeated. A
# finding always names the input that it wrote, or the seed that fails.
run() {
    local dir="$1" func="$2" bin log attempt
    bin="$tmp/$(basename "$module${dir#.}").test" log="$bin.$func.log"
    for attempt in 1 2 3; do
        if (cd "$dir" && exec "$bin" -test.run='^$' -test.fuzz="^$func\$" -test.fuzztime="$time" -test.parallel=1 \
            -test.paniconexit0 -test.fuzzcachedir="$found/$module/${dir#./}") </dev/null >"$log" 2>&1; then
            echo "$dir $func" >>"$tmp/passed"
            return 0
        fi
        if ! grep -qE '^ +context deadline exceeded$' "$log" || grep -qE 'panic|Failing input|failure while testing seed|_test\.go:[0-9]+' "$log"; then
            cat "$log"
            return 1
        fi
        echo "fuzz: $func ended with the fuzzer's own deadline (attempt $attempt of 3)" >&2
    done
    cat "$log"
    return 1
}

# A package's external tests often import the whole node. Unless a target is among them, they are
# hidden from the compiler.
hidden=
while IFS=$'\t' read -ra external; do
    grep -q '^func Fuzz' "${external[@]}" || hidden+=$(printf ',"%s":""' "${external[@]}")
done < <(go list -f '{{range .XTestGoFiles}}{{$.Dir}}/{{.}}{{"\t"}}{{end}}' "${targets[@]% *}")
echo "{\"Replace\":{${hidden#,}}}" >"$tmp/overlay.json"

# Only this module gets coverage instrumentation: go test -fuzz would compile the
# standard library and all dependencies once more, and one package at a time.
go test -c -vet=off -overlay "$tmp/overlay.json" -ldflags=-w -gcflags="$module/...=-d=libfuzzer -dwarf=false" -o "$tmp/" "${targets[@]% *}"

: >"$tmp/passed"
jobs="$(getconf _NPROCESSORS_ONLN)" n=0
for target in "${targets[@]}"; do
    [ "$n" -lt "$jobs" ] || wait -n || true # what has failed is not in the list of those that passed
    n=$((n + 1))
    run ${target% *} ${target#* } &
done
wait

failed="$(printf '%s\n' "${targets[@]}" | grep -vxFf "$tmp/passed" || true)"
[ -z "$failed" ] || { echo "fuzz: failed:"; echo "$failed"; exit 1; } >&2
echo "fuzz: ${#targets[@]} targets passed, $time each, in $SECONDS s"
