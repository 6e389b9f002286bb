#!/usr/bin/env bash
# Runs go test quietly: one line per package, then a summary of what failed and why.
#
#   scripts/test.sh NAME [flags of go test]     the full output goes to bin/NAME.log
#
# MODULES     directories of the modules to test, the main module first (.)
# ONLY, SKIP  patterns of the packages to test and to leave out
# PART        first: the tests of the main module that need only Go and are not in scripts/slow-tests.txt;
#             slowest: those in scripts/slowest-tests.txt; rest: the others. Without it, all run.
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

# make slow-tests reads the seconds of each test. They say nothing under flags such as -short or -race.
case "${*:2}${ONLY:-}${SKIP:-}${RINGCACHE_LONG:-}" in
'' | -count=1) times="bin/$1" ;;
*) times= ;;
esac

# These packages take longest. They start first, so that none runs alone at the end.
slow='/(ringcache|cli|clustertest|compat|drill|engine|handoff|manual|protect|proxy|replica|server|simulator|upgrade)$'

# integration_tests prints the tests that have the tag integration, in the form of scripts/slow-tests.txt.
integration_tests() {
    go list -tags integration -e -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' ./... |
        while read -r file; do
            grep -q '^//go:build.*integration' "$file" || continue
            dir=${file%/*}
            grep -oE '^func (Test|Fuzz|Example)\w*' "$file" | grep -vx 'func TestMain' | sed "s|^func|.${dir#"$PWD"}|"
        done
}

# save_list stores its input and prints the file's name. That is its checksum, because go test caches
# results by the command of -exec.
save_list() {
    local list
    list=$(cat)
    set -- "bin/later-$(cksum <<<"$list" | tr ' ' -)"
    echo "$list" >"$1.$$" && mv "$1.$$" "$1" && echo "$1"
}

# The same lists tell one part what to leave out and the next what to run. So no test runs twice, and none is forgotten.
later_tests() { grep '^\.' scripts/slow-tests.txt; integration_tests; }
slowest=scripts/slowest-tests.txt
test_part="\"$PWD/scripts/test-part.sh\""

main_flags=(-p $(($(getconf _NPROCESSORS_ONLN) + 1))) # some package is always waiting
main_packages=(./...)
nested_flags=(-count=1) # most tests of the other modules start programs
case ${PART:-} in
first)
    main_flags+=(-exec "$test_part -test.skip $(later_tests | save_list)")
    export TESTS_WITHOUT_PROGRAMS=1 # see redistest.Program
    ;;
rest)
    rest=$(later_tests | grep -vxFf "$slowest" | save_list)
    main_flags+=(-tags integration -exec "$test_part -test.run $rest")
    main_packages=($(cut -d' ' -f1 "$rest" | sort -u))
    nested_flags+=(-exec "$test_part -test.skip $slowest")
    ;;
slowest)
    main_flags+=(-count=1 -tags integration -exec "$test_part -test.run $slowest")
    nested_flags+=(-exec "$test_part -test.run $slowest")
    ;;
*) main_flags+=(-tags integration) ;;
esac
unset PART

# run tests the given modules one after the other.
run() {
    local dir own chosen timed packages status=0
    for dir; do
        own=("${nested_flags[@]}")
        chosen=(./...)
        timed=${times:+$times-$(basename "$dir").times}
        if [ "$dir" = "$main" ]; then
            own=("${main_flags[@]}")
            chosen=("${main_packages[@]}")
            timed=${times:+$times.times}
        fi

        packages=$(go list -C "$dir" -e "${chosen[@]}" | grep -E "${ONLY:-.}" | grep -vE "${SKIP:-^$}") &&
            go test -C "$dir" "${own[@]}" "${flags[@]}" $(grep -E "$slow" <<<"$packages") $packages 2>&1 |
            "$report" -times "$timed" ${STRICT:+-strict} || status=1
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
