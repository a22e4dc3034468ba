"""The commands "connect", "lock" and "release" of the conformance drivers, for kazoo."""

import json
import sys

from kazoo.client import KazooClient, KazooState


def emit(event: str) -> None:
    print(json.dumps({"event": event}), flush=True)


client, lock = KazooClient(sys.argv[1], connection_retry={"max_tries": -1, "max_delay": 1}), None
client.add_listener(lambda state: emit("lost") if state == KazooState.LOST else None)
for command in map(json.loads, sys.stdin):
    if command["do"] == "connect":
        client.start(120)
        emit("done")
    elif command["do"] == "lock":
        lock = client.Lock("/" + command["name"])
        lock.acquire()
        emit("held")
    else:
        lock.release()
        emit("done")
