"""Stops PostgreSQL under five frameworks, and prints what each call gains from grace.

RINGCACHE is the binary, NODE the address of a node, and WEB a free port. DOWN shortens the outage.

Each framework runs in workers. A worker reads a call and a row from a line, prints "query" for each query
that it makes, and then the page or "failed". A page ends with the time of its query.
"""
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Callable, NamedTuple

from common import HOST, PORT, steps
from postgres import Postgres

TTL = 10  # seconds, as all times here
DOWN = int(os.environ.get("DOWN", 120))
ROWS = 30
RATE = 10  # requests a second, for each call
CROWD = 6
CHECK = "pg_isready || ringcache protect outage --for 30s"
COLLAPSE = "collapse=2s"
GRACE = COLLAPSE + " grace=10m when=outage"

# Unlike a real site's, the rules cover sessions and limiters too: their quick stores must not end the grace.
RULES = ["dj:1:views.decorators.cache.*", "dj:*", "lv:*", "sf:*", "rb:*", "js:*"]
PROGRAMS = {
    "Django": [sys.executable, "-B", "outage_django.py"],
    "Laravel": ["php", "outage_php.php"],
    "Symfony": ["php", "outage_php.php"],
    "Rails": ["ruby", "outage_rails.rb"],
    "Keyv": ["node", "outage_keyv.mjs"],
}
GAINING = ["Django cache_page", "Django get_or_set", "Django set_many", "Laravel remember", "Laravel tags", "Symfony getItem"]
CALLS = GAINING + ["Symfony get", "Rails fetch", "Keyv wrap"]

# Each invalidation, with the call whose pages it is for.
UNSEEN = "Laravel has,forget"
INVALIDATIONS = {
    "Django delete": "Django get_or_set",
    "Django delete_pattern": "Django get_or_set",
    "Django has_key,delete": "Django get_or_set",
    "Laravel forget": "Laravel remember",
    "Laravel flush": "Laravel tags",
    "Symfony clear": "Symfony getItem",
    UNSEEN: "Laravel remember",
}

SCHEMA = """
CREATE TABLE pages AS SELECT id, 'page ' || id AS body, 0.005 AS delay FROM generate_series(0, 999) id;
CREATE FUNCTION page(wanted int) RETURNS text LANGUAGE sql AS $$
    SELECT body || pg_sleep(delay)::text || ' ' || extract(epoch FROM clock_timestamp()) FROM pages WHERE id = wanted
$$"""

cleanup = ExitStack()
threads = ThreadPoolExecutor(64)


class Answer(NamedTuple):
    asked: float
    page: str
    queries: int


