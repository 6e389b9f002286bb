"""A Django site with cached pages, logins, a lock and a limiter sets every rule that `ringcache protect`
offers, and goes on working. RINGCACHE is the binary, and NODE the address of a node."""
import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import django
from django.conf import settings

from common import RUN, steps, url

settings.configure(SECRET_KEY="x", LOGGING_CONFIG=None, CACHES={
    "default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url(1)}})
django.setup()

from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402
from django.core.cache import cache  # noqa: E402

READERS = 10
QUERY = 0.3  # seconds
rules: dict[str, str] = {}


def protect(*words: str) -> Any:
    return json.loads(subprocess.check_output(
        [os.environ["RINGCACHE"], "protect", *words, "--addr", os.environ["NODE"], "-o", "json"]))


def stampede() -> int:
    """Returns how many of the readers of an expired page have loaded it."""
    loads: list[int] = []
    start = threading.Barrier(READERS)

    def read(reader: int) -> None:
        start.wait()
        if cache.get("homepage") is None:
            loads.append(reader)
            time.sleep(QUERY)
            cache.set("homepage", "html", 1)

    while cache.has_key("homepage"):
        time.sleep(0.1)
    with ThreadPoolExecutor(READERS) as pool:
        list(pool.map(read, range(READERS)))
    return len(loads)


def overtaken_load(key: str) -> None:
    def query() -> str:
        time.sleep(QUERY / 2)
        cache.delete(key)  # as an update of the row does
        time.sleep(QUERY / 2)
        return "old"

    cache.get_or_set(key, query, 600)


def log_in() -> str:
    session = SessionStore()
    session.create()
    session["user"] = "ann"
    session.cycle_key()
    session.save()
    return session.session_key


def count_visit(window: int) -> int:
    """Counts as django-ratelimit does."""
    cache.add("visits_" + RUN, 0, window)
    return cache.incr("visits_" + RUN)


def follow_advice() -> None:
    log_in()
    count_visit(60)
    with cache.lock("import", timeout=60):
        assert stampede() + stampede() > READERS, "no stampede without a rule"
    overtaken_load("product_7")

    for row in protect()["prefixes"]:
        if row["advice"] and row["keys"].startswith(":"):
            rules[row["keys"]] = row["advice"]
            protect("rule", "set", row["advice"])
    print("advice:", *rules.values(), sep="\n  ")


def database_is_spared() -> None:
    loads = stampede()
    assert loads <= 2, f"{loads} loads"
    overtaken_load("product_8")
    assert cache.ttl("product_8") <= 10, "the old row stays"


def lock_keeps_its_life() -> None:
    for _ in range(2):
        with cache.lock("import", timeout=60):
            assert cache.ttl("import") > 30
            assert not cache.lock("import").acquire(blocking=False)


def login_and_code_keep_their_life() -> None:
    session = SessionStore(log_in())
    assert session["user"] == "ann" and cache.ttl(session.cache_key) > 3600

    cache.get("code_1")
    cache.delete("code_1")
    cache.set("code_1", "4711", 600)
    assert cache.ttl("code_1") > 500


def limiter_keeps_its_count() -> None:
    cache.delete("visits_" + RUN)
    end = time.monotonic() + 2.95
    count_visit(3)
    while cache.get("visits_" + RUN) == 1:
        time.sleep(0.01)
    assert time.monotonic() >= end, "the count was lost within its window"


def remove_rules() -> None:
    for keys in rules:
        subprocess.check_output([os.environ["RINGCACHE"], "protect", "rule", "remove", keys, "--addr", os.environ["NODE"]])


steps("Django under the advice", follow_advice, database_is_spared, lock_keeps_its_life,
      login_and_code_keep_their_life, limiter_keeps_its_count, remove_rules)
