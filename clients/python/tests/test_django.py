"""The Django view of docs/programs/python.md, with ATOMIC_REQUESTS and PostgreSQL."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from support import ROOT, eventually, run, run_python

VIEW = re.search(r"### Django\n.*?```python\n(.*?)```", (ROOT / "docs/programs/python.md").read_text(), re.DOTALL)[1]

# Two requests add an item each. The second runs at the worst moment: right after the first one's release.
SITE = """
import sys
from concurrent.futures import ThreadPoolExecutor

import django, lockkeeper, psycopg
from django.conf import settings
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.test import Client as Browser
from django.urls import path

host, view = sys.argv[1:]
database = {"ENGINE": "django.db.backends.postgresql", "HOST": host, "NAME": "postgres", "USER": "postgres"}
settings.configure(
    DATABASES={"default": database | {"ATOMIC_REQUESTS": True}},
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["testserver"],
    DEBUG_PROPAGATE_EXCEPTIONS=True,
)
django.setup()

class Order(models.Model):
    items = models.IntegerField()

    class Meta:
        app_label = "shop"

connection.cursor().execute("DROP TABLE IF EXISTS shop_order")
with connection.schema_editor() as editor:
    editor.create_model(Order)
Order.objects.create(pk=42, items=0)

client = lockkeeper.Client(ttl=300)
exec(view)
urlpatterns = [path("", add_item)]

def post():
    assert Browser().post("/").status_code == 200

def second_is_blocked():
    with psycopg.connect(host=host, user="postgres") as db:
        return db.execute("SELECT count(*) FROM pg_locks WHERE NOT granted").fetchone()[0] > 0

def release_and_let_the_second_run(hold, *exception):
    global second
    lockkeeper.Hold.__exit__ = release
    release(hold, *exception)
    second = pool.submit(post)
    while not second.done() and not second_is_blocked():  # by the first request's uncommitted write
        pass

release, lockkeeper.Hold.__exit__ = lockkeeper.Hold.__exit__, release_and_let_the_second_run
with ThreadPoolExecutor() as pool:
    try:
        post()
        second.result()
    except RuntimeError as error:
        print(error)
print("items:", Order.objects.get().items)
"""


@pytest.fixture(scope="module")
def postgres():
    """The directory with the socket of a new server."""
    initdb = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if not initdb:
        give_up = pytest.fail if os.environ.get("CI") == "true" else pytest.skip
        give_up("PostgreSQL is not installed; run scripts/install-test-deps.sh")
    programs = Path(initdb).resolve().parent
    user = "postgres" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root
    with tempfile.TemporaryDirectory() as directory:  # that user cannot enter pytest's directories
        if user:
            shutil.chown(directory, user)
        options = {"user": user, "cwd": directory}
        run(initdb, "--username=postgres", "--auth=trust", "--no-sync", "--locale=C", "data", **options)
        command = [programs / "postgres", "-D", "data", "-F", "-k", directory, "-c", "listen_addresses="]
        with subprocess.Popen(command, **options) as server:
            try:
                eventually(lambda: subprocess.call([programs / "pg_isready", "-q", "-h", directory]) == 0)
                yield directory
            finally:
                server.send_signal(signal.SIGINT)


def without(view, *parts):
    for part in parts:
        assert part in view
        view = view.replace(part, "")
    return view


def test_the_view_loses_no_update(postgres):
    assert run_python(SITE, postgres, VIEW) == ["items: 2"]


def test_a_lock_inside_the_requests_transaction_loses_an_update(postgres):
    view = without(VIEW, "@transaction.non_atomic_requests", "durable=True")
    assert run_python(SITE, postgres, view) == ["items: 1"]


def test_the_view_fails_without_its_decorator(postgres):
    error, items = run_python(SITE, postgres, without(VIEW, "@transaction.non_atomic_requests"))
    assert "durable" in error
    assert items == "items: 0"


def test_the_decorators_in_the_order_of_the_guide_lose_no_update(postgres):
    sentence = re.search(r"With the decorator, the order.*", (ROOT / "docs/programs/python.md").read_text())[0]
    decorators = "\n".join(re.findall(r"`(@.*?)`", sentence)).replace("...", '"orders/42"')
    view = re.sub(r"with client.*", "if hold := client.current_hold():", VIEW)
    assert run_python(SITE, postgres, view.replace("@transaction.non_atomic_requests", decorators)) == [
        "items: 2"
    ]
