"""The AWAITs for which the member has no room.

Their waiters keep their places, but do not learn of a grant. So the first one of a queue must get the next
free slot, or the lock would be idle until a retry. Each grant and each release sends that call, but a
queue that has a slot leaves the free one to a queue that has none. After a second without a grant, more are
sent: other calls may have made room, or a wait may have ended out of turn.
"""

import heapq
import itertools
from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import NamedTuple

from . import _clock
from ._calls import Call, Calls

RETRY_AFTER = 1.0

# The calls in the first retry after a grant. Each further retry has twice as many. Thousands at once would
# delay the next grant in a busy client, and so cause the next retry.
MIN_RETRY = 64


class Place(NamedTuple):
    """Sorts the waiters of a queue."""

    token: int  # grows along the queue
    number: int  # unique, so that the heap never compares calls


@dataclass(slots=True, eq=False)
class _Overflow:
    retry_at: float
    retried: int = 0  # calls of the last retry; 0 after a grant
    stream_full: bool = False  # the limit is the stream's own, which fails no new wait
    heap: list[tuple[Place, Call]] = field(default_factory=list)  # some calls may be dropped
    sent: tuple[Place, Call] | None = None  # has left the heap; see _needs_slot


class Overflows:
    """Keeps such calls for each lock and semaphore. Only the engine's thread may use it."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._queues: OrderedDict[Hashable, _Overflow] = OrderedDict()  # sorted by retry_at
        self._starved: OrderedDict[_Overflow, None] = OrderedDict()  # those that need a slot, oldest first
        self._numbers = itertools.count()

    def new_place(self, token: int) -> Place:
        return Place(token, next(self._numbers))

    def submit(self, queue: Hashable, place: Place, call: Call) -> None:
        """Send a new AWAIT, unless it would overtake others."""
        overflow = self._queues.get(queue)
        if overflow and overflow.stream_full and overflow.heap and overflow.heap[0][0] < place:
            heapq.heappush(overflow.heap, (place, call))
        else:
            self._calls.submit(call)

    def rejected(self, queue: Hashable, place: Place, call: Call, *, stream_full: bool) -> None:
        """Keep an AWAIT that has met a limit."""
        overflow = self._queues.setdefault(queue, _Overflow(_clock.now() + RETRY_AFTER))
        overflow.stream_full = stream_full
        heapq.heappush(overflow.heap, (place, call))
        if self._needs_slot(overflow):
            self._starved[overflow] = None

    def granted(self, queue: Hashable) -> None:
        """Pass on the slot of an AWAIT that has succeeded."""
        if overflow := self._queues.get(queue):
            overflow.retry_at, overflow.retried = _clock.now() + RETRY_AFTER, 0
            self._queues.move_to_end(queue)
            if self._needs_slot(overflow) and self._send_first(overflow):
                return
        while self._starved:
            if self._send_first(next(iter(self._starved))):
                return
        if overflow:
            self._send_first(overflow)

    def released(self, queue: Hashable) -> None:
        """Send the first AWAIT: its waiter may hold now, and then needs no slot."""
        overflow = self._queues.get(queue)
        if overflow and (len(self._queues) == 1 or self._needs_slot(overflow)):
            self._send_first(overflow)

    def retry(self, now: float) -> None:
        """Send the first calls of the queues that have had no recent grant."""
        while self._queues and next(iter(self._queues.values())).retry_at <= now:
            queue, overflow = self._queues.popitem(last=False)
            if not overflow.heap:
                continue
            self._queues[queue] = overflow
            overflow.retry_at = now + RETRY_AFTER
            overflow.retried = min(max(MIN_RETRY, 2 * overflow.retried), len(overflow.heap))
            for _ in range(overflow.retried):
                self._send_first(overflow)

    def clear(self) -> None:
        self._queues.clear()
        self._starved.clear()

    def _needs_slot(self, overflow: _Overflow) -> bool:
        """Return whether a queue has calls, and knows of no older AWAIT in flight.

        It follows only one AWAIT, so it may ask for a slot too many, but never for one too few.
        """
        sent, heap = overflow.sent, overflow.heap
        return bool(heap) and not (sent and sent[0] < heap[0][0] and self._calls.is_pending(sent[1]))

    def _send_first(self, overflow: _Overflow) -> bool:
        """Return whether there was a call to send."""
        self._starved.pop(overflow, None)
        while overflow.heap:
            if self._needs_slot(overflow):
                overflow.sent = overflow.heap[0]
            _, call = heapq.heappop(overflow.heap)
            if not call.dropped:
                self._calls.submit(call)
                return True
        return False
