"""The thread that keeps a client's session alive.

It owns the stream, the session and all calls. Other threads only post functions to it, so the client needs no
mutex. It never blocks, except to wait for its socket, and it runs no code of the program.
"""

import atexit
import contextlib
import functools
import logging
import math
import os
import selectors
import socket
import threading
import weakref
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from typing import Protocol

from . import _children, _clock, _gevent
from ._calls import UNANSWERED, Call, Calls
from ._connector import Cluster, Connector
from ._errors import Error, frame_error
from ._latch import Latch
from ._leaderclock import LeaderClock
from ._log import log_in_background
from ._overflow import Overflows
from ._patience import Patience
from ._session import Participant, Session
from ._stream import Stream, forget_streams
from ._timers import Timers
from ._wire import Frame, Kind

CLOCK_INTERVAL = 0.25  # seconds between two looks at the clock; timers do not count suspended time
MIN_PAUSE = 1.0  # if the thread wakes later than this, the process was paused
EXIT_TIMEOUT = 2.0  # for closing the sessions when the program exits
LINGER = 10.0  # how long a stream without a session stays open after a read
PING_INTERVAL = 5.0  # on a stream without a session; a member closes a silent one
LIMIT_WARNING_INTERVAL = 60.0  # thousands of waits can meet a member's limit at once

_TRY_ELSEWHERE = ("uncertain", "unavailable", "shutting_down")

_running: set["Engine"] = set()


class Reader(Protocol):
    """A call that needs no session."""

    def fail(self, error: Error) -> None: ...
    def disconnected(self) -> None: ...


class Engines(dict[int, "Engine"]):
    """A client's engines, by process id. They close when the program has dropped the client."""


