# Three nodes with the production settings. Other services connect any Redis client to cache:6379, or a
# cluster client to cache:7001. The host connects to 127.0.0.1:6379.
#
#   export CACHE_PASSWORD=$(openssl rand -hex 32) CACHE_CLUSTER_SECRET=$(openssl rand -hex 32)
#   export COMPOSE_FILE=deploy/compose/cluster.yaml
#   docker compose up --wait
#
# A later `up` would replace all nodes at once. Roll a change out like this:
#
#   for node in cache-1 cache-2 cache-3; do
#     docker compose up --build --force-recreate --no-deps --wait $node &&
#       docker compose exec $node ringcache cluster wait --replicated --nodes 3 --timeout 1h || break
#   done
#   docker compose up --build --no-deps --wait proxy # an older image may refuse a newer proxy.yaml
#
# An upgrade from 0.3.0 cannot be rolled out: see docs/operate/upgrade.md.
name: ringcache-cluster

x-node: &node
  build: ../..
  environment:
    # The settings of ../production/ringcache.yaml, which explains them.
    RINGCACHE_MAX_VALUE: 4mb
    RINGCACHE_ADMIN: 127.0.0.1:8500 # console.yaml opens the console; Prometheus needs 0.0.0.0:8500
    # Where and how the nodes run.
    RINGCACHE_ADDR: ":7001"
    RINGCACHE_PROXY_ADDR: ":6379"
    RINGCACHE_CLOSE_PORT_FIRST: "on" # a client that is refused tries the next address of the name "cache"
    RINGCACHE_SEEDS: cache-1:7001,cache-2:7001,cache-3:7001
    RINGCACHE_MAX_MEMORY: 256mb
    # RINGCACHE_COMPRESS: "product:*;page:*" # see docs/operate/compression.md
    RINGCACHE_DATA_DIR: /data
    RINGCACHE_DRAIN_TIMEOUT: 5m
    RINGCACHE_PASSWORD_FILE: /run/secrets/password
    RINGCACHE_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  secrets: [password, cluster-secret]
  networks:
    default:
      aliases: [cache]
  restart: unless-stopped
  stop_grace_period: 5m30s # longer than the drain, in which a node hands its keys over

services:
  cache-1:
    <<: *node
    command: serve --advertise cache-1
    volumes: ["data-1:/data"]
  cache-2:
    <<: *node
    command: serve --advertise cache-2
    volumes: ["data-2:/data"]
  cache-3:
    <<: *node
    command: serve --advertise cache-3
    volumes: ["data-3:/data"]

  # A published port leads to one container. On a node, it would close whenever that restarts.
  proxy:
    build: ../..
    command: proxy --config /proxy.yaml --addr :6379 --upstream cache-1:7001,cache-2:7001,cache-3:7001
    configs: [{source: proxy, target: /proxy.yaml}]
    environment:
      RINGCACHE_PASSWORD_FILE: /run/secrets/password
      RINGCACHE_UPSTREAM_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    ports: ["127.0.0.1:6379:6379"]
    depends_on: [cache-1, cache-2, cache-3]
    restart: unless-stopped

configs:
  proxy:
    file: ../production/proxy.yaml

secrets:
  password:
    environment: CACHE_PASSWORD
  cluster-secret:
    environment: CACHE_CLUSTER_SECRET

volumes:
  data-1:
  data-2:
  data-3:
