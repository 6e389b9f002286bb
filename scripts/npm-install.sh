#!/usr/bin/env bash
# Installs the locked npm packages of a directory, unless they are there already.
#
#   scripts/npm-install.sh DIR
set -euo pipefail
cd "${1:?name the directory of a package.json}"

if ! command -v npm >/dev/null; then
    echo "$1 needs Node.js 26 or later, with npm" >&2
    exit 1
fi
# npm writes this file last, so it also shows that the installation was complete.
[ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund </dev/null >&2
