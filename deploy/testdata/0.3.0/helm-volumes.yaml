# An addition to helm-values.yaml: a volume for each pod, in which its keys outlast a rollout and a stop of all pods.
# Kubernetes lets no upgrade add or remove volumes, so docs/start/containers.md has the steps for a running release.
persistence:
  enabled: true
config:
  # After a stop of all pods, a session that may be at one which is not back gets an error instead of a miss, for so long.
  await-members: 20s
