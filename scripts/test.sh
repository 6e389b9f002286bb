#!/usr/bin/env bash
# Runs go test quietly: one line per package, then a summary of what failed and why.
#
#   scripts/test.sh NAME [flags of go test]     the full output goes to bin/NAME.log
#
# MODULES     directories of the modules to test, the main module first (.)
# ONLY, SKIP  patterns of the packages to test and to leave out
# PART        first: the tests that need only Go and are not in scripts/slow-tests.txt; rest: the others.
#             It divides only the main module. Without it, both run.
# STRICT      if set, a skipped test fails unless scripts/skips.txt lists it
set -uo pipefail
cd "$(dirname "$0")/.."

log="bin/${1:?give the run a name}.log"
flags=(-json -vet=off -timeout 1h "${@:2}")
read -r main nested <<<"${MODULES:-.}"
report="bin/$1-report"
mkdir -p bin
# The compiler spends much of its time on garbage, on debug information, and on threads that gain
# nothing while packages compile side by side. Tests keep the default GOGC, since some measure
# memory, and dependencies stay as go build compiles them.
export GOFLAGS="'-toolexec=env GOGC=400 GOMAXPROCS=1' -gcflags=github.com/ringcache/...=-dwarf=false $(go env GOFLAGS)"
go build -o "$report" ./internal/testkit/testreport || exit

# These packages take longest. They start first, so that none runs alone at the end.
slow='/(ringcache|cli|clustertest|compat|drill|engine|handoff|manual|protect|proxy|replica|server|simulator|upgrade)$'

# in_tests runs grep on the files that are named on the standard input.
in_tests() { tr '\n' '\0' | xargs -0 grep "$@" /dev/null; }

# One list of names tells the first part what to leave out and the rest what to run. So no test
# runs twice, and none is forgotten.
if [ -n "${PART:-}" ]; then
    files=$(go list -tags integration -e -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' ./...)
    later=$(
        grep -oE '^[A-Z]\w+' scripts/slow-tests.txt
        in_tests -l '^//go:build.*integration' <<<"$files" | in_tests -hoE '^func (Test|Fuzz|Example)\w*' | cut -c6- | grep -vx TestMain
    )
    pattern="^(${later//$'\n'/|})\$"
fi

main_flags=(-p $(($(getconf _NPROCESSORS_ONLN) + 1))) # some package is always waiting
main_packages=(./...)
case ${PART:-} in
first)
    main_flags+=(-skip "$pattern")
    export TESTS_WITHOUT_PROGRAMS=1 # see redistest.Program
    ;;
rest)
    main_flags+=(-tags integration -run "$pattern")
    main_packages=($(in_tests -lF "$(sed 's/.*/func &(/' <<<"$later")" <<<"$files" | sed "s|^$PWD|.|; s|/[^/]*\$||" | sort -u))
    ;;
*) main_flags+=(-tags integration) ;;
esac
unset PART

# run tests the given modules one after the other.
run() {
    local dir own chosen packages status=0
    for dir; do
        own=(-count=1) # most tests of the other modules start programs
        chosen=(./...)
        if [ "$dir" = "$main" ]; then
            own=("${main_flags[@]}")
            chosen=("${main_packages[@]}")
        fi

        packages=$(go list -C "$dir" -e "${chosen[@]}" | grep -E "${ONLY:-.}" | grep -vE "${SKIP:-^$}") &&
            go test -C "$dir" "${own[@]}" "${flags[@]}" $(grep -E "$slow" <<<"$packages") $packages 2>&1 |
            "$report" ${STRICT:+-strict} || status=1
    done 2>&1
    return $status
}

results() { grep --line-buffered -aE $'^(ok  |FAIL)\t' || true; }

status=0
(run $nested | tee "$log.nested" | results) &
run "$main" | tee "$log" | results || status=1
wait $! || status=1
cat "$log.nested" >>"$log"
rm "$log.nested" "$report"

awk -v all="${MODULES:+1}" -v status=$status -v seconds=$SECONDS -f scripts/test-summary.awk "$log"
exit $status
