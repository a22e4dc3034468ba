"""Runs kazoo's recipes side by side. Each has its own client and session. The input and the output have the
format that Peers.java describes. With a CA's file as the argument, the clients use TLS."""

import logging
import queue
import sys
import threading
import traceback

from kazoo.client import KazooClient

import recipes
import suite

logging.getLogger("kazoo").setLevel(logging.ERROR)  # each client warns of each attempt to reconnect
output = threading.Lock()


def put(*words):
    with output:
        print(*(str(w).replace("\n", " ") for w in words), flush=True)


class TestEnded(Exception):
    """Ends a recipe that waits for a line when its test ends."""


class Talk:
    """The connection between a recipe and its test. lines has the test's lines, and None when the test has
    ended."""

    def __init__(self, id, hosts):
        self.id, self.hosts, self.lines = id, hosts, queue.Queue()
        self.client = self.new_client()

    def new_client(self, **more):
        tls = {"use_ssl": True, "ca": sys.argv[1]} if sys.argv[1:] else {}
        return KazooClient(hosts=self.hosts, timeout=10, **tls, **more)

    def next_line(self):
        """Waits for the test's next line."""
        word = self.lines.get()
        if word is None:
            raise TestEnded()
        return word

    def say(self, words):
        put("say", self.id, words)

    def run(self, recipe, *args):
        error = ""
        try:
            self.client.start(60)
            RECIPES[recipe](self, self.client, *args)
        except Exception:
            error = traceback.format_exc()
        self.client.stop()
        put("ended", self.id, error)

    def end(self):
        """Ends the recipe by closing its session."""
        self.lines.put(None)
        self.client.stop()


RECIPES = {
    "Lock": recipes.lock("Lock"),
    "ReadLock": recipes.lock("ReadLock"),
    "WriteLock": recipes.lock("WriteLock"),
    "PatternLock": recipes.lock("Lock", extra_lock_patterns=["-lock-"]),
    "turns": recipes.turns,
    "lock-again": recipes.lock_again,
    "lock-after-contenders": recipes.lock_after_contenders,
    "election": recipes.election,
    "barrier": recipes.barrier,
    "double": recipes.double_barrier,
    "suite": suite.run,
}
all = {}
for line in sys.stdin:
    verb, id, rest = (line.rstrip("\n") + "  ").split(" ", 2)
    if verb == "start":
        hosts, *how = rest.split()
        all[id] = Talk(id, hosts)
        threading.Thread(target=all[id].run, args=how, daemon=True).start()
    elif verb == "line":
        all[id].lines.put(rest.strip())
    else:
        threading.Thread(target=all.pop(id).end, daemon=True).start()
