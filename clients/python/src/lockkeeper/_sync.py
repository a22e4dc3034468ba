"""The client for threads and gevent."""

import contextlib
import math
import threading
import time
from collections.abc import Callable, Coroutine
from types import TracebackType
from typing import Self, TypeVar

from . import _arguments
from ._arguments import Duration
from ._base import BaseClient, BaseHold
from ._connector import log
from ._contender import Contender
from ._engine import CLOCK_INTERVAL
from ._errors import Error, Held, Lost
from ._job import END_TIMEOUT
from ._requests import Compat, ElectionCompat, Request

T = TypeVar("T")


class _LossEvent(threading.Event):
    """An event that reads the clock: after a pause, the program can run before the engine does."""

    def __init__(self, contender: Contender) -> None:
        super().__init__()
        self._contender = contender
        contender.lost.subscribe(self.set)

    def is_set(self) -> bool:
        return self._contender.is_lost() or super().is_set()

    def wait(self, timeout: float | None = None) -> bool:
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while not self.is_set():
            if (left := deadline - time.monotonic()) <= 0:
                return False
            super().wait(min(left, CLOCK_INTERVAL))
        return True


class Hold(BaseHold):
    """A granted lock, permits or leadership. Any thread may use it.

    As a context manager, it is released at the end of the block. The block then raises `Lost` if the hold
    was lost, unless it raises an error of its own.
    """

    _lost: threading.Event | None = None

    @property
    def lost(self) -> threading.Event:
        """An event that is set when the hold is lost, but not by its release."""
        self._lost = self._lost or _LossEvent(self._contender)
        return self._lost

    def release(self) -> None:
        """Release the hold. Raises `Lost` if it was lost before. A second call changes nothing.

        It waits until a member confirms the release, the session ends, or `request_timeout` has passed.
        The client repeats an unconfirmed release in the background.
        """
        contender = self._contender
        if contender.release():
            contender.finished.wait(contender.core.request_timeout)
        contender.raise_failure()

    def __enter__(self) -> Self:
        self._enter()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if error is None:
            self.release()
        elif isinstance(error, Exception):
            with contextlib.suppress(Error):
                self.release()
        else:  # such as KeyboardInterrupt, which should not wait for the network
            self._contender.release()


OnLost = Callable[[Hold], object]


class Client(BaseClient):
    """A connection to a Lockkeeper cluster. A program needs one; its threads and forked children share it.

    All calls accept `owner` and `reason`, which operators see, and `compat="all"` for kazoo with members
    of 0.3.0 or earlier. If the hold is lost, `on_lost` is called with it, in a thread of its own.
    Durations are seconds or a `timedelta`.
    """

    def lock(
        self,
        name: str,
        *,
        shared: bool = False,
        timeout: Duration | None = None,
        on_lost: OnLost | None = None,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> Hold:
        """Acquire a lock, such as "orders/42", in order of arrival. It is not reentrant.

        `shared` holds exclude only exclusive ones. After `timeout` the call raises `Held`, or `Unavailable`
        if no member answers. 0 does not wait for the holder, and None waits without limit.
        """
        request = Request(self._core, owner, reason, compat)
        return _acquire(request.lock(name, shared, timeout), on_lost)

    def semaphore(
        self,
        name: str,
        *,
        limit: int | None = None,
        permits: int = 1,
        timeout: Duration | None = None,
        on_lost: OnLost | None = None,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> Hold:
        """Acquire `permits` of a semaphore's `limit`, all together. `timeout` works as in `lock`.

        All programs must pass the same `limit`, or None for the one that the semaphore has already.
        """
        request = Request(self._core, owner, reason, compat)
        return _acquire(request.semaphore(name, limit, permits, timeout), on_lost)

    def lead(
        self,
        name: str,
        work: Callable[[Hold], T],
        *,
        value: str = "",
        on_lost: OnLost | None = None,
        owner: str | None = None,
        reason: str = "",
        compat: ElectionCompat = None,
    ) -> T:
        """Wait until this program leads an election, call `work(hold)`, resign, and return its result.

        `work` must end when the hold is lost. `lead` then campaigns again, whatever `work` has returned or
        raised. Other programs can read `value`, such as the leader's address.
        """
        _arguments.callback("work", work, may_be_async=False)
        request = Request(self._core, owner, reason, compat)
        while True:
            contender = request.campaign(name, value)
            try:
                with _acquire(contender, on_lost) as hold:
                    return _call(work, hold)
            except Exception as error:
                if not contender.lost.is_set:
                    raise
                log.warning("%s is lost; campaigning again", contender, exc_info=not isinstance(error, Lost))

    def once(
        self,
        name: str,
        work: Callable[[Hold], object],
        *,
        gap: Duration,
        retry_failed: bool = False,
        on_lost: OnLost | None = None,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> bool:
        """Call `work(hold)`, unless the job runs elsewhere or has started there less than `gap` ago.

        Returns whether `work` ran. Choose `gap` above the differences of the machines' clocks, and below
        the job's interval. If `work` raises and `retry_failed` is set, the next call may run it at once. A
        run that crashes or loses its lock always counts. The cluster keeps a record of the last run.
        """
        _arguments.callback("work", work, may_be_async=False)
        request = Request(self._core, owner, reason, compat)
        job = request.job(name, gap, retry_failed)
        try:
            hold = _acquire(job, on_lost)
        except Held:
            return False
        try:
            with hold:
                if job.due:
                    with job.running():
                        _call(work, hold)
        finally:
            if job.due:  # the program may exit next
                job.ended.wait(END_TIMEOUT)
        return job.due

    def close(self, timeout: Duration = 5) -> None:
        """Release all holds and end all waits. Stop the work first: its holds report a loss.

        If no member answers within `timeout`, the locks are free after the TTL. The client also closes when
        the program exits.
        """
        self._core.close(timeout).wait()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _acquire(contender: Contender, on_lost: OnLost | None) -> Hold:
    if on_lost is not None:
        _arguments.callback("on_lost", on_lost, may_be_async=False)
    try:
        contender.start()
        if not contender.decided.wait(contender.patience):
            contender.time_out()
            contender.decided.wait()
        contender.check()
        hold = Hold(contender)
        if on_lost is not None:
            # The thread starts now: at the loss, a failure to start it could not be reported.
            threading.Thread(target=_watch, args=(hold, on_lost), name="lockkeeper", daemon=True).start()
    except BaseException:  # also KeyboardInterrupt, or the time limit of a task
        contender.release()
        raise
    return hold


def _call(work: Callable[[Hold], T], hold: Hold) -> T:
    result = work(hold)
    if isinstance(result, Coroutine):  # it would run without the hold, or never
        result.close()
        raise TypeError("work has returned a coroutine; pass a plain function, or use AsyncClient")
    return result


def _watch(hold: Hold, on_lost: OnLost) -> None:
    contender, over = hold._contender, threading.Event()
    contender.lost.subscribe(over.set)
    contender.finished.subscribe(over.set)
    over.wait()
    if contender.lost.is_set:
        on_lost(hold)
