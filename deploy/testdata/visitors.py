"""An application whose visitors have sessions. It uses redis-py with a timeout of 2 s, and repeats no call.

    visitors.py FOLDER HOST              visits until it is killed
    visitors.py FOLDER HOST MEGABYTES    writes so many pages, and ends

FOLDER/password is read for each visit, so that a test can deploy another. Each lost or outdated session and each
failed call is a line of FOLDER/faults. FOLDER/progress has the calls so far, and how often every session was visited.
"""

import itertools
import json
import os
import random
import sys
import threading
import time
from pathlib import Path

import redis

KEEPERS = 8  # workers that keep their connection
WORKERS = 12  # the others connect for each visit, as PHP does
SESSIONS = 100  # of each worker
VISIT_EVERY = 0.1  # seconds
TTL = 7200
PAGE = os.urandom(16000)

folder = Path(sys.argv[1])
host = sys.argv[2]


def connect(password: str, timeout: float) -> redis.Redis:
    return redis.Redis(host, password=password or None, socket_timeout=timeout, socket_connect_timeout=timeout)


class Worker:
    def __init__(self, number: int) -> None:
        self.number = number
        self.keeps = number < KEEPERS
        self.calls = 0
        self.laps = 0
        self.possible: dict[str, set[bytes]] = {}  # the values that a session may have; a failed write adds one

    def note(self, kind: str, text: str) -> None:
        with open(folder / "faults", "a") as faults:
            faults.write(json.dumps({"at": time.time(), "kind": kind, "keeps": self.keeps, "text": text}) + "\n")

    def call(self, cache: redis.Redis, *command: str | bytes | int) -> bytes | None:
        self.calls += 1
        return cache.execute_command(*command)

    def visit(self, cache: redis.Redis, visit: int) -> None:
        key = f"session:{self.number}:{visit % SESSIONS}"

        found = self.call(cache, "GET", key)
        if key in self.possible and found not in self.possible[key]:
            self.note("lost" if found is None else "old", key)
            del self.possible[key]

        if key in self.possible and random.random() > 0.1:
            self.call(cache, "EXPIRE", key, TTL)
        else:
            value = f"{visit:400}".encode()
            self.possible.get(key, set()).add(value)
            self.call(cache, "SET", key, value, "EX", TTL)
            self.possible[key] = {value}

        page = f"page:{random.randrange(200)}"
        if visit % 3 == 0 and self.call(cache, "GET", page) is None:
            self.call(cache, "SET", page, PAGE, "EX", TTL)

    def run(self) -> None:
        password = None
        for visit in itertools.count():
            began = time.monotonic()

            deployed = (folder / "password").read_text()
            if deployed != password:
                password = deployed
                cache = connect(password, 2)

            try:
                self.visit(cache, visit)
            except redis.RedisError as error:
                self.note("failed", repr(error))

            if not self.keeps:
                cache.connection_pool.disconnect()
            self.laps = (visit + 1) // SESSIONS
            time.sleep(max(0, began + VISIT_EVERY - time.monotonic()))


def visit_for_good() -> None:
    workers = [Worker(number) for number in range(WORKERS)]
    for worker in workers:
        threading.Thread(target=worker.run, daemon=True).start()

    while True:
        progress = {"calls": sum(w.calls for w in workers), "laps": min(w.laps for w in workers)}
        (folder / "progress~").write_text(json.dumps(progress))
        (folder / "progress~").rename(folder / "progress")
        time.sleep(0.5)


def fill(megabytes: int) -> None:
    batch = time.time_ns()  # each call adds keys
    pipeline = connect((folder / "password").read_text(), 30).pipeline(transaction=False)
    for number in range(megabytes * 2**20 // len(PAGE)):
        pipeline.set(f"page:{batch}:{number}", PAGE, ex=TTL)
        if len(pipeline) == 50:
            pipeline.execute(raise_on_error=False)  # the test counts the keys that have arrived


if len(sys.argv) > 3:
    fill(int(sys.argv[3]))
else:
    visit_for_good()
