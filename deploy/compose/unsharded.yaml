# An addition to cluster.yaml, for a new cluster: one node has all keys, and the others hold its replicas.
# See docs/start/replace-sentinel.md. For two nodes, add two-nodes.yaml too.
#
#   export COMPOSE_FILE=deploy/compose/cluster.yaml:deploy/compose/unsharded.yaml
x-unsharded: &unsharded
  environment:
    RINGCACHE_PLACEMENT: unsharded
    RINGCACHE_REPLICAS: "2"

services:
  cache-1: *unsharded
  cache-2: *unsharded
  cache-3: *unsharded
