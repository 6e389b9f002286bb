# One node in place of a Redis. Other services connect to redis://:PASSWORD@cache:6379.
#
#   export CACHE_PASSWORD=$(openssl rand -hex 32)
#   docker compose -f deploy/compose/single.yaml up --wait
name: ringcache-single

services:
  cache:
    build: ../..
    command: redis-server --maxmemory 256mb --maxmemory-policy s3fifo --dir /data
    environment:
      RINGCACHE_PASSWORD_FILE: /run/secrets/password
      # RINGCACHE_COMPRESS: "product:*;page:*" # see docs/operate/compression.md
      RINGCLI_ADDR: 127.0.0.1:6379 # for `docker compose exec cache ringcache top`
    secrets: [password]
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["data:/data"]
    restart: unless-stopped
    stop_grace_period: 1m # the node saves its keys when it stops

secrets:
  password:
    environment: CACHE_PASSWORD

volumes:
  data:
