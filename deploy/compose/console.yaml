# An addition to cluster.yaml: the console at https://localhost:8443, for the host only. A published port
# does not count as local, so Caddy puts HTTPS in front, and the nodes need no certificate.
#
#   export COMPOSE_FILE=deploy/compose/cluster.yaml:deploy/compose/console.yaml
#   docker compose up --wait
#   docker compose exec cache-1 ringcache console --url https://localhost:8443
#
# Caddy shares the network of cache-1. Whenever that container has been replaced or restarted:
#
#   docker compose up --force-recreate --no-deps --wait console
services:
  cache-1:
    environment:
      RINGCACHE_ADMIN_PROXIES: 127.0.0.1
    ports: ["127.0.0.1:8443:8443"]

  console:
    image: caddy:2
    command: caddy reverse-proxy --from localhost:8443 --to 127.0.0.1:8500
    network_mode: service:cache-1
    volumes: ["console:/data"] # Caddy's own CA, so that the browser asks less often
    restart: unless-stopped

volumes:
  console:
