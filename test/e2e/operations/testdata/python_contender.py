"""A contender of contenders_test.go that uses the Python client."""

import os
import select
import sys

import lockkeeper

name = os.environ["LOCK"]
with lockkeeper.Client(ttl=300) as client, client.lock(name) as hold:
    print("says held", hold.token, flush=True)
    while not select.select([sys.stdin], [], [], 0.2)[0]:
        hold.check()
        client.holders(name)  # a request for the members' metrics
