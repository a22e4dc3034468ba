"""A scheduled job: whether it is due, and the record of its run. All clients share these values."""

import contextlib
import functools
import json
import logging
import re
import socket
import sys
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from typing import Any

from . import _clock, _exit
from ._calls import Call
from ._contender import Contender
from ._core import Core
from ._errors import Error, Held, Unavailable, frame_error
from ._latch import Latch
from ._log import log_in_background
from ._origin import Origin
from ._results import NotAwaitable
from ._wire import Frame, Kind

ANY_VERSION = -1
CLOCK_SKEW_MS = 300_000  # by which a new leader's clock may be behind
END_TIMEOUT = 5.0  # seconds that a caller waits for the steps after the work
FORGET_MARGIN_MS = 300_000  # after the end of a gap, in which the leader certainly keeps a job to forget
FOREIGN = ("body_too_large", "not_permitted")  # errors of a read that show the value of another program
MAX_EXPECT_MS = (2**63 - 1) // 10**6  # the members take a longer time for the value of another program

Steps = Generator[Frame, Frame, None]  # yields requests, and gets their answers


@dataclass(frozen=True)
class JobOptions:
    """The arguments that only `once` has."""

    gap_ms: int
    retry_failed: bool
    expect_ms: int  # 0: none
    forget: bool


