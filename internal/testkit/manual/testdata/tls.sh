page docs/operate/security.md
secrets
run 'openssl req'
# Python 3.13 is this strict.
prints OK openssl verify -x509_strict -CAfile ca.pem node.pem
for i in 1 2 3; do
    terminal '--tls-auth-clients no' 'addr 10.0.0.1' "addr 10.0.0.$i"
done
run 'REDISCLI_AUTH'
shows
says 'ok  3 nodes' OK

printf '%s\n' 'addr: 10.0.0.2:7001' 'tls-cert: node.pem' 'tls-key: node.key' 'tls-ca: ca.pem' >ringcache.yaml
page docs/reference/command-line.md
run 'top --config' /etc/ringcache/ ./ PASSWORD=... PASSWORD=$RINGCACHE_PASSWORD
says NODE 10.0.0.3:7001 'state +ok'

# What the page has exported stays: it must not disturb the proxy below.
# The Helm chart's notes give this command, and its pods this variable.
RINGCACHE_CONFIG=ringcache.yaml prints NODE ringcache top --insecure

page docs/operate/proxy.md
fails() { ! "$@"; }
RINGCACHE_CONFIG=ringcache.yaml prints 'env -u RINGCACHE_CONFIG' fails timeout 60 ringcache proxy --upstream 10.0.0.1:7001 \
    --upstream-tls-ca ca.pem --upstream-password "$RINGCACHE_PASSWORD"
terminal '--upstream-tls-ca'
eventually prints '^hello$' redis-cli --tls --cacert ca.pem -a "$RINGCACHE_PASSWORD" --no-auth-warning get b

page docs/develop/frameworks.md
/usr/bin/python3 -c 'import django_redis' || skip 'django-redis is not installed'
save 'django_redis.cache' settings.py
DJANGO_SETTINGS_MODULE=settings prints '^html$' /usr/bin/python3 -c '
from django.core.cache import cache
cache.set("page:1", "html")
print(cache.get("page:1"))'
