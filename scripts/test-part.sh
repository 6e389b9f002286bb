#!/usr/bin/env bash
# Runs one part of a package's tests. scripts/test.sh gives this to `go test -exec`, because the flags
# -run and -skip of go test apply to all packages alike, and two packages may have tests of one name.
#
#   scripts/test-part.sh -test.skip|-test.run LIST CHECKSUM BINARY [flags of the binary]
#
# LIST has lines such as "./client TestBasics". CHECKSUM is not read: as a part of the command, it keeps
# go test from answering with a result that it cached under another list.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd -P)
here=$(pwd -P)
names=$(awk -v package=".${here#"$root"}" '$1 == package {print $2}' "$root/$2" | paste -sd '|' -)

# The binary's own flags come last, so that a -run in TESTFLAGS wins.
exec "$4" "$1=^($names)\$" "${@:5}"
