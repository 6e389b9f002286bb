"""A Django site with eight workers, each of which takes one request at a time.
Arguments: its address, that of the cache, and SESSION_ENGINE."""
import os
import sys
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server

from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

WORKERS = 8

address, redis, engine = sys.argv[1:]
settings.configure(
    SECRET_KEY="x", LOGGING_CONFIG=None, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SESSION_ENGINE=engine,
    SESSION_SAVE_EVERY_REQUEST=True,
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{redis}/0"}})


def login(request):
    request.session.cycle_key()
    request.session["user"] = "ann"
    return HttpResponse("ann")


def me(request):
    return HttpResponse(request.session.get("user", "anonymous"))


def page(request):
    return HttpResponse(cache.get_or_set("page", "page", 1))


urlpatterns = [path("login", login), path("me", me), path("page", page)]


class Quiet(WSGIRequestHandler):
    def log_message(self, *_):
        pass


WSGIServer.request_queue_size = 128
host, port = address.split(":")
server = make_server(host, int(port), get_wsgi_application(), handler_class=Quiet)
for _ in range(WORKERS - 1):
    if os.fork() == 0:
        break
server.serve_forever()
