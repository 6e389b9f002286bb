"""A Django worker of outage.py."""
import os
import sys

import django
from django.conf import settings

from common import url

TTL = int(os.environ["TTL"])
settings.configure(
    SECRET_KEY="x", LOGGING_CONFIG=None, ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}},
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url(1), "KEY_PREFIX": "dj"}})
django.setup()

from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402
from django.core.cache import cache  # noqa: E402
from django.db import DatabaseError, connection  # noqa: E402
from django.http import HttpRequest, HttpResponse  # noqa: E402
from django.test import RequestFactory  # noqa: E402
from django.views.decorators.cache import cache_page  # noqa: E402


def query(row: str) -> str:
    print("query")
    with connection.cursor() as cursor:
        cursor.execute("SELECT page(%s)", [row])
        return cursor.fetchone()[0]


@cache_page(TTL)
def view(request: HttpRequest, row: str) -> HttpResponse:
    return HttpResponse(query(row))


def set_many(row: str) -> str:
    keys = [f"part:{row}:{part}" for part in ("head", "body", "foot")]
    parts = cache.get_many(keys)
    missing = [key for key in keys if key not in parts]
    if missing:
        loaded = dict.fromkeys(missing, query(row))
        cache.set_many(loaded, TTL)
        parts.update(loaded)

    return min(parts.values())  # the oldest


def visit(visitor: str) -> int:
    session = SessionStore()
    session["cart"] = visitor
    session.save()

    cache.add("hits:" + visitor, 0, TTL)  # as django-ratelimit counts
    return cache.incr("hits:" + visitor)


CALLS = {
    "cache_page": lambda row: view(RequestFactory().get("/" + row), row).content.decode(),
    "get_or_set": lambda row: cache.get_or_set("row:" + row, lambda: query(row), TTL),
    "set_many": set_many,
    "delete": lambda row: cache.delete("row:" + row),
    "delete_pattern": lambda row: cache.delete_pattern(f"row:{row}*", itersize=1000),
    "has_key,delete": lambda row: cache.has_key("row:" + row) and cache.delete("row:" + row),
    "visit": visit,
}

for line in sys.stdin:
    call, argument = line.split()
    try:
        print(CALLS[call](argument), flush=True)
    except DatabaseError:
        connection.close()
        print("failed", flush=True)
