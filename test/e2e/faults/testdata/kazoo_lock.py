"""Repeatedly acquires and releases a lock with kazoo, and records its holds in a journal.

The arguments are the servers, the session timeout in milliseconds, the lock's path, the client's name, the journal's
path, and whose names the znodes get: "kazoo" or "curator". After the line "stay" on standard input, the program keeps
the lock from its next hold on. At the end of standard input it exits and prints the number of its holds."""

import os
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.recipe.lock import Lock
from kazoo.retry import KazooRetry

hosts, timeout, path, name, journal, names = sys.argv[1:]


class CuratorNamedLock(Lock):
    """kazoo's lock with Curator's znode names. Curator's mutex does not see kazoo's own names."""

    _NODE_NAME = "-lock-"


commands = set()


def listen():
    for line in sys.stdin:
        commands.add(line.strip())
    commands.add("stop")


def note(verb, *rest):
    """Appends a line in one write, so that the order of the lines is right across all processes."""
    os.write(out, (" ".join([verb, name, *map(str, rest)]) + "\n").encode())


out = os.open(journal, os.O_WRONLY | os.O_APPEND)
for_ever = {"max_tries": -1, "delay": 0.1, "max_delay": 0.5}
client = KazooClient(
    hosts=hosts,
    timeout=int(timeout) / 1000,
    connection_retry=KazooRetry(**for_ever),
    command_retry=KazooRetry(**for_ever),
)
client.add_listener(lambda state: note("lost") if state == KazooState.LOST and "stop" not in commands else None)
client.start(20)
threading.Thread(target=listen, daemon=True).start()
kind = CuratorNamedLock if names == "curator" else Lock
lock = kind(client, path, name, extra_lock_patterns=["-lock-"])
held = 0
while "stop" not in commands:
    lock.acquire()
    note("enter")
    token = client.retry(client.exists, path + "/" + lock.node).czxid
    note("holds", lock.node[-10:], token)
    held += 1
    if held == 1:
        print("says started", flush=True)
    if "stay" in commands:
        print("says stays", flush=True)
        threading.Event().wait()
    time.sleep(0.002)
    note("leave")
    lock.release()
client.stop()
client.close()
print("says held", held, flush=True)
