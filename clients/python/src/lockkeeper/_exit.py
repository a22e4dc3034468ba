"""Whether a job that ends its program has succeeded."""

import inspect
import itertools
import signal
import traceback
from types import FrameType

from ._errors import Stopped


def is_success(end: SystemExit, outer: BaseException | None) -> bool:
    """Return whether the work has exited with an explicit code 0, and not because of a signal or a stop.

    `outer` is the exception that the program was handling before the work began.
    """
    error: BaseException | None = end
    seen = {id(outer)}
    while error is not None and id(error) not in seen:  # the work may turn a handler's exception into an exit
        if isinstance(error, Stopped) or _comes_from_signal(error):
            return False
        seen.add(id(error))
        error = error.__context__
    return isinstance(end.code, int) and end.code == 0


def _comes_from_signal(error: BaseException) -> bool:
    frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
    return isinstance(error, KeyboardInterrupt) or any(
        _is_handler(frame, caller) for caller, frame in itertools.pairwise(frames)
    )


def _is_handler(frame: FrameType, caller: FrameType) -> bool:
    """A handler gets the interrupted frame. That also identifies one that is wrapped, or was replaced."""
    names, rest, _, values = inspect.getargvalues(frame)
    if any(name not in values for name in names):  # it has deleted its unused arguments
        handlers = map(signal.getsignal, signal.valid_signals())
        return any(getattr(handler, "__code__", None) is frame.f_code for handler in handlers)
    more = values.get(rest or "")
    arguments = [*(values[name] for name in names), *(more if isinstance(more, tuple) else ())]
    return any(isinstance(number, int) and last is caller for number, last in itertools.pairwise(arguments))