class Engine:
    """Serves one client in one process. Other threads may use `post`, `close`, `stopped` and `forked`."""

    def __init__(
        self, cluster: Cluster, ttl: float, grace: float, request_timeout: float, siblings: Engines
    ) -> None:
        self.calls = Calls()
        self.overflows = Overflows(self.calls)
        self.connector = Connector(cluster, self.post, self._connected, self._reject_all)
        self.session: Session | None = None
        self.readers: dict[Reader, None] = {}
        self.timers = Timers()
        self.leader_clock = LeaderClock()
        self.cluster, self.grace = cluster, grace
        self.closed = False  # it accepts no more calls, but may still keep the session for a grace
        self.closing = False  # the session has ended, and the engine is about to stop
        self.overdue = False  # an answer on the stream is late, so the connector looks for another member
        self.stopped = Latch()
        self._siblings = weakref.ref(siblings)
        self._ttl, self._request_timeout = ttl, request_timeout
        self._pid = os.getpid()
        self._stream: Stream | None = None
        self._patience = Patience(ttl)
        self._renewal: Call | None = None
        self._renewal_sent = self._paused = self._wake_at = self._linger_until = self._ping_at = 0.0
        self._stop_at = math.inf
        self._limit_warning_at = -math.inf
        self._warned: set[Hashable] = set()
        self._inbox: deque[Callable[[], None]] = deque()
        self._sleeping = False
        self._bell, self._ear = socket.socketpair()
        self._bell.setblocking(False)
        self._ear.setblocking(False)
        threading.Thread(target=self._run, name="lockkeeper", daemon=True).start()
        _running.add(self)

    @property
    def forked(self) -> bool:
        """Whether this is a forked child's copy, which must not touch the parent's session."""
        return self._pid != os.getpid()

    def post(self, function: Callable[[], None]) -> None:
        """Run a function in the engine's thread."""
        if self.forked:
            return
        self._inbox.append(function)
        if self.stopped.is_set:
            self._run_inbox()
        elif self._sleeping:
            self._sleeping = False
            with contextlib.suppress(OSError):  # the engine has just stopped
                self._bell.send(b"!")

    def close(self, timeout: float) -> None:
        """End all holds and waits. After the grace, close the session, and stop within the timeout."""
        self.post(functools.partial(self._close_after_grace, timeout))

    def forget(self) -> None:
        """Make a forked child start an engine of its own."""
        self._pid = 0
        if siblings := self._siblings():
            siblings.clear()
        self._bell.close()
        self._ear.close()

    def join(self, contender: Participant) -> Session:
        """Add a contender to the current session, or to a new one."""
        self.session = self.session or Session(self._ttl, self.grace)
        self.session.contenders[contender] = None
        return self.session

    def leave(self, contender: Participant, session: Session) -> None:
        """Remove a contender that the program has finished with."""
        del session.contenders[contender]
        if session is not self.session:
            self._close_if_unused(session)

    def holds_of_process(self) -> set[Participant]:
        """Return the holds that all clients of this process have in this client's cluster."""
        sessions = (each.session for each in _running.copy() if each.cluster.id == self.cluster.id)
        return {hold for session in sessions if session for hold in session.holds.copy().values()}

    def keep_stream(self) -> None:
        """Keep the stream for the next read, even without a session."""
        self._linger_until = _clock.now() + LINGER

    def warn_of_limit(self, message: str) -> None:
        """Log that a member has no room for a wait, unless that was logged recently."""
        now = _clock.now()
        if now >= self._limit_warning_at:
            self._limit_warning_at = now + LIMIT_WARNING_INTERVAL
            log_in_background(logging.WARNING, message)

    def warn_once(self, key: Hashable, message: str) -> None:
        """Log a warning, unless one with this key was logged before."""
        if key not in self._warned:
            self._warned.add(key)
            log_in_background(logging.WARNING, message)

    def _close_if_unused(self, session: Session) -> None:
        """Close an expired session, which the members may still have, once no work depends on it."""
        if not session.id or session.cause != "expired" or session.contenders or self.closing:
            return
        left = session.close_at - _clock.steady()
        if left > 0:  # a close frees the locks at once, and the work's last requests may be on their way
            self.timers.set(functools.partial(self._close_if_unused, session), _clock.now() + left)
        else:
            session.close(self.calls)

    def _run(self) -> None:
        # Not epoll: a forked child would share its list of sockets. gevent ties a poll object to its thread.
        self._selector = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        self._selector.register(self._ear, selectors.EVENT_READ)
        try:
            while True:
                readable = self._sleep()
                if self.forked:
                    return
                self._step(readable)
                if self.closing and (self.calls.all_optional() or self._due(self._stop_at)):
                    return
        finally:
            if self.forked:
                # Under gevent, this thread survives a fork. The module threading has forgotten it by then,
                # and would report an error at its end.
                threading.Event().wait()
            self._stop()
            _gevent.end_hub()

    def _sleep(self) -> bool:
        """Wait for a post, a timer or the stream, and return whether the stream is ready."""
        self._sleeping = True
        start = _clock.now()
        timeout = 0 if self._inbox else min(max(self._wake_at - start, 0), CLOCK_INTERVAL)
        ready = [key.fileobj for key, _ in self._selector.select(timeout)]
        self._sleeping = False
        self._wake_at = math.inf
        if (late := _clock.now() - start - timeout) > MIN_PAUSE:
            self._paused += late
        if self._ear in ready and not self.forked:
            ready.remove(self._ear)
            with contextlib.suppress(BlockingIOError):
                self._ear.recv(4096)
        return bool(ready)

    def _due(self, when: float) -> bool:
        """Return whether a time has come. If not, the next sleep ends by then."""
        if _clock.now() >= when:
            return True
        self._wake_at = min(self._wake_at, when)
        return False

    def _check_overdue(self, stream: Stream) -> None:
        """Start or end the search for another member. The stream stays: all members may be as slow."""
        if self.session:
            sent = self._renewal_sent if self._renewal else math.inf
        else:  # no keepalive tests the member
            sent = self.calls.oldest_send_time()
        was_overdue = self.overdue  # then the doubled timeout applies only to later requests
        self.overdue = self._due(sent + (self._patience.timely if was_overdue else self._patience.timeout))
        if self.overdue and not was_overdue:
            self._patience.timed_out()
            task = "renew the session" if self.session else "answer a request"
            self.connector.disconnected(stream, f"the member did not {task} in time")
        elif was_overdue and not self.overdue:
            self.connector.connected(stream)

    def _step(self, readable: bool) -> None:
        if self.session and self.session.has_ended():
            self._end_session(self.session.cause)
        try:
            if readable and (stream := self._stream):
                for frame in stream.receive():
                    self._handle(frame)
                    if self._stream is not stream:
                        break
        except OSError as error:
            self.disconnect(str(error))
        self._run_inbox()
        while self.timers.next_at < math.inf and self._due(self.timers.next_at):
            self.timers.run(_clock.now())
        if self._siblings() is None:
            self._close(EXIT_TIMEOUT)
        try:
            if self._stream:
                self._send(self._stream)
        except OSError as error:
            self.disconnect(str(error))
        needs_member = self.overdue if self._stream else self.session or self.calls
        if needs_member and self._due(self.connector.next_at):
            self.connector.attempt(self._patience.timely)
            self._due(self.connector.next_at)
        if self.session and self._due(self.session.safe_until):
            self._wake_at = 0

    def _run_inbox(self) -> None:
        while self._inbox:
            try:
                function = self._inbox.popleft()
            except IndexError:  # after the engine has stopped, any thread empties the inbox
                return
            function()

    def _send(self, stream: Stream) -> None:
        session, now = self.session, _clock.now()
        if session and session.has_ended():  # nothing may renew it
            return
        if not session and not self.calls and now >= self._linger_until:
            self.disconnect("")
            return
        if now >= self.calls.oldest_send_time() + self._request_timeout:
            raise TimeoutError("the member did not answer a request in time")
        if session:
            if not self._renewal and self._due(session.renew_at):
                request, self._paused = session.renewal(now, self._paused, stream.hello.max_frame), 0
                self._renewal = Call(
                    request, functools.partial(self._renewed, session, request), repeat=False
                )
                self._renewal_sent = now
                self.calls.send(self._renewal, now, stream.hello.max_frame)
        elif now >= self._ping_at:
            self._ping_at = now + PING_INTERVAL
            stream.ping()
        if not session or session.attached:
            self.overflows.retry(now)
            self.calls.send_backlog(session.id if session else 0, now, stream.hello)
        self._check_overdue(stream)
        was_blocked = bool(stream.unsent)
        stream.send(self.calls.take_output())
        if stream.unsent or was_blocked:
            events = selectors.EVENT_READ | (selectors.EVENT_WRITE if stream.unsent else 0)
            self._selector.modify(stream.socket, events)

    def _handle(self, frame: Frame) -> None:
        """Handle one frame completely: the next one may report the loss of a hold that this one grants."""
        kind, session = frame.kind, self.session
        if kind in (Kind.OK, Kind.ERROR):
            call = self.calls.find(frame)
            if call and call.request.kind == Kind.OBSERVE and kind == Kind.OK:
                self.calls.pushed(frame)
            elif call:
                self._answered(call, frame)
        elif kind in (Kind.WAITING, Kind.LEADERSHIP):
            self.calls.pushed(frame)
        elif kind == Kind.GOING:
            self.disconnect("the member is stopping, or no longer accepts the credentials")
        elif session is None or frame.session != session.id:
            pass
        elif kind == Kind.HOLD_LOST:
            if hold := session.holds.get((frame.name, frame.token)):
                hold.lose(frame.cause, frame.reason)
        elif kind == Kind.SESSION_LOST:
            self._end_session(frame.cause)
        elif kind == Kind.DETACHED:
            self.disconnect("another stream has attached the session")

    def _answered(self, call: Call, answer: Frame) -> None:
        code = answer.code
        current = not (call.sessionless or call.dropped)
        if code in _TRY_ELSEWHERE or (code == "session_moved" and current):
            self.disconnect(f"{answer.message} ({code})")  # the next stream repeats the call
            return
        if not self.session:
            self._patience.answered(_clock.now() - self.calls.oldest_send_time())
        self.calls.answered(call)
        if call.dropped:
            return
        if current and (code == "session_lost" or (code == "hold_lost" and answer.cause == "expired")):
            self._end_session(answer.cause)
        elif code == "too_many_requests" and call.repeat:
            self.calls.delay(call, _clock.now() + answer.retry_ms / 1000)
        else:
            call.on_answer(answer)

    def _renewed(self, session: Session, request: Frame, answer: Frame) -> None:
        self._renewal = None
        if answer is UNANSWERED:
            session.late_attaches += request.kind != Kind.TOUCH
        elif answer.code == "too_many_requests":
            session.renew_at = _clock.now() + min(answer.retry_ms / 1000, self._patience.timely)
        elif answer.kind == Kind.ERROR and request.kind == Kind.OPEN:
            self._reject(frame_error("open a session", answer))
        elif answer.kind == Kind.ERROR:
            self.disconnect(f"{answer.message} ({answer.code})")
        elif lost := [each for each in answer.lost if each.session == session.id]:
            self._end_session(lost[0].cause)
        else:
            session.renewed(request, self._renewal_sent, answer)
            self._patience.ttl = session.ttl
            if request.kind == Kind.TOUCH:
                self._patience.answered(_clock.now() - self._renewal_sent)
            elif request.kind == Kind.ATTACH:
                tokens = (contender.token for contender in answer.contenders)
                listed = set(zip(answer.names, tokens, strict=False))
                for key, hold in list(session.holds.items()):
                    if key not in listed:
                        hold.not_listed(key[0], list_is_complete=answer.total <= len(listed))
            _lose_unreported(session, answer.holds)

    def _connected(self, stream: Stream) -> None:
        if self._stream:
            self._check_overdue(self._stream)  # the answer may have just arrived
        if self.overdue:  # attaches over two streams could commit in either order
            self.disconnect("")
        if self._stream or self.stopped.is_set:
            stream.close()
            return
        self._stream = stream
        self._selector.register(stream.socket, selectors.EVENT_READ)
        self.connector.connected(stream)

    def disconnect(self, failure: str) -> None:
        """Give up the stream. After a failure, which the text explains, the next member is tried."""
        stream, self._stream = self._stream, None
        if not stream:
            return
        self.overdue = False
        self._selector.unregister(stream.socket)
        stream.close()
        if self.session:
            self.session.attached, self.session.renew_at = False, -math.inf
        self.calls.disconnected()
        for reader in self.readers:
            reader.disconnected()
        if failure:
            self.connector.disconnected(stream, failure)

    def _reject_all(self, error: Error) -> None:
        if not self._stream:  # else its slow member may still answer
            self._reject_calls(error)

    def _reject_calls(self, error: Error) -> None:
        self._fail_readers(error)
        self._reject(error)

    def _fail_readers(self, error: Error) -> None:
        for reader in list(self.readers):
            reader.fail(type(error)(f"{reader}: {error}", code=error.code))

    def _reject(self, error: Error) -> None:
        """Fail the waiters. The holds last until the safe time, in case a member accepts the client again."""
        if session := self.session:
            for contender in list(session.contenders):
                contender.fail(type(error)(f"{contender}: {error}", code=error.code))
            if not session.id:  # the next call tries again
                self._end_session("closed")

    def _end_session(self, cause: str) -> None:
        """Lose the session's holds for good. Its waiters queue again in a new session."""
        session, self.session = self.session, None
        if not session:
            return
        session.cause = session.cause or cause or "unknown"
        self.calls.drop_session_calls()
        self.overflows.clear()
        if self._renewal:
            self._renewal = None
            session.late_attaches += 1
        if not self.closing:  # nothing on this stream may renew the session
            self.disconnect(f"the session has ended: {session.cause}" if session.id else "")
        self._close_if_unused(session)
        for contender in list(session.contenders):
            contender.session_ended()

    def _close_after_grace(self, timeout: float) -> None:
        """End all calls now, and keep the session alive until no step can still be running."""
        contenders = list(self.session.contenders) if self.session else []
        if not self.closed:
            for contender in contenders:
                contender.interrupt_for_close()
        left = max((contender.grace_left() for contender in contenders), default=0)
        if not left:
            self._close(timeout)
            return
        self.closed = True
        self._reject_calls(Error("the client is closed"))
        next_look = _clock.now() + min(left, CLOCK_INTERVAL)  # a grace that is not settled yet can end early
        self.timers.set(functools.partial(self._close_after_grace, timeout), next_look)

    def _close(self, timeout: float) -> None:
        self._stop_at = min(self._stop_at, _clock.now() + timeout)
        self.closed = self.closing = True
        self._fail_readers(Error("the client is closed"))
        session = self.session
        self._end_session("closed")
        if session and session.id:
            session.close(self.calls)

    def _stop(self) -> None:
        self._close(0)
        self.timers.run(math.inf)
        self.disconnect("")
        self._selector.close()
        self._bell.close()
        self._ear.close()
        _running.discard(self)
        self.stopped.set()
        self._run_inbox()


