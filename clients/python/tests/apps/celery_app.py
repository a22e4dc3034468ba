"""A Celery worker with the pool of its argument. The broker is the current directory."""

import contextlib
import re
import sys
import time
from pathlib import Path

import billing
from billing import LOCK, client, outcome, record
from celery import Celery, signals
from celery.exceptions import SoftTimeLimitExceeded

import lockkeeper

app = Celery("shop", broker="filesystem://")
app.conf.broker_transport_options = {
    "data_folder_in": "queue",
    "data_folder_out": "outbox",
    "polling_interval": 0.02,
}
app.conf.worker_prefetch_multiplier = 0  # with a limit, this broker would pause for seconds
app.conf.worker_enable_remote_control = False
signals.worker_ready.connect(lambda **_: record("ready"), weak=False)
signals.task_postrun.connect(lambda state, **_: record("done", state=state), weak=False)


@app.task(name="bill", bind=True)
@client.locked(LOCK)
def bill(self, customer):
    billing.bill(customer)


@app.task(name="intrude")
def intrude(customer):
    record("intrude", outcomes=[outcome(client.current_hold), outcome(billing.token, customer)])


@client.locked(LOCK)
def slow_step(customer):
    record("begin")
    while True:
        time.sleep(0.01)


@app.task(name="catch_time_limit")
@client.locked(LOCK)
def catch_time_limit(customer):
    with contextlib.suppress(SoftTimeLimitExceeded):
        slow_step(customer)


def charge(invoice, token):
    record("begin", token=token)
    billing.wait_for_go()


guide = (Path(__file__).parents[4] / "docs/programs/python-frameworks.md").read_text()
task = re.search(r"### A task that skips.*?```python\n(.*?)```", guide, re.DOTALL)[1]
names = {"__name__": "guide", "app": app, "client": client, "lockkeeper": lockkeeper, "charge": charge}
exec(task, names | {"unpaid_invoices": lambda customer: [1]})

if __name__ == "__main__":
    # The pool starts inside a block, which its processes and threads must not inherit.
    with client.lock("billing/parent", reentrant=True):
        flags = ["--concurrency=3", "--without-mingle", "--without-gossip", "--without-heartbeat"]
        app.worker_main(["--quiet", "worker", f"--pool={sys.argv[1]}", *flags])
