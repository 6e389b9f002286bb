#!/usr/bin/env bash
# Tries what make dist has built for this machine. Packages go into roots that hold nothing but
# a shell, and nodes run in a network of their own. Nothing is installed on the machine.
set -Eeuo pipefail
trap 'echo "FAIL at line $LINENO: $BASH_COMMAND" >&2' ERR

for tool in bwrap busybox curl dpkg file ip redis-cli rpm skopeo strace systemd-analyze umoci; do
    command -v $tool >/dev/null || {
        echo "$tool is missing: apt-get install bubblewrap busybox-static curl file iproute2 redis-tools rpm skopeo strace systemd umoci" >&2
        exit 2
    }
done
[ "${1-}" = isolated ] || exec unshare --net "$0" isolated
ip link set lo up
cd "$(dirname "$0")/../dist"
work=$(mktemp -d) arch=$(dpkg --print-architecture)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
name=$(basename ringcache_*_linux_"$arch".deb .deb)
version=$(cut -d_ -f2 <<<"$name")

has() { grep -E -- "$1" >/dev/null; }
nothing() { ! grep .; }

empty_root() {
    root=$work/$1
    mkdir -p "$root"/{bin,dev,etc,proc,var/lib/dpkg}
    install -m 666 /dev/null "$root/dev/null"
    cp "$(command -v busybox)" "$root/bin/sh"
}

# contained UID DIR COMMAND... runs a command in $root, of which it may write only DIR.
contained() {
    bwrap --die-with-parent --unshare-user --uid "$1" --gid "$1" --cap-drop ALL --clearenv \
        --ro-bind "$root" / --bind "$root$2" "$2" --proc /proc --dev /dev "${@:3}"
}

# serves_twice COMMAND... checks that a node keeps a key from one start to the next.
serves_twice() {
    for count in 1 2; do
        : >"$work/log"
        "$@" >"$work/log" 2>&1 &
        for _ in {1..600}; do has 'ringcache: serving' <"$work/log" && break || sleep 0.1; done
        curl -fs --noproxy '*' --retry 30 'http://127.0.0.1:8500/readyz?refilled' | has ok || { cat "$work/log"; false; }
        [ "$(redis-cli -p 7001 incr starts)" = $count ]
        kill "$(redis-cli -p 7001 info server | sed -n 's/^process_id:\([0-9]*\).*/\1/p')"
        wait $!
    done
}

# try_unit does by hand what systemd would do with the package in $root.
try_unit() {
    local unit=$root/usr/lib/systemd/system/ringcache.service start
    [ "$(stat -c %a "$root/etc/ringcache/ringcache.env")" = 600 ]
    [ "$(stat -c %a "$root/etc/ringcache/proxy.env")" = 600 ]
    bash -c '. "$0" && complete -p ringcache' "$root/usr/share/bash-completion/completions/ringcache" | has ringcache
    printf '[Unit]\nDefaultDependencies=no\n' >"${unit%/*}/sysinit.target"
    systemd-analyze verify --root="$root" ringcache.service ringcache-proxy.service 2>&1 | nothing
    rm "${unit%/*}/sysinit.target"
    systemd-analyze security --offline=true --threshold=20 "$unit" | tail -1
    systemd-sysusers --root="$root" 2>/dev/null
    mkdir -p "$root/var/lib/ringcache"
    read -ra start < <(sed -n 's/^ExecStart=//p' "$unit")
    serves_twice contained "$(grep ^ringcache: "$root/etc/passwd" | cut -d: -f3)" /var/lib/ringcache "${start[@]}"
    echo 'zone: edited' >>"$root/etc/ringcache/ringcache.yaml"
}

# system_calls NAME... prints system calls, and those in systemd's groups.
system_calls() {
    local call
    for call; do
        if [[ $call = @* ]]; then system_calls $(systemd-analyze syscall-filter "$call" | sed '1d; /#/d'); else echo "$call"; fi
    done
}

sha256sum --quiet -c SHA256SUMS
tar -C "$work" -xzf "$name.tar.gz"
file "$work/$name/ringcache" | has 'statically linked'
"$work/$name/ringcache" version | has "^ringcache v$version"
echo "ok  archive: checksums, static binary, version"

serves_twice strace -f -A -o "$work/calls" "$work/$name/ringcache" serve --admin :8500 --data-dir "$work/data" --max-memory 64mb
sed -nE 's/^[0-9]+ +([a-z0-9_]+)\(.*/\1/p' "$work/calls" | sort -u >"$work/used"
comm -23 "$work/used" <(system_calls $(sed -n 's/^SystemCallFilter=//p' ../deploy/linux/ringcache.service) | sort -u) | nothing
echo "ok  unit: its filter allows all $(wc -l <"$work/used") system calls of a start, a write and a stop"

empty_root deb
deb() { dpkg --root="$root" --log=/dev/null "$@"; }
deb -i "$name.deb" | has 'systemctl enable --now'
deb --verify ringcache | nothing
try_unit
deb -i "$name.deb" >/dev/null
deb -r ringcache >/dev/null
has edited <"$root/etc/ringcache/ringcache.yaml"
deb -P ringcache >/dev/null
find "$root" -name '*ringcache*' | nothing
echo "ok  deb: install, verify, serve, restart warm, keep an edited configuration, purge"

empty_root rpm
rpm() { command rpm --root="$root" --dbpath=/var/lib/rpm --nodeps "$@"; } # the shell came without a package
rpm -i "$name.rpm" | has 'systemctl enable --now'
rpm -V ringcache
try_unit
rpm -U --replacepkgs "$name.rpm" >/dev/null
has edited <"$root/etc/ringcache/ringcache.yaml"
rpm -e ringcache
find "$root/usr" -name '*ringcache*' | nothing
echo "ok  rpm: install, verify, serve, restart warm, keep an edited configuration, erase"

skopeo inspect --config "docker-archive:$name.image.tar" | has '"User": "65532:65532"'
skopeo copy -q "oci-archive:$name.image.tar" "oci:$work/oci:$version"
root=$work/image
umoci raw unpack --image "$work/oci:$version" "$root"
[ "$(stat -c %u "$root/data")" = 65532 ]
chown 0 "$root/data" # bubblewrap maps the image's user to the caller
mkdir "$root"/{dev,proc}
container() { contained 65532 /data --chdir /data --setenv RINGCACHE_CONFIG /etc/ringcache/ringcache.yaml "$@"; }
(container /ringcache serve 2>&1 || true) | has RINGCACHE_CLUSTER_SECRET
serves_twice container --setenv RINGCACHE_CLUSTER_SECRET 'sixteen bytes or more' \
    /ringcache serve --advertise 127.0.0.1 --admin :8500
echo "ok  image: both formats, asks for its secret, serves from a read-only root"

skopeo copy -q "oci-archive:$name.redis-image.tar" "oci:$work/oci:redis"
root=$work/redis-image
umoci raw unpack --image "$work/oci:redis" "$root"
[ "$(stat -c %u "$root/data")" = 999 ]
chown 0 "$root/data"
mkdir "$root"/{dev,proc}
serves_twice contained 999 /data --chdir /data --setenv PATH /usr/local/bin:/bin \
    docker-entrypoint.sh --bind 127.0.0.1 --port 7001 --admin 127.0.0.1:8500
contained 999 /data /bin/sh -c '/bin/cat /licenses/sh | /bin/grep -q mvdan.cc/sh'
echo "ok  image for Redis's services: starts from flags alone, keeps its keys in /data, has a shell"
