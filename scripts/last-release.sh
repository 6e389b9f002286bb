#!/usr/bin/env bash
# Prints a folder with the executable and the production files of the last release. It builds
# that from the git history if it is not in bin/releases yet.
set -euo pipefail
cd "$(dirname "$0")/.."

read -r version commit <internal/testkit/upgrade/testdata/release/name.txt
folder=$PWD/bin/releases/$version

if [ ! -x "$folder/ringcache" ]; then
    rm -rf "$folder"
    mkdir -p "$folder/source"
    git archive "$commit" | tar -xC "$folder/source"

    cp "$folder"/source/deploy/production/*.yaml "$folder"
    go build -C "$folder/source" -buildvcs=false -o "$folder/ringcache" ./cmd/ringcache >&2
    rm -rf "$folder/source"
fi

echo "$folder"
