page docs/start/quickstart.md
secrets
for i in 1 2 3; do
    mkdir $i && cd $i && ln -s ../bin bin
    sed -e "s/^addr: 10.0.0.1/addr: 10.0.0.$i/" -e "s/:8500/:$((8499 + i))/" -e 's|/var/lib/ringcache|data|' \
        "$ROOT/deploy/production/ringcache.yaml" >ring.yaml
    terminal 'config check' 'SECRET=$(openssl rand -hex 32)' SECRET=$RINGCACHE_CLUSTER_SECRET 'PASSWORD=$(openssl rand -hex 32)' PASSWORD=$RINGCACHE_PASSWORD
    cd ..
done
export RINGCACHE_ADDR=10.0.0.1:7001
healthy 3
has_console http://127.0.0.1:8500/
