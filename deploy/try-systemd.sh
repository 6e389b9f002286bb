#!/usr/bin/env bash
# Runs the deb of make dist on machines with a real systemd. This script prepares what needs the network,
# since the test has one of its own. Arguments go to go test.
#
# PREPARED=DIR keeps the Debian root and the earlier package there, which saves minutes in the next run.
set -euo pipefail

for tool in git ip mmdebstrap pgrep systemd-nspawn; do
    command -v $tool >/dev/null || {
        echo "$tool is missing: apt-get install debian-archive-keyring git iproute2 mmdebstrap procps systemd-container" >&2
        exit 2
    }
done

if [ -z "${PREPARED-}" ]; then
    PREPARED=$(mktemp -d)
    trap 'rm -rf --one-file-system "$PREPARED"' EXIT
fi
mkdir -p "$PREPARED/earlier"
PREPARED=$(realpath "$PREPARED")
cd "$(dirname "$0")/.."
read -r _ earlier <internal/testkit/upgrade/testdata/release/name.txt

if [ ! -d "$PREPARED/root" ]; then
    mmdebstrap --quiet --variant=apt --include=ca-certificates,dbus,procps,redis-tools,sudo,systemd,systemd-sysv bookworm "$PREPARED/root"
fi

# Its version must be below today's, or apt would see no upgrade.
if [ ! -d "$PREPARED/earlier/dist" ]; then
    git archive $earlier | tar -C "$PREPARED/earlier" -x
    make -C "$PREPARED/earlier" dist VERSION=0.0.1 PLATFORMS="linux/$(go env GOARCH)" >/dev/null
fi

go test -C deploy -count=1 -timeout 1h -v -exec 'unshare --net' -run '^TestPackagesUnderSystemd$' . -try -prepared "$PREPARED" "$@"
