"""The client for asyncio. It only waits for the engine, so a busy event loop does not stop the keepalives."""

import asyncio
import contextlib
import functools
import inspect
import math
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterable
from types import TracebackType
from typing import TYPE_CHECKING, Any, NoReturn, Self, TypeVar, Unpack, overload

from . import _arguments, _decorator, _origin, _results
from ._arguments import Duration
from ._base import NO_DECORATOR, BaseClient, BaseHold, BaseObservation
from ._cancellation import LossCancellation
from ._contender import Contender
from ._decorator import Decorator
from ._errors import Error, Held, Lost, Stopped
from ._job import END_TIMEOUT
from ._lastrun import LastRun, LastRunQuery
from ._log import log
from ._reads import Holder, Leadership, Observer, Query
from ._requests import Compat, ElectionCompat, Request, SemaphoreRest
from ._stop import LEAVE_TIMEOUT, NEVER, Stop, StopEvent
from ._work import Waits

T = TypeVar("T")
Q = TypeVar("Q", bound=Query)


class _LossEvent(asyncio.Event):
    """An event that reads the clock: after a pause, the program can run before the engine does."""

    def __init__(self, contender: Contender) -> None:
        super().__init__()
        self._contender = contender
        contender.lost.subscribe_loop(self._report)

    def _report(self) -> None:
        self._contender.note_report()  # a blocked event loop runs this long after the loss
        self.set()

    def is_set(self) -> bool:
        return self._contender.is_lost() or super().is_set()


class AsyncHold(BaseHold):
    """A granted lock, permits or leadership. Any task may use it.

    In `async with`, a loss cancels the block, unless the call had `cancel=False`. The block then raises
    `Lost`, unless it raises an error of its own, or other code has cancelled the task too.

    If the task is cancelled, the lock stays held for the grace, even if the work catches the cancellation.
    So it does after the other interruptions that `Hold` lists. `release` follows the same rules.
    """

    _WITH = "async with"

    def __init__(
        self,
        contender: Contender,
        cancel: bool,
        stop: Stop,
        task: asyncio.Task[Any] | None,
        *,
        reentrant: bool = False,
        outer: Self | None = None,
    ) -> None:
        super().__init__(contender, stop, task, reentrant=reentrant, outer=outer)
        self.lost: asyncio.Event = outer.lost if outer else _LossEvent(contender)
        """An event that is set when the hold is lost, but not by its release."""
        self._cancel = cancel
        self._cancellation: LossCancellation | None = None

    async def release(self) -> None:
        """Release the hold, as `Hold.release` does. If the task is cancelled, the release continues."""
        await _wait_for(self._work.end_by_release(_origin.current_task()))

    async def __aenter__(self) -> Self:
        self._enter()
        if self._cancel and (task := asyncio.current_task()):
            self._cancellation = LossCancellation(task)
            self._contender.lost.subscribe_loop(self._cancellation.send)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._leave()
        self._work.note_cancellation()  # before the loss withdraws its own
        only_loss = self._cancellation is not None and self._cancellation.withdraw(error, self._work.outer)
        await _wait_for(self._work.end_block(error, only_loss=only_loss))

    def _release_unused(self) -> None:
        if not self._entered:
            waits = self._work.end_by_release(_origin.current_task())
            with contextlib.suppress(Error), contextlib.closing(waits):
                next(waits, None)  # sends the release; a plain method cannot await the response


class PendingHold(Coroutine[Any, Any, AsyncHold]):
    """The result of `lock`, `lock_all` and `semaphore`: a coroutine that also works in `async with`."""

    def __init__(self, acquire: Coroutine[Any, Any, AsyncHold]) -> None:
        self._acquire = acquire

    def __await__(self) -> Generator[Any, None, AsyncHold]:
        return self._acquire.__await__()

    def acquire(self, *args: object, **kwargs: object) -> NoReturn:
        """Always fails, because awaiting this object acquires the hold."""
        self._close_unused()
        raise AttributeError(
            "a pending hold has no acquire(); await it, or write `async with client.lock(name):`, "
            "and pass timeout=0 if it must not wait"
        )

    if not TYPE_CHECKING:  # type checkers must still reject the call

        def __call__(self, function: object) -> NoReturn:
            self._close_unused()
            raise TypeError(NO_DECORATOR)

    def _close_unused(self) -> None:
        """Prevent Python's warning that the coroutine was never awaited, which would name the wrong fix."""
        if inspect.getcoroutinestate(self._acquire) == inspect.CORO_CREATED:
            self.close()

    def send(self, value: object) -> object:
        return self._acquire.send(value)

    def throw(self, *exception: Any) -> object:  # noqa: ANN401
        return self._acquire.throw(*exception)

    def close(self) -> None:
        self._acquire.close()

    async def __aenter__(self) -> AsyncHold:
        self._hold = await self._acquire
        return await self._hold.__aenter__()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._hold.__aexit__(kind, error, traceback)


