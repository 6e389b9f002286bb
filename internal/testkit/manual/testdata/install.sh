# long-packages.sh has the blocks that need packages.
page docs/start/install.md
not_run 'sudo apt install' 'it needs a running systemd; make try-packages runs it'
not_run 'production/ringcache.yaml' 'likewise'
not_run 'production/proxy.yaml' 'likewise'
not_run 'export RINGCLI_CONFIG' 'likewise'

# There is no container engine. This runs the program with the image's file and the block's arguments.
docker() {
    [ "$1" = run ] || return 0
    while [[ $1 != ringcache:* ]]; do shift; done
    RINGCACHE_CONFIG=$ROOT/deploy/image/ringcache.yaml ringcache "${@:2}"
}
page docs/start/containers.md
terminal 'docker run'
eventually prints NOAUTH redis-cli -p 7001 get b
not_run 'export COMPOSE_FILE' 'there is no Compose; TestConsoleCouldNotBeOpenedUnderCompose tries what its files say'

# There is no Kubernetes; make try-chart applies the manifest. This keeps what kubectl is given.
kubectl() { if [ "$1" = apply ]; then cat; else echo "$*"; fi; }
ln -s "$ROOT/docs" docs
image=registry.example.com/ringcache
run 'kubectl create secret'
says 'secret=[0-9a-f]{64}' 'password=[0-9a-f]{64}' 'kind: StatefulSet' "image: $image:[0-9]"
grep -q 'key: secret' "$output"
grep -q 'key: password' "$output"
not_run 'helm uninstall' 'there is no Kubernetes; make try-chart runs it'
not_run 'for pod in' 'likewise'
not_run 'persistence.enabled=false' 'likewise'
page docs/operate/security.md
not_run 'kubectl patch secret' 'likewise'

page docs/develop/sdk.md
not_run 'go get github.com' 'it needs a published module; make try-modules gets each from a local clone'
