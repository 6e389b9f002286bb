# An addition to helm-values.yaml, for a new release: one pod has all keys, and the others hold its replicas.
# It suits a replicaCount of 2 or 3. See docs/start/replace-sentinel.md.
config:
  placement: unsharded
  replicas: 2
