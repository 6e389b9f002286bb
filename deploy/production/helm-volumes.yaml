# An addition to helm-values.yaml: the volume of each pod, in which its keys outlast a rollout and a stop of all pods.
persistence:
  # The memory limit of a pod is enough.
  size: 2Gi
