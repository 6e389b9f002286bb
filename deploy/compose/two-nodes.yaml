# An addition to cluster.yaml, which leaves cache-3 out. Roll changes out over cache-1 and cache-2, with --nodes 2.
#
#   export COMPOSE_FILE=deploy/compose/cluster.yaml:deploy/compose/unsharded.yaml:deploy/compose/two-nodes.yaml
x-pair: &pair
  environment:
    RINGCACHE_SEEDS: cache-1:7001,cache-2:7001

services:
  cache-1: *pair
  cache-2: *pair
  cache-3:
    deploy: {replicas: 0}
  proxy:
    command: proxy --config /proxy.yaml --addr :6379 --upstream cache-1:7001,cache-2:7001
