#!/usr/bin/env bash
# Prints the path of a directory with the records on which compression is measured. It makes them from
# the files in scripts/records, which takes Python 3 and no network.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
target=$root/bin/records

if ! command -v python3 >/dev/null; then
    echo "The records are unpacked by Python 3. Install it, or give RECORDS=DIR." >&2
    exit 1
fi

python3 "$root/scripts/records/convert.py" "$target"
echo "$target"
