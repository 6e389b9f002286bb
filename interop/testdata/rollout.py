"""The load of TestRollout with redis-py: python3 rollout.py <rolloutLoad as JSON>"""

import json
import logging
import os
import random
import select
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis

THREADS = 16  # for each client, as in a web server's process

load: dict = json.loads(sys.argv[1])
result: dict = {"Library": "redis-py " + redis.__version__, "Sent": 0, "Answered": 0, "Missed": 0}
counting = threading.Lock()


def request(client: redis.RedisCluster, began: float) -> None:
    """A request that raises or hangs is counted as sent only."""
    key = str(random.randrange(load["Keys"]))
    reply = client.set(key, load["Value"]) if random.random() < load["Writes"] else client.get(key)

    with counting:
        result["Missed"] += reply is None
        result["Answered"] += time.monotonic() - began <= load["DeadlineMS"] / 1000


def main() -> None:
    logging.disable()  # some versions log a traceback for each MOVED
    clients = [(redis.RedisCluster("127.0.0.1", load["Port"]), ThreadPoolExecutor(THREADS)) for _ in range(load["Clients"])]
    print(json.dumps(result), flush=True)

    while not select.select([sys.stdin], [], [], load["EveryMS"] / 1000)[0]:
        for client, threads in clients:
            result["Sent"] += 1
            threads.submit(request, client, time.monotonic())

    time.sleep(load["DeadlineMS"] / 1000)
    print(json.dumps(result), flush=True)
    os._exit(0)  # without waiting for threads that hang


main()
