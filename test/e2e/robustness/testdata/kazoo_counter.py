"""Counts in files that only locks protect, with kazoo. See startProgram in programs_test.go."""

import logging
import os
import random
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.recipe.lock import Lock

hosts, timeout, name, *rest = sys.argv[1:]
locks = list(zip(rest[::2], rest[1::2]))
COUNT = "%010d %016d %019d %-12s\n"
SIZE = len(COUNT % (0, 0, 0, ""))
stopping = threading.Event()


class CuratorNamedLock(Lock):
    """kazoo's lock with Curator's znode names. Curator's mutex does not see kazoo's own names."""

    _NODE_NAME = "-lock-"


def listen():
    sys.stdin.read()
    stopping.set()


def count(path, token, held):
    """Counts once, and returns whether it did."""
    file = os.open(path, os.O_RDWR)
    try:
        number = os.fstat(file).st_size // SIZE
        if number:
            last = os.pread(file, SIZE, (number - 1) * SIZE).decode().split()
            if int(last[1]) > token:
                if held():
                    print("says violation token", token, "still holds; the last count is", *last, flush=True)
                return False
        time.sleep(0.001)
        if not held():
            return False
        os.pwrite(file, (COUNT % (number + 1, token, time.time_ns(), name)).encode(), number * SIZE)
        return True
    finally:
        os.close(file)


def use(client, losses):
    """Acquires and releases locks until the connection fails."""
    while not stopping.is_set():
        index = random.randrange(len(locks))
        path, counter = locks[index]
        lock = CuratorNamedLock(client, path, name, extra_lock_patterns=["-lock-"])
        lock.acquire(timeout=30)
        before = len(losses)
        token = client.exists(path + "/" + lock.node).czxid
        counted = 0
        for _ in range(random.randint(1, 4)):
            if not count(counter, token, lambda: len(losses) == before and client.connected):
                break
            counted += 1
        lock.release()
        print("says counted", index, counted, flush=True)


logging.getLogger("kazoo").addHandler(logging.NullHandler())  # lost connections are expected
threading.Thread(target=listen, daemon=True).start()
while not stopping.is_set():
    losses = []  # the states in which the client may have lost its locks
    client = KazooClient(hosts=hosts, timeout=int(timeout) / 1000)
    client.add_listener(lambda state, losses=losses: losses.append(state) if state != KazooState.CONNECTED else None)
    try:
        client.start(20)
        use(client, losses)
    except Exception as error:  # the session may be lost: begin a new one
        print("kazoo:", repr(error), file=sys.stderr)
    finally:
        client.stop()
        client.close()
