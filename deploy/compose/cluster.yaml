# Three nodes with one replica. Other services connect to cache:7001 with a cluster client, or to the
# proxy at cache:6379 with any client. The host reaches the first node's proxy at 127.0.0.1:6379.
#
#   export CACHE_PASSWORD=$(openssl rand -hex 32) CACHE_CLUSTER_SECRET=$(openssl rand -hex 32)
#   docker compose -f deploy/compose/cluster.yaml up --wait
name: ringcache-cluster

x-node: &node
  build: ../..
  environment:
    RINGCACHE_ADDR: ":7001"
    RINGCACHE_PROXY_ADDR: ":6379"
    RINGCACHE_SEEDS: cache-1:7001,cache-2:7001,cache-3:7001
    RINGCACHE_MAX_MEMORY: 256mb
    # RINGCACHE_COMPRESS: "product:*;page:*" # see docs/operate/compression.md
    RINGCACHE_PROFILE: production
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
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["data-1:/data"]
  cache-2:
    <<: *node
    command: serve --advertise cache-2
    volumes: ["data-2:/data"]
  cache-3:
    <<: *node
    command: serve --advertise cache-3
    volumes: ["data-3:/data"]

secrets:
  password:
    environment: CACHE_PASSWORD
  cluster-secret:
    environment: CACHE_CLUSTER_SECRET

volumes:
  data-1:
  data-2:
  data-3:
