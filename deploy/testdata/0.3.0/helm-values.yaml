# The settings of ringcache.yaml as values of the chart, which chooses addresses and memory itself.
# The pods keep no files unless you add helm-volumes.yaml.
profile: production
config:
  max-value: 4mb
  on-message-gap: close
  pubsub-counts: all
  # Each pod is also a proxy, so the service has one address for any Redis client.
  proxy-addr: ":6379"
  timeout: 2500ms # of that proxy; proxy.yaml explains it
  current-replicas: "on" # likewise
