"""The Django view of docs/programs/python-frameworks.md, with ATOMIC_REQUESTS and PostgreSQL."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from support import ROOT, eventually, run, run_python

PAGE = (ROOT / "docs/programs/python-frameworks.md").read_text()
SECTION = PAGE.split("\n## Django\n")[1].split("\n## ")[0]
BLOCK = re.search(r"```python\n(.*?)```", SECTION, re.DOTALL)[1].replace("Client()", "Client(ttl=300)")
VIEW = BLOCK.replace("timeout=1)", "timeout=60)")  # a slow machine must not end the wait

SITE = """
import sys
from concurrent.futures import ThreadPoolExecutor

import django, psycopg
from django.conf import settings
from django.db import connection, models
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

exec(view)
urlpatterns = [path("", add_item)]
"""

# Two requests add an item each. The second runs at the worst moment: right after the first one's release.
TWO_REQUESTS = """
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

ONE_REQUEST = """
print(Browser().post("/").status_code, "items:", Order.objects.get().items)
"""

# An operator releases the lock by force, right after the view has called the method.
LOSS = """
import os, urllib.request

original = {method}

def call_and_lose(*arguments, **options):
    {method} = original
    original(*arguments, **options)
    url = os.environ["LOCKKEEPER_ENDPOINTS"] + "/v1/locks/orders/42/release?force=true&reason=test"
    urllib.request.build_opener(urllib.request.ProxyHandler({{}})).open(url, b"").close()
    assert holds[0].lost.wait(60)

holds, lock = [], client.lock
client.lock = lambda *arguments, **options: holds.append(lock(*arguments, **options)) or holds[0]
{method} = call_and_lose
"""

QUIET = """
import logging
logging.disable()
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
    assert run_python(SITE + TWO_REQUESTS, postgres, VIEW) == ["items: 2"]


def test_a_lock_inside_the_requests_transaction_loses_an_update(postgres):
    view = without(VIEW, "@transaction.non_atomic_requests", "durable=True")
    assert run_python(SITE + TWO_REQUESTS, postgres, view) == ["items: 1"]


def test_the_view_fails_without_its_decorator(postgres):
    view = without(VIEW, "@transaction.non_atomic_requests")
    error, items = run_python(SITE + TWO_REQUESTS, postgres, view)
    assert "durable" in error
    assert items == "items: 0"


def test_the_decorators_in_the_order_of_the_guide_lose_no_update(postgres):
    decorators = "\n".join(re.findall(r"`(@.*?)`", SECTION)).replace("...", '"orders/42"')
    view = re.sub(r"with client.*", "if hold := client.current_hold():", VIEW)
    view = view.replace("@transaction.non_atomic_requests", decorators)
    assert run_python(SITE + TWO_REQUESTS, postgres, view) == ["items: 2"]


def test_the_view_gives_up_if_the_lock_is_held(postgres, rival):
    with rival.lock("orders/42"):
        assert run_python(SITE + QUIET + ONE_REQUEST, postgres, BLOCK) == ["503 items: 0"]


def test_the_view_gives_up_if_no_member_responds(postgres, dead_endpoint, monkeypatch):
    monkeypatch.setenv("LOCKKEEPER_ENDPOINTS", dead_endpoint)
    assert run_python(SITE + QUIET + ONE_REQUEST, postgres, BLOCK) == ["503 items: 0"]


@pytest.mark.parametrize(("method", "items"), [("Order.save", 0), ("connection.commit", 1)])
def test_the_view_reports_a_loss_before_and_after_the_commit(postgres, method, items):
    program = SITE + QUIET + LOSS.format(method=method) + ONE_REQUEST
    assert run_python(program, postgres, VIEW) == [f"500 items: {items}"]
