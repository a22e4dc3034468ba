"""Connects to the address in its argument with SASL, and prints whether kazoo reports the failed login."""

import sys
import threading

from kazoo.client import KazooClient
from kazoo.protocol.states import KeeperState

client = KazooClient(
    sys.argv[1], timeout=40, sasl_options={"mechanism": "DIGEST-MD5", "username": "ann", "password": "secret"}
)
failed = threading.Event()
client.add_listener(lambda _: failed.set() if client.client_state == KeeperState.AUTH_FAILED else None)
client.start_async()
print("AuthFailed" if failed.wait(100) else client.client_state)
