page docs/develop/customise.md
needs git
mkdir -p ringcache/examples
ln -s "$ROOT/examples/customise" ringcache/examples/customise
export GIT_AUTHOR_NAME=reader GIT_AUTHOR_EMAIL=reader@example.com GIT_COMMITTER_NAME=reader GIT_COMMITTER_EMAIL=reader@example.com

# This machine has no network, so the module comes from the checkout. make try-modules gets it as a user does.
get_module() {
    sed '1s|.*|module example.com/mycache|' "$ROOT/go.mod" >go.mod
    cp "$ROOT/go.sum" .
    go mod edit -require github.com/ringcache/ringcache@v0.0.0 -replace "github.com/ringcache/ringcache=$ROOT"
}
run 'go mod init' 'go mod tidy' get_module
says "ringcache v[^ ]*\\+custom\\.$(git rev-parse --short=7 HEAD) "

run 'ringcache replay' 20000 2000
says 's3fifo +start +8000' 'costly-last +start +8000' 'tenant-quotas +start +8000'

# There is no container engine. Like the image, this folder has the binary and no library.
root=$PWD/../image
docker() { [ "$1" != build ] || install -D ringcache "$root/ringcache"; }
helm() { echo "$*"; }
save 'FROM ringcache' Dockerfile
run 'docker build' GOARCH=amd64 "GOARCH=$(go env GOARCH)"
says "image.tag=$tag"
prints "\\+custom\\.${tag:0:7} " chroot "$root" /ringcache version

background ./ringcache serve --policy costly-last
listens 7001
eventually prints "\\+custom\\.${tag:0:7}" ringcache cluster nodes
