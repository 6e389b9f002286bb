"""A sweep of whole_cluster_test.go with redis-py: python3 sweep.py HOST:PORT"""

import logging
import sys

import redis

logging.disable()  # some versions log a traceback for each MOVED
host, port = sys.argv[1].split(":")
client = redis.RedisCluster(host, int(port))

for line in sys.stdin:
    try:
        for key in range(int(line)):
            client.set(str(key), "v")

        scanned = list(client.scan_iter(count=100))
        listed = client.keys(target_nodes=client.PRIMARIES)
        client.flushall()
        print(len(scanned), len(listed), flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
