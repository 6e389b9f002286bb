#!/usr/bin/env bash
# Tests the chart of make dist in a Kubernetes of its own. Arguments go to go test.
#
# WORK=DIR has the programs, the logs and the earlier release, which the next run uses again.
set -euo pipefail

cd "$(dirname "$0")/.."
read -r version earlier <internal/testkit/upgrade/testdata/release/name.txt
work=$(realpath -m "${WORK:-bin/kubernetes}")
cluster=$PWD/deploy/kubernetes/cluster.sh
arch=$(go env GOARCH)

lacks() {
    echo "make try-chart needs $1" >&2
    exit 2
}
compgen -G "dist/*_linux_$arch.image.tar" >/dev/null || lacks "the image and the chart: run make dist"
git cat-file -e "$earlier^{commit}" 2>/dev/null || lacks "the commit $earlier: run git fetch --unshallow"
[ ! -e "$work/state" ] || lacks "a folder without a cluster: run $cluster down $work"

trap '"$cluster" down "$work"' EXIT
"$cluster" up "$work"

if [ ! -d "$work/earlier/dist" ]; then
    mkdir -p "$work/earlier"
    git archive $earlier | tar -C "$work/earlier" -x
    GIT_CEILING_DIRECTORIES=$work make -C "$work/earlier" dist VERSION=$version PLATFORMS="linux/$arch" >/dev/null
    cp "$work"/earlier/deploy/production/helm-values.yaml "$work/earlier/dist"

    # Tools that walk the project must not find a second copy of its source.
    find "$work/earlier" -mindepth 1 -maxdepth 1 ! -name dist -exec rm -rf {} +
fi
for image in {.,"$work/earlier"}/dist/*_linux_"$arch".image.tar; do
    "$cluster" load "$work" "$image" >/dev/null
done

PATH=$PATH:$work/programs/bin go test -C deploy -count=1 -timeout 2h -v -run '^TestChart' . -try -kubernetes "$work" "$@"
