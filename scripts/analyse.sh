#!/usr/bin/env bash
# Runs go vet and staticcheck on every Go file of the repository, tests included.
#
#   scripts/analyse.sh DIR...     the directories of all modules
#
# One build sees only some files, so there are several. Each looks at the packages with a file that
# no earlier build has seen. A file that none of them sees is an error.
set -uo pipefail
cd "$(dirname "$0")/.."

builds=(
    'GOOS=linux GOARCH=amd64'
    'GOOS=linux GOARCH=amd64 FLAG=-tags=invariant,heaparena,bundle,integration'
    'GOOS=windows GOARCH=arm64'
    'GOOS=darwin GOARCH=arm64'
    'GOOS=openbsd GOARCH=amd64'
    'FLAG=-race'
)
# files makes go list print a line of package and path for each file.
files=
for list in GoFiles CgoFiles TestGoFiles XTestGoFiles; do
    files+="{{range .$list}}"'{{$.ImportPath}} {{$.Dir}}/{{println .}}{{end}}'
done

GOBIN=$PWD/bin go install honnef.co/go/tools/cmd/staticcheck@v0.8.2 || exit
staticcheck=$PWD/bin/staticcheck
seen=$(mktemp)
trap 'rm -f "$seen"' EXIT
export GOGC=400 GOMEMLIMIT=3GiB

# within runs a command in one of the builds, whose FLAG is added to the caller's GOFLAGS.
within() (
    export $1
    export GOFLAGS="$(go env GOFLAGS) -tags=integration ${FLAG:-}"
    # Of another system's build only the types are read, and it compiles faster without optimizing.
    if [ "$(go env GOOS)" != "$(go env GOHOSTOS)" ]; then
        GOFLAGS+=" '-gcflags=all=-N -l -dwarf=false'"
    fi
    "${@:2}"
)

status=0
for dir; do
    checks=inherit
    for build in "${builds[@]}"; do
        unseen=$(within "$build" go list -C "$dir" -e -f "$files" ./... | grep -vxFf "$seen")
        [ -n "$unseen" ] || continue
        echo "$unseen" >>"$seen"
        packages=$(cut -d' ' -f1 <<<"$unseen" | sort -u)
        echo "analyse: $dir, $build: $(wc -l <<<"$packages") packages"
        (cd "$dir" && within "$build" go vet $packages) || status=1

        # Staticcheck compiles the tests that it reads, so it gets only those with a new file.
        tested=$(grep '_test\.go$' <<<"$unseen" | cut -d' ' -f1 | sort -u)
        others=$(grep -vxF "$tested" <<<"$packages")
        [ -z "$tested" ] || (cd "$dir" && within "$build" "$staticcheck" -checks "$checks" $tested) || status=1
        [ -z "$others" ] || (cd "$dir" && within "$build" "$staticcheck" -checks "$checks" -tests=false $others) || status=1
        checks=inherit,-U1000 # what only the first build uses is not unused
    done
done

missed=$(find "$PWD" -name '*.go' -not -path "$PWD/.*" -not -path "$PWD/bin/*" -not -path '*/testdata/*' -not -path '*/node_modules/*' |
    grep -vxFf <(cut -d' ' -f2- "$seen"))
if [ -n "$missed" ]; then
    printf 'analyse: no build of scripts/analyse.sh sees these files; add one:\n%s\n' "$missed" >&2
    status=1
fi
exit $status
