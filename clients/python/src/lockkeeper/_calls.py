"""The requests of a client, from their creation until their answer, across streams."""

import itertools
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass

from . import _wire
from ._wire import Frame, Kind

UNANSWERED = Frame(kind=Kind.ERROR, code="uncertain", message="the stream has ended before the answer")


@dataclass(slots=True, eq=False)
class Call:
    """A request, and the function that gets its answer."""

    request: Frame
    on_answer: Callable[[Frame], None]
    on_push: Callable[[Frame], None] | None = None  # also gets the OK to an OBSERVE, which does not end it
    repeat: bool = True  # False: a broken stream ends the call with UNANSWERED
    sessionless: bool = False  # it is about no session or an earlier one, and outlives the current one
    optional: bool = False  # the client's close does not wait for it
    id: int = 0  # above 0 while the call is unanswered on the current stream
    in_doubt: bool = False  # an earlier attempt may have been done
    dropped: bool = False


class Calls:
    """Keeps calls in order, and within the member's limits. Only the engine's thread may use it."""

    def __init__(self) -> None:
        self._ids = itertools.count(2)  # HELLO has 1
        self._backlog: OrderedDict[Call, None] = OrderedDict()
        self._delayed: dict[Call, float] = {}  # when each returns to the backlog
        self._sent: dict[int, Call] = {}
        self._busy: dict[int, float] = {}  # the send times of those that do not wait in a queue
        self._output: list[bytes] = []

    def __bool__(self) -> bool:
        return bool(self._backlog or self._delayed or self._sent)

    def all_optional(self) -> bool:
        return all(
            call.optional for call in itertools.chain(self._backlog, self._delayed, self._sent.values())
        )

    def is_pending(self, call: Call) -> bool:
        """Return whether a submitted call will still get an answer."""
        return not call.dropped and (call.id > 0 or call in self._backlog or call in self._delayed)

    def submit(self, call: Call) -> Call:
        """Send a call once the session is attached."""
        self._backlog[call] = None
        return call

    def delay(self, call: Call, until: float) -> None:
        self._delayed[call] = until

    def drop(self, call: Call) -> None:
        """Neither send a call again, nor pass on its answer."""
        call.dropped = True
        self._backlog.pop(call, None)
        self._delayed.pop(call, None)

    def cancel(self, call: Call) -> None:
        """Ask the member to answer a call now."""
        self._output.append(_wire.encode(Frame(kind=Kind.CANCEL, id=next(self._ids), target=call.id)))

    def unsubscribe(self, call: Call) -> None:
        """End an OBSERVE that has had its OK on the current stream."""
        request = Frame(kind=Kind.UNSUBSCRIBE, target=call.id)
        self.submit(Call(request, lambda _: None, repeat=False, sessionless=True))
        self.answered(call)

    def send(self, call: Call, now: float, max_bytes: int) -> None:
        """Send a call, ahead of the backlog."""
        call.request.id = number = next(self._ids)
        encoded = _wire.encode(call.request)
        if len(encoded) > max_bytes:  # the member would close every stream that carries it
            message = f"the request has {len(encoded)} bytes, and at most {max_bytes} are allowed"
            call.on_answer(Frame(kind=Kind.ERROR, code="body_too_large", message=message))
            return
        call.id = number
        self._sent[number], self._busy[number] = call, now
        self._output.append(encoded)

    def send_backlog(self, session: int, now: float, hello: Frame) -> None:
        """Send as many calls as leave room for a keepalive. A request with the session 0 gets `session`."""
        if self._delayed:
            for call in [call for call, until in self._delayed.items() if until <= now]:
                del self._delayed[call]
                self.submit(call)
        while self._backlog and len(self._busy) < max(hello.max_in_flight - 1, 1):
            call, _ = self._backlog.popitem(last=False)
            if vars(call.request).get("session") == 0:
                call.request.session = session
            self.send(call, now, hello.max_frame)

    def take_output(self) -> list[bytes]:
        output, self._output = self._output, []
        return output

    def oldest_send_time(self) -> float:
        """Return since when an answer is due, or infinity."""
        return next(iter(self._busy.values()), float("inf"))

    def pushed(self, push: Frame) -> None:
        self._busy.pop(push.id, None)
        if (call := self._sent.get(push.id)) and call.on_push:
            call.on_push(push)

    def find(self, answer: Frame) -> Call | None:
        return self._sent.get(answer.id)

    def answered(self, call: Call) -> None:
        del self._sent[call.id]
        self._busy.pop(call.id, None)
        call.id = 0

    def disconnected(self) -> None:
        """Put the unanswered calls back, in their order."""
        unanswered, self._sent, self._busy, self._output = self._sent, {}, {}, []
        for call in reversed(unanswered.values()):
            call.id, call.in_doubt = 0, True
            if call.dropped:
                continue
            if call.repeat:
                self._backlog[call] = None
                self._backlog.move_to_end(call, last=False)
            else:
                call.on_answer(UNANSWERED)

    def drop_session_calls(self) -> None:
        for call in [*self._backlog, *self._delayed, *self._sent.values()]:
            if not call.sessionless:
                self.drop(call)
