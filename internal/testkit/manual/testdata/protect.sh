page docs/develop/protect.md
terminal 'serve --single'
listens 6379
export RINGCACHE_ADDR=127.0.0.1:6379
healthy 1

# Ten readers miss each of twenty pages, and store it.
stampedes() {
    local round=$((++count)) name
    for name in page:$round-{1..20}; do
        printf "get $name\n%.0s" {1..10}
        printf "set $name html\n%.0s" {1..10}
    done | redis-cli >/dev/null
    prints 'rule set' ringcache protect
}
eventually stampedes
run '$ ringcache protect'
has_headings
says 'page:\* caused' "ringcache protect rule set 'page:"
run '# applies on all nodes'
prints 'page:\* +collapse=500ms early=on' ringcache protect rule list

# The programs that this page links to run in interop/protect_test.go.
run 'collapse=2s'
prints 'page:\* +collapse=2s early=on' ringcache protect rule list
