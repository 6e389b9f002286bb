# An addition to cluster.yaml: the nodes and the proxy get the users in CACHE_USERS. With it, two passwords can be
# valid while you change from one to the other: see docs/operate/security.md.
#
#   export CACHE_USERS="default on >$OLD >$NEW ~* &* +@all"
#   export COMPOSE_FILE=deploy/compose/cluster.yaml:deploy/compose/users.yaml
x-users: &users
  environment:
    RINGCACHE_USERS_FILE: /run/secrets/users
  secrets: [users]

services:
  cache-1: *users
  cache-2: *users
  cache-3: *users
  proxy: *users

secrets:
  users:
    environment: CACHE_USERS
