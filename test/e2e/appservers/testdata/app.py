"""Each request works under a lock, by the recipe of docs/programs/sidecar.md. app.php does the same."""

import json
import os
import time
import urllib.request
from collections.abc import Callable
from typing import Any

STEP_SECONDS = 2


def post(action: str) -> Any:
    """Returns the sidecar's response, and raises an exception unless it is a success."""
    request = urllib.request.Request(f"{os.environ['LOCK_URL']}/{action}", method="POST")
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)


def record(token: int, now: float) -> None:
    with open(os.environ["JOURNAL"], "a") as journal:
        journal.write(f"{os.getpid()} {token} {now:.6f}\n")


def application(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    token = post(f"acquire?wait=30s&max_hold={os.environ['MAX_HOLD']}")["token"]
    try:
        record(token, time.monotonic())
        for _ in range(int(environ["QUERY_STRING"])):
            sent = time.monotonic()
            safe_time = sent + post(f"keepalive?token={token}")["deadline_after_ms"] / 1000 * 0.999
            while (now := time.monotonic()) < min(safe_time, sent + STEP_SECONDS):
                record(token, now)
                time.sleep(0.01)
    finally:
        post(f"release?token={token}")
    start_response("200 OK", [])
    return [b"finished"]
