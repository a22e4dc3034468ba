"""The `stop` of a call: an event with which the program ends a wait."""

import asyncio
import contextlib
import inspect
import os
import threading
from collections.abc import Generator
from typing import Protocol

from . import _clock, _gevent
from ._errors import Stopped
from ._latch import Latch

INTERVAL = 0.05  # seconds between two reads of an event
LEAVE_TIMEOUT = 2.0  # seconds that a stopped call waits for a member to confirm that it has left the queue


class StopEvent(Protocol):
    """An event of threading, asyncio, gevent or multiprocessing."""

    def is_set(self) -> bool: ...


_waits: dict[Latch, StopEvent] = {}  # the poller sets a latch once its event is set
_pollers: dict[int, object] = {}  # by process id; its `setdefault` admits one poller without a mutex


class Stop:
    """The program's event, if it has passed one.

    A `threading.Event` has no callbacks, and its `wait` takes a mutex. A signal handler that interrupts the
    wait and sets the event would deadlock on that mutex, so the client calls only `is_set`. One thread polls
    the events of all waiting calls. It is not an engine's, whose keepalives must not depend on `is_set`.
    """

    def __init__(self, event: StopEvent | None) -> None:
        if event is not None:
            _validate(event)
        self._event = event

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

    @property
    def has_event(self) -> bool:
        return self._event is not None

    def may_be_set(self) -> bool:
        """Like `is_set`, but an event that raises an error counts as set."""
        return self._event is not None and _may_be_set(self._event)

    def check(self, call: object) -> None:
        """Raise `Stopped` if the event is set."""
        if self.is_set():
            raise Stopped(f"{call} is not acquired, because the event stop is set")

    def pauses(
        self, call: object, decided: Latch, timeout: float
    ) -> Generator[tuple[Latch, float], None, None]:
        """Yield latches to wait for, each with a timeout, until the call is decided or its time has passed.

        Raises `Stopped` once the event is set. The caller must close the generator.
        """
        if self._event is None:
            yield decided, timeout
            return
        deadline = _clock.now() + timeout
        while not decided.is_set and (left := deadline - _clock.now()) > 0:
            woken = Latch()
            try:
                decided.subscribe(woken.set)
                _waits[woken] = self._event
                yield woken, left if _start_poller() else min(left, INTERVAL)
            finally:
                _waits.pop(woken, None)
                decided.unsubscribe(woken.set)
            self.check(call)


def _start_poller() -> bool:
    """Return whether a poller runs."""
    if (pid := os.getpid()) not in _pollers:
        try:
            threading.Thread(target=_poll, args=(pid,), name="lockkeeper", daemon=True).start()
        except RuntimeError:  # too many threads, or the interpreter exits
            return False
    return True


def _poll(pid: int) -> None:
    # A call that begins to wait during the last round starts no poller, so `_waits` is read again after it.
    poller = object()
    while _waits and _pollers.setdefault(pid, poller) is poller:
        try:
            Latch().wait(INTERVAL)  # a program's tests may replace time.sleep
            if os.getpid() != pid:  # under gevent, this thread survives a fork, and must not end: see Engine
                Latch().wait()
            _wake_stopped()
        finally:
            del _pollers[pid]
    _gevent.end_hub()


def _wake_stopped() -> None:
    """Read each event once, however many calls wait for it."""
    waits = _waits.copy()
    events = dict(zip(map(id, waits.values()), waits.values(), strict=True))
    if stopped := {key for key, event in events.items() if _may_be_set(event)}:
        for woken, event in waits.items():
            if id(event) in stopped:
                woken.set()


def _may_be_set(event: StopEvent) -> bool:
    with contextlib.suppress(Exception):  # the calls then read the event themselves, and raise the error
        return event.is_set()
    return True


def _validate(event: object) -> None:
    if isinstance(event, type) and issubclass(event, (threading.Event, asyncio.Event)):
        raise TypeError(f"stop is the class {event.__name__}; pass an instance of it")
    is_set = getattr(event, "is_set", None)
    if not callable(is_set) or inspect.iscoroutinefunction(is_set):
        raise TypeError(f"stop is {event!r}; pass a threading.Event or an asyncio.Event")


NEVER = Stop(None)

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_waits.clear)  # the child does not have the waiting threads
