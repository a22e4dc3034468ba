"""The client's logger."""

import contextlib
import logging
import threading

log = logging.getLogger("lockkeeper")


def log_in_background(level: int, message: str) -> None:
    """Log for the engine, in a thread of its own, because a handler can block."""
    with contextlib.suppress(RuntimeError):  # too many threads, or the interpreter exits
        threading.Thread(target=log.log, args=(level, "%s", message), name="lockkeeper", daemon=True).start()