class AsyncObservation(BaseObservation):
    """An async iterator over the changes of an election's leadership. One task at a time may iterate.

    It ends as an `Observation` does, with `aclose` and `async with` in place of `close` and `with`.
    """

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Leadership:
        observer = self._observer
        while True:
            changed = observer.changed
            if observer.closed:
                raise StopAsyncIteration
            leadership = observer.poll()
            if leadership:
                return leadership
            await changed.wait_async()

    async def aclose(self) -> None:
        """End the iteration. Any task may call it."""
        self._observer.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()


class AsyncClient(BaseClient):
    """A connection to a Lockkeeper cluster, with the calls of `Client`. It belongs to no event loop.

    A cancelled call leaves the queue, and releases a grant that has just arrived. A loss cancels the
    block or the work; with `cancel=False` it may finish. After `task.cancel()`, the request stays in the
    queue until the task has finished, so await the task before you try the same lock with `timeout=0`.

    The work of `lead` and `once` must be an async function, or the call raises TypeError. A plain function
    may have done its work, so its job keeps the gap even with `retry_failed`.

    If a holder's task is cancelled, its lock stays held for the grace, because the request of its last step
    may still be running. To hand over at once, pass an event as `stop`, and check it before each step.
    """

    def lock(
        self,
        name: str,
        *,
        shared: bool = False,
        write: bool = False,
        reentrant: bool = False,
        timeout: Duration | None = None,
        stop: StopEvent | None = None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> PendingHold:
        """Acquire a lock, as `Client.lock` does. Use the result in `async with`, or await it.

        A `reentrant` block belongs to its task. Other tasks wait for its end, even those that it has started
        itself, as with `gather`, `shield`, or `wait_for` before Python 3.12.
        """
        request = Request(self._core, _origin.of_task(), owner, reason, compat, max_hold, lock_delay)
        _arguments.flag("reentrant", reentrant)
        return _pending(request.lock(name, shared, write, timeout), cancel, stop, reentrant=reentrant)

    def locked(
        self,
        name: str,
        *,
        shared: bool = False,
        write: bool = False,
        timeout: Duration | None = None,
        stop: StopEvent | None = None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> Decorator:
        """Return a decorator for an async function, as `Client.locked` does for a plain one."""
        lock = functools.partial(
            self.lock,
            shared=shared,
            write=write,
            reentrant=True,
            timeout=timeout,
            stop=stop,
            max_hold=max_hold,
            lock_delay=lock_delay,
            cancel=cancel,
            owner=owner,
            reason=reason,
            compat=compat,
        )
        return _decorator.for_tasks(name, self._core.prefix, lock)

    def current_hold(self) -> AsyncHold:
        """Return the hold of this task's innermost reentrant block, as `Client.current_hold` does."""
        return AsyncHold._innermost(self._core)

    def lock_all(
        self,
        names: Iterable[str],
        *,
        shared: bool = False,
        write: bool = False,
        timeout: Duration | None = None,
        stop: StopEvent | None = None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> PendingHold:
        """Acquire several locks, as `Client.lock_all` does. Use the result in `async with`, or await it."""
        request = Request(self._core, _origin.of_task(), owner, reason, compat, max_hold, lock_delay)
        return _pending(request.lock_all(names, shared, write, timeout), cancel, stop)

    def semaphore(
        self,
        name: str,
        *,
        limit: int | None = None,
        permits: int = 1,
        timeout: Duration | None = None,
        stop: StopEvent | None = None,
        max_hold: Duration | None = None,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        **rest: Unpack[SemaphoreRest],
    ) -> PendingHold:
        """Acquire permits, as `Client.semaphore` does. Use the result in `async with`, or await it."""
        _arguments.semaphore_rest(rest)
        request = Request(self._core, _origin.of_task(), owner, reason, None, max_hold)
        return _pending(request.semaphore(name, limit, permits, timeout), cancel, stop)

    @overload
    async def lead(
        self,
        name: str,
        work: Callable[[AsyncHold], Awaitable[T]],
        *,
        value: str = "",
        stop: None = None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: ElectionCompat = None,
    ) -> T: ...

    @overload
    async def lead(
        self,
        name: str,
        work: Callable[[AsyncHold], Awaitable[T]],
        *,
        value: str = "",
        stop: StopEvent | None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: ElectionCompat = None,
    ) -> T | None: ...

    async def lead(
        self,
        name: str,
        work: Callable[[AsyncHold], Awaitable[T]],
        *,
        value: str = "",
        stop: StopEvent | None = None,
        max_hold: Duration | None = None,
        lock_delay: Duration = 0,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: ElectionCompat = None,
    ) -> T | None:
        """Await `work(hold)` while this program leads an election, as `Client.lead` does."""
        _arguments.callback("work", work, may_be_async=True)
        stopping = Stop(stop)
        request = Request(self._core, _origin.of_task(), owner, reason, compat, max_hold, lock_delay)
        while not stopping.is_set():
            contender, hold = request.campaign(name, value), None
            try:
                async with await _acquire(contender, cancel, stopping) as hold:
                    return _results.of_work(await _results.awaitable(work(hold)))
            except Stopped:
                if hold is not None:  # the work has raised it
                    raise
                break
            except Exception as error:
                if not contender.lost.is_set:
                    raise
                next_step = "stopping" if stopping.is_set() else "campaigning again"
                log.warning("%s is lost; %s", contender, next_step, exc_info=not isinstance(error, Lost))
        return None

    async def once(
        self,
        name: str,
        work: Callable[[AsyncHold], Awaitable[object]],
        *,
        gap: Duration,
        retry_failed: bool = False,
        expect: Duration | None = None,
        forget: bool = False,
        max_hold: Duration | None = None,
        cancel: bool = True,
        owner: str | None = None,
        reason: str = "",
        compat: Compat = None,
    ) -> bool:
        """Await `work(hold)` if the job is due, as `Client.once` does. Returns whether it ran."""
        _arguments.callback("work", work, may_be_async=True)
        request = Request(self._core, _origin.of_task(), owner, reason, compat, max_hold)
        job = request.job(name, gap, retry_failed, expect, forget)
        try:
            hold = await _acquire(job, cancel, NEVER)
        except Held:
            return False
        try:
            async with hold:
                if job.due:
                    with job.running():
                        _results.of_job(await _results.awaitable(work(hold)))
        finally:
            if job.due:  # the program may exit next
                await job.ended.wait_async(END_TIMEOUT)
        return job.due

    async def last_run(self, name: str) -> LastRun | None:
        """Return the last run of a job, as `Client.last_run` does."""
        return (await _read(LastRunQuery(self._core, name))).last_run()

    async def holders(self, name: str) -> list[Holder]:
        """Return who holds a lock now, as `Client.holders` does."""
        return (await _read(self._holders(name))).holders()

    async def leader(self, name: str) -> Holder | None:
        """Return the leader of an election, with its `value`, or None."""
        return next(iter((await _read(self._leader(name))).holders()), None)

    def observe(self, name: str) -> AsyncObservation:
        """Follow an election, as `Client.observe` does. Use the result in `async for`."""
        return AsyncObservation(Observer(self._core, name))

    async def close(self, timeout: Duration = 5) -> None:
        """End all holds and waits, and free the locks after the grace, as `Client.close` does."""
        await self._core.close(timeout).wait_async()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


async def _decide(call: Contender | Query, stop: Stop = NEVER) -> None:
    """Start a call, and wait for its outcome."""
    stop.check(call)
    call.start()
    if not await _wait(call, call.patience, stop):
        call.time_out()
        await _wait(call, math.inf, stop)
    stop.check(call)  # a stop wins over a grant that has just arrived


async def _wait(call: Contender | Query, timeout: float, stop: Stop) -> bool:
    """Return whether a call is decided within the timeout. Raises `Stopped` once the event is set."""
    await _wait_for(stop.pauses(call, call.decided, timeout))
    return call.decided.is_set


async def _wait_for(waits: Waits) -> None:
    try:
        for latch, seconds in waits:
            await latch.wait_async(seconds)
    finally:
        waits.close()


async def _read(query: Q) -> Q:
    try:
        await _decide(query)
    except BaseException:
        query.close()
        raise
    return query


def _pending(
    contender: Contender, cancel: bool, stop: StopEvent | None, *, reentrant: bool = False
) -> PendingHold:
    # The caller will do the work, even if `wait_for` or `gather` acquires the hold in a task of its own.
    return PendingHold(_acquire(contender, cancel, Stop(stop), _origin.current_task(), reentrant=reentrant))


async def _acquire(
    contender: Contender,
    cancel: bool,
    stop: Stop,
    caller: asyncio.Task[Any] | None = None,
    *,
    reentrant: bool = False,
) -> AsyncHold:
    # The awaiting task counts, not the caller: each task of a `gather` would otherwise get the hold.
    if reentrant and (outer := AsyncHold._find_outer(contender)):
        return AsyncHold(outer._contender, False, NEVER, asyncio.current_task(), reentrant=True, outer=outer)
    try:
        await _decide(contender, stop)
        contender.check()
        return AsyncHold(contender, cancel, stop, caller or asyncio.current_task(), reentrant=reentrant)
    except Stopped:  # the process may end next without its exit handlers, as under uvicorn
        if contender.release():
            await contender.finished.wait_async(LEAVE_TIMEOUT)
        raise
    except BaseException:  # the task may be cancelled just as the grant arrives
        contender.release()
        raise
