page README.md
secrets
mkdir deploy
cp -r "$ROOT/deploy/production" deploy
sudo() { "$@"; }
for i in 1 2 3; do
    # The three hosts share a file system and a loopback interface here.
    sed -e "s/:8500/:$((8490 + 10 * i))/" -e "s/60%/1gb/" -e "s|/var/lib/ringcache|data$i|" deploy/production/ringcache.yaml >$i.yaml
    terminal 'production/ringcache.yaml' SECRET=... SECRET=$RINGCACHE_CLUSTER_SECRET PASSWORD=... PASSWORD=$RINGCACHE_PASSWORD \
        'addr 10.0.0.1' "addr 10.0.0.$i" deploy/production/ringcache.yaml $i.yaml /var/lib/ringcache data$i '"$USER"' "$(id -u)"
done
host=10.0.0.1
healthy 3 --addr $host:7001
has_console http://127.0.0.1:8500/
prints ringcache_ curl -fsS http://127.0.0.1:8500/metrics
prints NOAUTH redis-cli -h $host -p 7001 get b
terminal 'ringcache proxy'
says 'proxy serving'
prints OK redis-cli -a "$RINGCACHE_PASSWORD" mset a 1 b 2

# Django stores a page above the default max-value, and a session.
/usr/bin/python3 -c 'import django_redis' || skip 'django-redis is not installed'
save 'CACHES' settings.py
echo 'SECRET_KEY = "test"' >>settings.py
DJANGO_SETTINGS_MODULE=settings /usr/bin/python3 -c '
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache
html = "x" * 3_000_000
cache.set("page", html)
assert cache.get("page") == html
SessionStore().create()'
[ "$LONG" = 1 ] || exit 0
ringcache cluster restart --addr $host:7001
