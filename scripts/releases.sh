#!/usr/bin/env bash
# Prints a folder for each of the last two releases, with its executable and its production files. It builds
# them from the git history if they are not in bin/releases yet.
set -euo pipefail
cd "$(dirname "$0")/.."

# The manual's table of releases begins with the newest.
sed -nE 's/^\| ([0-9.]+) \| `([0-9a-f]+)` \|.*/\1 \2/p' docs/reference/earlier-releases.md | sed -n 1,2p | while read -r version commit; do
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
done
