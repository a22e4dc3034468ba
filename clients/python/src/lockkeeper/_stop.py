"""The `stop` of a call: an event with which the program ends a wait."""

import asyncio
import inspect
import math
import threading
from typing import Protocol

from ._errors import Stopped

INTERVAL = 0.25  # seconds between two reads of the event; a program can have thousands of waiters
LEAVE_TIMEOUT = 2.0  # seconds that a stopped call waits for a member to confirm that it has left the queue


class StopEvent(Protocol):
    """An event of threading, asyncio, gevent or multiprocessing."""

    def is_set(self) -> bool: ...


class Stop:
    """Polls the program's event, if it has passed one.

    A `threading.Event` has no callbacks, and its `wait` takes a mutex. A signal handler that interrupts the
    wait and sets the event would deadlock on that mutex, so the client calls only `is_set`.
    """

    def __init__(self, event: StopEvent | None, interval: float = INTERVAL) -> None:
        if event is not None:
            _validate(event)
        self._event = event
        self.interval = math.inf if event is None else interval  # the longest wait between two checks

    @classmethod
    def for_thread(cls, event: StopEvent | None) -> "Stop":
        """Return the stop of a call that blocks its thread, and with it any event loop of that thread."""
        if isinstance(event, asyncio.Event) and asyncio._get_running_loop():
            raise TypeError(
                "stop is an asyncio.Event, but this call blocks the event loop that would set it; "
                "use AsyncClient, or pass a threading.Event"
            )
        return cls(event)

    def is_set(self) -> bool:
        return self._event is not None and self._event.is_set()

    def check(self, call: object) -> None:
        """Raise `Stopped` if the event is set."""
        if self.is_set():
            raise Stopped(f"{call} is not acquired, because the event stop is set")


def _validate(event: object) -> None:
    if isinstance(event, type) and issubclass(event, (threading.Event, asyncio.Event)):
        raise TypeError(f"stop is the class {event.__name__}; pass an instance of it")
    is_set = getattr(event, "is_set", None)
    if not callable(is_set) or inspect.iscoroutinefunction(is_set):
        raise TypeError(f"stop is {event!r}; pass a threading.Event or an asyncio.Event")


NEVER = Stop(None)
