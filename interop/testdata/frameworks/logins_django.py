"""Django's sessions. With LOG_IN, that many users log in, each beside a crawler, and their cookies are printed.
Without it, the cookies are read from standard input, and those that are still logged in are printed."""
import os
import sys

import django
from django.conf import settings

from common import url

settings.configure(SECRET_KEY="x", LOGGING_CONFIG=None, CACHES={
    "default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url(1)}})
django.setup()

from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402


def visit() -> SessionStore:
    session = SessionStore()
    session["form"] = "f" * 300
    session.save()
    return session


def log_in() -> str:
    session = visit()
    session["user"] = "ann"
    session.cycle_key()
    session.save()
    return session.session_key


for _ in range(int(os.environ.get("LOG_IN", 0))):
    visit()
    print(log_in())

for cookie in sys.stdin.read().split():
    if SessionStore(cookie).get("user") == "ann":
        print(cookie)
