"""Native threads that use gevent's sockets, as after `import grequests`."""

import sys

from ._latch import Latch


def end_hub(after: Latch | None = None) -> None:
    """Destroy the event loop that gevent has given this thread, if any. Its descriptors would stay open.

    Call it last in a thread that runs none of the program's code. A socket that the thread has opened cannot
    even close without the loop, so `after` must be set once it is closed.
    """
    current_hub = getattr(sys.modules.get("gevent._hub_local"), "get_hub_if_exists", lambda: None)
    hub = current_hub()  # the public get_hub would create one
    if hub is not None and hub.parent is sys.modules["greenlet"].getcurrent():  # a greenlet shares its hub
        if after:
            after.wait()
        hub.destroy()