class Job(Contender):
    """The contender of `once`. The program's thread may use `due`, `running` and `ended`, too."""

    def __init__(
        self, core: Core, origin: Origin, request: Frame, max_hold: float, options: JobOptions
    ) -> None:
        super().__init__(core, origin, request, timeout=0, max_hold=max_hold)
        self.due = False  # this hold has started a gap
        self.ended = Latch()  # the result is recorded, or END_TIMEOUT has passed
        self._recorded = Latch()  # the result is recorded, or the client has given that up
        self._gap_sent = False
        self._options = options
        self._record: dict[str, Any] = {}
        self._called_at = _clock.now()
        self._over: int | None = None  # the end of a gap that the check without the lock has found over
        self._granted_at = 0.0
        self._began = False  # the program has called the work
        self._may_retry = options.retry_failed
        self._checking = False  # the acquire of this session is not sent yet
        self._last_steps: Steps | None = None
        self._last_call: Call | None = None

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Surround the work. Afterwards the engine records the result, and only then releases the lock."""
        self._began = True
        result, outer = "failed", id(sys.exception())
        try:
            yield
            result = "succeeded"
        except NotAwaitable:
            self._may_retry = False
            raise
        except SystemExit as end:
            if _exit.is_success(end, outer):
                result = "succeeded"
            raise
        finally:
            if self.is_lost():
                result = self._result_of_loss()
            self._engine.post(functools.partial(self._end, result))
            if self._engine.forked:
                self.ended.set()

    def _result_of_loss(self) -> str:
        return "hung" if self._loss and self._loss[0] == "max_hold" else "lost"

    def _on_max_hold(self) -> None:
        """Record the result now: the work may never end."""
        if not self._released:
            self._interrupt("max_hold")
            if self.due:  # the work can begin at any moment, so the gap must stay
                self._end(self._result_of_loss())
        self._leave()

    def _begin(self) -> None:
        self._checking = True
        self._follow(self._check())

    def _granted(self, grant: Frame) -> None:
        self._granted_at = _clock.now()
        self._follow(self._start(grant.since_ms))

    def session_ended(self) -> None:
        super().session_ended()
        if self._engine.closing and self.ended.is_set:
            self._stop_ending()

    def _leave(self) -> None:
        # After an error, such as a timeout, the record stays without an end, and so raises a notice.
        if self._record and not self._began and not self._error:
            gap_in_doubt = self._gap_sent and not self.due
            self._end("lost" if self._loss and gap_in_doubt else "not_started")
        if self._last_steps:
            # This hold must not cause a skip of the next run, unless it is kept for the grace.
            if self._session and not self._recorded.is_set and not self.grace_left():
                self._session.add_departure(self._names, self.finished)
            self._recorded.subscribe(super()._leave)
        elif self._checking and self._call:  # there is nothing to release
            self._engine.calls.drop(self._call)
            self._finish()
        else:
            super()._leave()

    def _follow(self, steps: Steps, answer: Frame | None = None) -> None:
        """Send the requests of the steps in turn. The end of the wait or of the session stops them."""
        self._call = None
        request = _advance(steps, answer)
        if request:
            self._submit(request, functools.partial(self._follow, steps))

    def _check(self) -> Steps:
        """Skip the job without its lock if possible: a skip must not count as a hold."""
        if self._options.expect_ms:
            yield from self._store_expectation()
        # A write without the lock could follow the deletion of a job to forget, and would stay for ever.
        gap = Frame() if self._options.forget else (yield self._get("not-before"))
        not_before, leader_clock = time_in(gap), self._engine.leader_clock
        if not_before is not None and leader_clock.had_reached(not_before, self._waited_ms()):
            self._over = not_before
        elif not_before is not None and _is_vacant((yield self._get("last-check"))):
            now = yield self._put("last-check", b"")  # only a write returns the leader's time
            if now.kind == Kind.OK:
                leader_clock.set(now.time_ms)
                if _blocks(gap, now.time_ms, self._waited_ms()):
                    self._finish()
                    self.fail(Held(f"{self} has run recently"))
                    return
                self._over = not_before
        self._checking = False
        super()._begin()

    def _waited_ms(self) -> int:
        return round((_clock.now() - self._called_at) * 1000)

    def _store_expectation(self) -> Steps:
        """Leave an equal expectation: the time of the write shows since when the job is expected."""
        answer = yield self._get("expect")
        stored, problem = _number_in(answer, "expect_ms"), ""
        if stored == self._options.expect_ms:
            return
        if _is_vacant(answer) or 0 < stored <= MAX_EXPECT_MS:
            answer = yield self._put("expect", _to_json({"expect_ms": self._options.expect_ms}))
        else:
            problem = "it has other data; delete it, or use another name"
        if problem := answer.message if answer.kind == Kind.ERROR else problem:
            log_in_background(logging.WARNING, f"{self.name}/expect is not stored: {problem}")

    def _start(self, now_ms: int) -> Steps:
        """Under the lock, start the next gap if the last one was over when the call began."""
        path, waited_ms = f"{self.name}/not-before", self._waited_ms()
        gap = yield self._get("not-before")
        text = gap.data.strip()
        if gap.kind == Kind.ERROR and gap.code != "no_value":
            self.fail(frame_error(f"read {path}", gap))
        elif text and time_in(gap) is None:
            self.fail(Error(f"{path} is {text[:40]!r}, not a time; delete it, or use another name"))
        # A late response to the grant makes the call seem older. That must not revive a gap that was over.
        # But the gap must be over at the grant: the leader's clock may have been corrected meanwhile.
        elif _blocks(gap, now_ms, 0 if time_in(gap) == self._over else waited_ms):
            self.decided.set()
        elif self._options.forget and waited_ms > FORGET_MARGIN_MS:
            self.fail(
                Unavailable(
                    f"{self}: the call has waited for {waited_ms // 1000} s, so the cluster may have "
                    "forgotten a run meanwhile; check whether the job has run"
                )
            )
        else:
            yield from self._start_run(now_ms, now_ms + self._options.gap_ms)

    def _start_run(self, now_ms: int, not_before: int) -> Steps:
        host = socket.gethostname()
        self._record = {"token": self.token, "host": host, "start_ms": now_ms, "not_before_ms": not_before}
        if self._options.forget:
            self._record["forget"] = True
        # The record comes first, so a run that is cut off with its gap stored counts as dead.
        recorded = yield from self._record_start()
        # The job also runs without a record. But the gap of a job to forget would then stay for ever.
        if self.is_lost() or (self._options.forget and not self._accept("last-run", recorded)):
            return
        self._gap_sent = True
        if self._accept("not-before", (yield self._in_order(self._put("not-before", b"%d" % not_before)))):
            self.due = True
            self.decided.set()

    def _accept(self, key: str, answer: Frame) -> bool:
        """Return whether a write has succeeded. If not, end the wait."""
        if answer.code == "not_holder":
            self.lose("unknown", code=answer.code)
        elif answer.kind == Kind.ERROR:
            self.fail(frame_error(f"write {self.name}/{key}", answer))
        return answer.kind != Kind.ERROR

    def _record_start(self) -> Generator[Frame, Frame, Frame]:
        """Replace the last record, and return the answer. The value of another program stays."""
        last = yield self._get("last-run")
        if last.kind == Kind.ERROR and last.code not in ("no_value", *FOREIGN):
            return last  # a write would erase the last success
        if not _is_vacant(last) and not (_number_in(last, "token") and _number_in(last, "start_ms")):
            return Frame(kind=Kind.OK)
        if success := _number_in(last, "last_success_ms"):
            self._record["last_success_ms"] = success
        return (yield self._in_order(self._put("last-run", _to_json(self._record))))

    def _end(self, result: str) -> None:
        """Begin the last steps. Unlike the others, they outlive the session."""
        if self._last_steps:
            return
        self._last_steps = self._record_end(result)
        # A hold can survive an outage of nearly a TTL. Released without a result, its run would seem dead.
        ttl = self._session.ttl if self._session and not self._loss else 0
        self._engine.timers.set(self.ended.set, _clock.now() + END_TIMEOUT)
        self._engine.timers.set(self._stop_ending, _clock.now() + max(ttl, END_TIMEOUT))
        if self._call and not self._leaving:  # only a write that has its answer can be undone
            self._call.on_answer = lambda _: self._follow_last_steps()
        else:
            self._follow_last_steps()

    def _follow_last_steps(self, answer: Frame | None = None) -> None:
        assert self._last_steps
        request = None if self._engine.closing else _advance(self._last_steps, answer)
        if request:
            self._last_call = self._engine.calls.submit(
                Call(request, self._follow_last_steps, sessionless=True)
            )
        else:
            self._stop_ending()

    def _stop_ending(self) -> None:
        self._engine.timers.cancel(self._stop_ending)
        self._engine.timers.cancel(self.ended.set)
        if self._last_call:
            self._engine.calls.drop(self._last_call)
        self._recorded.set()
        self.ended.set()

    def _record_end(self, result: str) -> Steps:
        end_ms = self._record["start_ms"] + round((_clock.now() - self._granted_at) * 1000)
        record = self._record | {"result": result, "end_ms": end_ms}
        if result == "succeeded":
            record["last_success_ms"] = end_ms
        if result == "not_started" or (result == "failed" and self._may_retry):
            # A deleted value would start at the same version again, and a late reset could end a later gap.
            answer = yield self._if_held(self._put("not-before", b"0"))
            if answer.kind == Kind.ERROR and self._gap_sent and result == "not_started":
                record["result"] = "lost"  # all machines skip the job now, which must raise a notice
        # The hold may be lost, so the version protects the record of a later run.
        last = yield self._get("last-run")
        if _number_in(last, "token") == self.token:
            write = self._put("last-run", _to_json(record), last.data_version)
            # Once the job is forgotten, the record of a later run can have the same version.
            late = self._options.forget and end_ms > self._record["not_before_ms"] + FORGET_MARGIN_MS
            yield self._if_held(write) if late else write

    def _get(self, key: str) -> Frame:
        return Frame(kind=Kind.GET_VALUE, name=f"{self.name}/{key}")

    def _put(self, key: str, data: bytes, version: int = ANY_VERSION) -> Frame:
        return Frame(kind=Kind.PUT_VALUE, name=f"{self.name}/{key}", data=data, data_version=version)

    def _if_held(self, request: Frame) -> Frame:
        return Frame(**vars(request), lock=self.name, token=self.token)

    def _in_order(self, request: Frame) -> Frame:
        """Like `_if_held`, but a delayed attempt of an earlier stream cannot overwrite the run's end."""
        return Frame(**vars(self._if_held(request)), session=0)  # the engine fills in its session


