"""A contender of contenders_test.go that uses kazoo. With a CA file, it uses TLS."""

import os
import pathlib
import select
import sys

from kazoo.client import KazooClient, KazooState


def exit_at_loss(state: str) -> None:
    if state == KazooState.LOST:
        print("says the loss of its session:", client.client_state, flush=True)
        os._exit(1)


ca, secret = os.environ.get("LOCKKEEPER_CA_FILE"), os.environ.get("LOCKKEEPER_SECRET_FILE")
forever = {"max_tries": -1, "max_delay": 1}
client = KazooClient(
    os.environ["ZOOKEEPER_HOSTS"],
    timeout=40,
    connection_retry=forever,
    command_retry=forever,
    use_ssl=bool(ca),
    ca=ca,
    auth_data=[("digest", "billing:" + pathlib.Path(secret).read_text().strip())] if secret else None,
)
client.add_listener(exit_at_loss)
client.start(120)
lock = client.Lock("/" + os.environ["LOCK"])
with lock:
    node = f"{lock.path}/{lock.node}"
    print("says held", client.retry(client.exists, node).czxid, flush=True)
    while not select.select([sys.stdin], [], [], 0.2)[0]:
        client.retry(client.get, node)  # fails if the lock is lost
client.remove_listener(exit_at_loss)
client.stop()