def _lose_unreported(session: Session, ended: Sequence[Frame]) -> None:
    """End the holds that a keepalive has found missing."""
    holds = [hold for each in ended if (hold := session.active_hold(each.name, each.token))]
    if not holds:
        return
    for hold in holds:
        hold.lose("unknown")
    subject = str(holds[0]) if len(holds) == 1 else f"{holds[0]} and {len(holds) - 1} more"
    log_in_background(
        logging.ERROR, f"{subject}: a keepalive has found a loss that the member did not report"
    )


@atexit.register
def _close_all() -> None:
    """Close the sessions. One whose holds may be in use stays, and expires after the process has ended."""
    daemons = any(thread.daemon and thread.name != "lockkeeper" for thread in threading.enumerate())

    def in_use(session: Session | None) -> bool:
        holds = session.holds.copy() if session else {}
        workers = bool(holds) and (daemons or _children.any_alive())
        return any(hold.may_be_in_use_at_exit(workers) for hold in holds.values())

    # The order of the imports decides whether multiprocessing's exit handler runs before or after this one.
    _children.after_join(_close_all)
    engines = [engine for engine in _running.copy() if not engine.forked and not in_use(engine.session)]
    for engine in engines:
        engine.close(EXIT_TIMEOUT)
    for engine in engines:
        engine.stopped.wait(engine.grace + EXIT_TIMEOUT)


def _forget_all() -> None:
    forget_streams()
    while _running:
        _running.pop().forget()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_all)
