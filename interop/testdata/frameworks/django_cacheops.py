"""django-cacheops on database 1: cached queries, which a save invalidates by sets of their keys. TAG=1 gives those a hash tag."""
import os

import django
from django.conf import settings

from common import RUN, steps, url

PREFIX = "{" + RUN + "}" if os.environ.get("TAG") else RUN

settings.configure(
    SECRET_KEY="x", INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "cacheops"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    CACHEOPS_REDIS=url(1), CACHEOPS_PREFIX=lambda query: PREFIX, CACHEOPS={"auth.group": {"ops": "all", "timeout": 600}})
django.setup()

from django.contrib.auth.models import Group  # noqa: E402
from django.db import connection  # noqa: E402

with connection.schema_editor() as schema:
    schema.create_model(Group)


def cached_until_saved():
    group = Group.objects.create(name="first")
    assert Group.objects.get(pk=group.pk).name == "first"
    connection.cursor().execute("update auth_group set name = 'unseen'")
    assert Group.objects.get(pk=group.pk).name == "first", "not cached"
    group.name = "second"
    group.save()
    assert Group.objects.get(pk=group.pk).name == "second", "not invalidated"


steps("django-cacheops", cached_until_saved)
