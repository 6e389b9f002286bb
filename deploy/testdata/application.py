"""Writes and reads at HOST:6379 until its standard input ends, as a client that reconnects once."""

import json
import os
import select
import sys
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry


def main(host: str, password: str) -> None:
    cache = redis.Redis(host, password=password, socket_timeout=10, socket_connect_timeout=1,
                        retry=Retry(NoBackoff(), 1), retry_on_error=[redis.ConnectionError])
    calls = 0
    failures: list[str] = []

    while not select.select([sys.stdin], [], [], 0.005)[0]:
        key = f"sess:{os.getpid()}:{calls % 100}"
        value = str(calls).encode()
        calls += 2
        try:
            cache.set(key, value)
            got = cache.get(key)
            if got != value:
                failures.append(f"{time.strftime('%X')} {key} is {got!r}, not {value!r}")
        except redis.RedisError as error:
            failures.append(f"{time.strftime('%X')} {error!r}")

    cache.delete(*(f"sess:{os.getpid()}:{i}" for i in range(100)))
    print(json.dumps({"calls": calls, "failures": failures}))


main(*sys.argv[1:])
