"""The worker program of the scenario python. clients.go describes its argument and its output."""

import importlib.metadata
import json
import os
import platform
import sys
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import AbstractContextManager

TASK = json.loads(sys.argv[1])
HOT = len(set(TASK["names"])) == 1


def connect() -> tuple[Callable[[str], AbstractContextManager[object]], str]:
    """Return a function that makes a lock from its name, and the library's version."""
    if TASK["system"] == "lockkeeper":
        import lockkeeper

        return lockkeeper.Client(TASK["address"]).lock, f"Python {platform.python_version()}"

    import redis

    client = redis.Redis.from_url(f"redis://{TASK['address']}")  # one connection for each worker
    options = {"sleep": TASK["retry_ms"] / 1000} if TASK["retry_ms"] else {}
    locks = {name: client.lock(name, timeout=30, **options) for name in TASK["names"]}
    return locks.__getitem__, f"redis-py {importlib.metadata.version('redis')}"


class Run:
    """The state that the workers share."""

    def __init__(self) -> None:
        self.stopped = False
        self.cycles: list[tuple[bool, int]] = []  # whether a cycle counts, and its latency
        self.inside = threading.Lock()
        self.last_worker = -1

    def work(self, worker: int, name: str) -> None:
        try:
            while not self.stopped:
                self.cycle(worker, name)
        except Exception:
            traceback.print_exc()
            os._exit(1)

    def cycle(self, worker: int, name: str) -> None:
        start = time.perf_counter_ns()
        with lock(name):
            if HOT:
                if not self.inside.acquire(blocking=False):
                    raise RuntimeError("two workers hold one lock")
                self.cycles.append((self.last_worker != worker, time.perf_counter_ns() - start))
                self.last_worker = worker
                self.inside.release()
        if not HOT:
            self.cycles.append((True, time.perf_counter_ns() - start))


lock, version = connect()
run = Run()
workers = [threading.Thread(target=run.work, args=pair) for pair in enumerate(TASK["names"])]
for thread in workers:
    thread.start()
time.sleep(TASK["warm_ms"] / 1000)
print(flush=True)

run.cycles = []
began, cpu = time.perf_counter_ns(), time.process_time_ns()
time.sleep(TASK["span_ms"] / 1000)
while not any(counts for counts, _ in run.cycles):
    time.sleep(0.01)
done, wall, cpu = len(run.cycles), time.perf_counter_ns() - began, time.process_time_ns() - cpu
run.stopped = True
for thread in workers:
    thread.join()

ops = sum(counts for counts, _ in run.cycles[:done])
latencies = [ns for _, ns in run.cycles]  # also of cycles that ended late: they waited longest
result = {"ops": ops, "reacquired": done - ops, "wall_ns": wall, "cpu_ns": cpu}
print(json.dumps(result | {"latencies_ns": latencies, "version": version}))