class Worker:
    def __init__(self, call: str) -> None:
        self.process = subprocess.Popen(PROGRAMS[call.split()[0]] + [HOST, str(PORT)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        cleanup.enter_context(self.process)
        self.stored: dict[str, float] = {}  # by when each page that it has loaded was in the cache

    def ask(self, call: str, row: int) -> Answer:
        asked = time.time()
        print(call.split()[1], row, file=self.process.stdin, flush=True)

        for queries, line in enumerate(self.process.stdout):
            if line != "query\n":
                self.stored.setdefault(line.strip(), time.time())
                return Answer(asked, line.strip(), queries)
        raise RuntimeError(f"the worker of {call} has ended")

    def has_expired(self, answer: Answer) -> bool:
        slack = 0.1  # for the nodes' coarse clock
        return answer.page != "failed" and answer.asked > self.stored[answer.page] + TTL + slack


def protect(*words: str) -> str:
    return subprocess.check_output(["ringcache", "protect", *words], text=True, stderr=subprocess.DEVNULL)


def set_rules(options: str) -> None:
    for keys in RULES:
        protect("rule", "set", f"{keys} {options}")


def await_outage(declared: bool) -> None:
    deadline = time.time() + 60
    while bool(json.loads(protect("-o", "json"))["outages"]) != declared:
        assert time.time() < deadline, "the outage was not " + ("declared" if declared else "ended")
        time.sleep(0.5)


def repeat(stack: ExitStack, gap: float, action: Callable[[], object]) -> None:
    """Repeats an action in the background until the stack is closed, which raises its error."""
    done = threading.Event()

    def loop() -> None:
        while not done.wait(gap):
            action()

    stack.callback(threads.submit(loop).result)
    stack.callback(done.set)


def rows_to_invalidate(how: str) -> range:
    first = 100 + 20 * list(INVALIDATIONS).index(how)
    return range(first, first + 20)


def print_row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


class Site:
    """One worker for each call, and one for each framework whose rows are edited."""

    def __init__(self) -> None:
        self.readers = {call: Worker(call) for call in CALLS}
        self.editors = {name: Worker(name) for name in ("Django", "Laravel", "Symfony")}
        self.answers: dict[str, list[Answer]] = {call: [] for call in CALLS}

    def read(self, call: str, row: int) -> None:
        self.answers[call].append(self.readers[call].ask(call, row))

    def edit(self, call: str, rows: range) -> list[Answer]:
        return [self.editors[call.split()[0]].ask(call, row) for row in rows]

    def begin_traffic(self, stack: ExitStack) -> None:
        for call, row in itertools.product(CALLS, range(ROWS)):
            self.read(call, row)

        for call in CALLS:
            repeat(stack, 1 / RATE, lambda call=call: self.read(call, random.randrange(ROWS)))
        for call in ("Django visit", "Laravel visit"):
            repeat(stack, 0.2, lambda call=call, worker=Worker(call): worker.ask(call, random.randrange(1000)))

    def count(self, call: str, begin: float, end: float) -> Counter:
        counts: Counter = Counter()
        for answer in self.answers[call]:
            if begin <= answer.asked < end:
                counts.update(requests=1, answered=int(answer.page != "failed"), expired=int(self.readers[call].has_expired(answer)))
        return counts


def stopped_database() -> None:
    set_rules(GRACE)
    site = Site()
    for how, call in INVALIDATIONS.items():
        site.edit(call, rows_to_invalidate(how))

    with ExitStack() as traffic:
        site.begin_traffic(traffic)
        repeat(traffic, 2, lambda: subprocess.check_output(CHECK, shell=True))
        time.sleep(2 * TTL)
        for how in INVALIDATIONS:
            site.edit(how, rows_to_invalidate(how))

        stopped = time.time()
        database.stop()
        await_outage(True)
        declared = time.time()
        time.sleep(DOWN)
        old = {how: sum(answer.page != "failed" for answer in site.edit(call, rows_to_invalidate(how)))
               for how, call in INVALIDATIONS.items()}

        started = time.time()
        database.start()
        await_outage(False)
        ended = time.time()
        time.sleep(2 * TTL)

    faults = []
    print_row("call", "requests", "answered, %", "with an expired page, %", "expired pages before and afterwards")
    for call in CALLS:
        down = site.count(call, declared, started)
        peace = site.count(call, 0, stopped) + site.count(call, ended, time.time())
        answered = 100 * down["answered"] / down["requests"]
        print_row(call, down["requests"], f"{answered:.1f}", f"{100 * down['expired'] / down['requests']:.1f}", peace["expired"])
        if (answered >= 97) != (call in GAINING) or peace["expired"]:
            faults.append(call)

    print_row("invalidation", "old pages, of 20")
    for how, pages in old.items():
        print_row(how, pages)
        if (pages > 0) != (how == UNSEEN):
            faults.append(how)

    assert not faults, faults


def queries_of_crowds(call: str, crowd: list[Worker], rows: range) -> int:
    """Lets the rows expire, and then has all workers ask for each at once."""
    for row, worker in zip(rows, itertools.cycle(crowd)):
        worker.ask(call, row)
    time.sleep(TTL + 1)

    queries = 0
    for row in rows:
        requests = [threads.submit(worker.ask, call, row) for worker in crowd]
        queries += sum(request.result().queries for request in requests)
    return queries


def slow_database() -> None:
    database.execute("UPDATE pages SET delay = 0.4")
    crowds = [[Worker(call) for _ in range(CROWD)] for call in CALLS]
    protect("outage", "--for", "10m")

    columns = []
    for options, rows in ((COLLAPSE, range(500, 520)), (GRACE, range(600, 620))):
        set_rules(options)
        columns.append(list(threads.map(queries_of_crowds, CALLS, crowds, itertools.repeat(rows))))

    print_row("call", "queries under collapse", "with grace")
    for row in zip(CALLS, *columns):
        print_row(*row)

    harmed = [call for call, without, graced in zip(CALLS, *columns) if graced > 2 * without]
    assert not harmed, harmed


def remove_rules() -> None:
    protect("outage", "--end")
    for keys in RULES:
        protect("rule", "remove", keys)


os.environ.update(TTL=str(TTL), RINGCACHE_ADDR=os.environ["NODE"],
                  PATH=os.path.dirname(os.environ["RINGCACHE"]) + os.pathsep + os.environ["PATH"])
with cleanup:
    database = cleanup.enter_context(closing(Postgres(os.environ["WEB"])))
    database.execute(SCHEMA)
    steps("Outage", stopped_database, slow_database, remove_rules)