def _advance(steps: Steps, answer: Frame | None) -> Frame | None:
    """Return the next request, or None after the last."""
    try:
        return steps.send(answer) if answer else next(steps)
    except StopIteration:
        return None


def _is_vacant(value: Frame) -> bool:
    """Return whether a read has found no value, or only white space."""
    return value.code == "no_value" if value.kind == Kind.ERROR else not value.data.strip()


def time_in(gap: Frame) -> int | None:
    """Return the end of a gap, or None unless it is a decimal number of 64 bits."""
    match = re.fullmatch(rb"([+-]?)0*([0-9]{1,19})", gap.data.strip())
    time = int(match[1] + match[2]) if match else None
    return time if time is not None and -(2**63) <= time < 2**63 else None


def _blocks(gap: Frame, now_ms: int, waited_ms: int) -> bool:
    """Return whether a gap ends after the beginning of a call that has waited this long.

    A gap that was written far in the future, as seen from now, comes from a wrong clock.
    """
    not_before, written = time_in(gap) or 0, gap.time_ms
    return not_before > now_ms - waited_ms and written - now_ms <= max(not_before - written, CLOCK_SKEW_MS)


def _number_in(record: Frame, field: str) -> int:
    """Return a field of a JSON value, or 0. Any client may have written the value."""
    with contextlib.suppress(ValueError, LookupError, TypeError, RecursionError):
        value = json.loads(record.data)[field]
        return value if type(value) is int and 0 < value < 2**63 else 0
    return 0


def _to_json(record: dict[str, Any]) -> bytes:
    return json.dumps(record, separators=(",", ":")).encode()
