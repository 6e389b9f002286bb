#!/usr/bin/env bash
# Runs one part of a package's tests. scripts/test.sh gives this to `go test -exec`, because the flags
# -run and -skip of go test apply to all packages alike, and two packages may have tests of one name.
#
#   scripts/test-part.sh -test.skip|-test.run LIST BINARY [flags of the binary]
#
# LIST has lines such as "./client TestBasics".
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd -P)
here=$(pwd -P)
names=$(awk -v package=".${here#"$root"}" '$1 == package {print $2}' "$root/$2" | paste -sd '|' -)

# go test caches a result only if the binary has logged the files and variables that it read. With -exec it
# does not ask for that log, since the binary might run on another machine, but it still looks for it here.
exec "$3" "$1=^($names)\$" "-test.testlogfile=${3%/*}/testlog.txt" "${@:4}"
