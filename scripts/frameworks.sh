#!/usr/bin/env bash
# Installs real frameworks of PHP, Python, Ruby, JavaScript, Go and Java, and runs each against a
# single node, a proxy and both kinds of cluster. Gitea and oauth2-proxy come from conda-forge, by micromamba,
# unless they are on the PATH. Usage: frameworks.sh [FLAG OF GO TEST...]
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/setup.sh --frameworks
drivers=interop/testdata/frameworks
[ $drivers/node_modules/.package-lock.json -nt $drivers/package.json ] ||
    npm install --prefix $drivers --no-package-lock --legacy-peer-deps --ignore-scripts --no-audit --no-fund </dev/null >&2
PATH=$PATH:$PWD/bin/frameworks/bin
if ! command -v gitea >/dev/null || ! command -v oauth2-proxy >/dev/null; then
    if ! command -v micromamba >/dev/null; then
        echo "frameworks: put gitea and oauth2-proxy on the PATH, or install micromamba to fetch them" >&2
        exit 1
    fi
    micromamba create -q -y -p "$PWD/bin/frameworks" -c conda-forge gitea oauth2-proxy >&2
fi
FRAMEWORKS=all go test -C interop -count=1 -timeout 45m -v -run '^TestFrameworks$|^TestGoZerosBloom' "$@" .
