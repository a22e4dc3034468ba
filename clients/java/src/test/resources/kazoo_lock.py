"""Tries a kazoo lock once, and prints "held" or "busy". It holds the lock until its standard input closes."""

import sys

from kazoo.client import KazooClient

hosts, path, recipe = sys.argv[1:]
client = KazooClient(hosts=hosts, timeout=40)
client.start(60)
lock = getattr(client, recipe)(path)
print("held" if lock.acquire(blocking=False) else "busy", flush=True)
sys.stdin.read()
client.stop()
