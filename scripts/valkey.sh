#!/usr/bin/env bash
# Prints the path of the valkey-server that ring-cache is compared with. If the PATH lacks that
# version, it installs it from conda-forge into bin/valkey.
set -euo pipefail

version=9.1
prefix=$(cd "$(dirname "$0")/.." && pwd)/bin/valkey

for server in valkey-server "$prefix/bin/valkey-server"; do
    if [[ $("$server" --version 2>/dev/null) == *" v=$version."* ]]; then
        command -v "$server"
        exit
    fi
done

if ! command -v micromamba >/dev/null; then
    echo "Valkey $version is not on the PATH. Give VALKEY=/path/to/valkey-server, or install micromamba, which then fetches it." >&2
    exit 1
fi

micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "valkey-server=$version" >&2
echo "$prefix/bin/valkey-server"
