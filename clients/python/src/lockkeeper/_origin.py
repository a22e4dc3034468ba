"""The thread or task that has asked for a hold, and the place of its call."""

import asyncio
import sys
import threading
import weakref
from collections.abc import Hashable
from typing import Any, NamedTuple

_thread = threading.local()
_tasks: weakref.WeakKeyDictionary[asyncio.Task[Any], object] = weakref.WeakKeyDictionary()


class Origin(NamedTuple):
    """It refers to no frame or task, which would keep a dropped hold from becoming garbage."""

    caller: Hashable
    place: tuple[str, int]  # file and line

    def __str__(self) -> str:
        return "{}:{}".format(*self.place)


def of_thread() -> Origin:
    """Return the origin of a call of the client's method that calls this function."""
    return Origin(_current_thread(), _place())


def of_task() -> Origin:
    """Like `of_thread`, for the current task if there is one."""
    try:
        task = asyncio.current_task()
    except RuntimeError:  # no event loop runs yet
        task = None
    return Origin(_tasks.setdefault(task, object()) if task else object(), _place())


def _current_thread() -> Hashable:
    # A new thread can get the id of one that has ended. Greenlets share `_thread` if gevent has patched late.
    return threading.get_ident(), vars(_thread).setdefault("key", object())


def _place() -> tuple[str, int]:
    method = sys._getframe(2)
    frame = method.f_back or method
    return frame.f_code.co_filename, frame.f_lineno
