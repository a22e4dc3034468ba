"""Holds that the program has dropped without a release.

An exception from a signal handler can arrive at the start of `__enter__` or `__exit__`, where no `try` can
catch it. But a `with` statement refers to its hold until its block has ended, so that hold can be released
when it becomes garbage. Work may still run under any other hold, which only causes a warning.
"""

import inspect
import opcode
import sys
import weakref
from types import FrameType

from ._contender import Contender

# The garbage collector may finalize the hold of a suspended block before it runs that block's `finally`.
_CAN_SUSPEND = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


def _entry_instructions() -> bytes:
    """Return the bytecode with which a `with` statement calls `__enter__`, or nothing if it is not known."""
    if "BEFORE_WITH" in opcode.opmap:
        steps = [("BEFORE_WITH", 0)]
    elif "LOAD_SPECIAL" in opcode.opmap:  # since Python 3.14
        steps = [("COPY", 1), ("LOAD_SPECIAL", 1), ("SWAP", 2), ("SWAP", 3), ("LOAD_SPECIAL", 0), ("CALL", 0)]
    else:
        steps = []
    return b"".join(bytes([opcode.opmap[name], argument]) for name, argument in steps)


_ENTRY = _entry_instructions()
_LOOK_AHEAD = 64  # bytes; enough for the inline caches of a call, which read as zeros, and for _ENTRY


def _bytecode(frame: FrameType | None) -> tuple[bytes, int]:
    """Return a plain function's bytecode, and the end of its current instruction."""
    if not frame or not _ENTRY or frame.f_code.co_flags & _CAN_SUSPEND:
        return b"", 0
    return frame.f_code.co_code, frame.f_lasti + 2


def is_entering(frame: FrameType | None) -> bool:
    """Return whether a frame's current call is the `__enter__` of a `with` statement."""
    code, at = _bytecode(frame)
    return bool(code) and code.endswith(_ENTRY, 0, at)


def enters_next(frame: FrameType | None) -> bool:
    """Return whether the result of a frame's current call goes straight into a `with` statement."""
    code, at = _bytecode(frame)
    return bool(code) and code[at : at + _LOOK_AHEAD].lstrip(b"\0").startswith(_ENTRY)


class Finalizer:
    """Acts if a hold becomes garbage. The contender keeps it until the release.

    It is no `__del__`, which would run for every hold, and swallow the exceptions of signal handlers.
    """

    in_with = False  # a `with` statement has entered the hold, or is about to

    def __init__(self, hold: object, contender: Contender) -> None:
        self._contender = contender
        contender.finalizer = weakref.ref(hold, self._on_garbage)

    def _on_garbage(self, _: object) -> None:
        if sys.is_finalizing():
            return
        # If the call before the `with` has not returned, the hold went to compiled code, which dropped it.
        self._contender.dropped(release=self.in_with and not enters_next(sys._getframe().f_back))
