# Values of the chart for production. The chart chooses the nodes' addresses, memory and volumes itself.
config:
  # Whole pages often exceed the default of 256kb.
  max-value: 4mb
  # Each pod is also a proxy, so the service has one address for any Redis client.
  proxy-addr: ":6379"
