"""Fail-over: the search for a member that answers."""

import contextlib
import functools
import logging
import random
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from . import _clock, _gevent
from ._addresses import Addresses
from ._credentials import Credentials
from ._endpoints import Endpoint
from ._errors import Error, Unavailable
from ._log import log_in_background
from ._stream import Stream, dial

MIN_PAUSE, MAX_PAUSE = 0.05, 2.0  # seconds between two rounds of attempts
HEDGE_DELAY = 0.25  # an attempt that takes longer continues, but the next one begins
FEW_ATTEMPTS = 4  # below this number, even an address whose attempt continues gets another
STABLE_AFTER = 1.0  # a stream that fails sooner counts as a failed attempt
MAX_ATTEMPTS = 16  # in progress at once; a name lookup or a file can hang without limit
COMPARE_TIMEOUT = 1.0  # for the other endpoints to name their clusters
ADDRESS_MARGIN = 0.1  # for a name's other addresses, beyond twice the time of the member's own
REJECTED_ROUNDS = 4  # one is not enough: a member may not know a new account yet


@dataclass
class Cluster:
    """The members of a client, and its credentials for them."""

    endpoints: Sequence[Endpoint]
    credentials: Credentials
    id: str = ""  # from the first member that has answered


class _DifferentClusters(Error):
    """The endpoints belong to several clusters. No further attempt helps."""


@dataclass(eq=False)
class _Attempt:
    endpoint: Endpoint
    slow_until: float  # from then on, another attempt at the endpoint may join it in any case


class Connector:
    """Tries the endpoints in turn. Only the engine's thread may call it.

    An endpoint can stand for several members: a name can have several addresses, and a balancer can pick
    another member for each connection. So several attempts at one endpoint may be in progress.

    Each attempt has its own thread, because name lookups and files can block. `post` passes the result to
    the engine's thread.
    """

    def __init__(
        self,
        cluster: Cluster,
        post: Callable[[Callable[[], None]], None],
        on_stream: Callable[[Stream], None],
        on_rejection: Callable[[Error], None],
    ) -> None:
        self.next_at = 0.0  # when `attempt` is due
        self.has_connected = False
        self._cluster, self._post, self._on_stream, self._on_rejection = (
            cluster,
            post,
            on_stream,
            on_rejection,
        )
        self._random = random.Random()  # leaves the program's seeded sequence alone
        self._errors: dict[Endpoint, Error] = {}  # the last one of each endpoint
        self._warnings: list[str] = []  # for the next attempt to log
        self._addresses = {endpoint: Addresses(endpoint) for endpoint in cluster.endpoints}
        self._attempts: list[_Attempt] = []  # in progress; a stream or a rejection overtakes them
        self._turn = self._running = self._failures = self._rejected_rounds = 0
        self._connected_at = 0.0
        self._patience = MAX_PAUSE

    def attempt(self, patience: float) -> None:
        """Try the next endpoint. One that has enough attempts is skipped, for `patience` per endpoint."""
        self._patience = patience
        now = _clock.now()
        self.next_at = now + HEDGE_DELAY
        if self._running >= MAX_ATTEMPTS:
            return
        endpoint = self._next_endpoint(now)
        if not endpoint:
            return
        attempt = _Attempt(endpoint, now + patience * len(self._cluster.endpoints))
        warnings, self._warnings = self._warnings, []
        try:
            threading.Thread(
                target=self._dial, args=(attempt, warnings), name="lockkeeper", daemon=True
            ).start()
            self._running += 1
            self._attempts.append(attempt)
        except RuntimeError as error:  # too many threads, or the interpreter exits
            self._failed(endpoint, Unavailable(str(error)))

    def connected(self, stream: Stream) -> None:
        """Record that the engine uses a stream."""
        self.has_connected = True
        self._connected_at = _clock.now()
        self._errors.clear()
        self._attempts.clear()
        self._addresses[stream.endpoint].put_last(stream.address)
        self._rejected_rounds = 0
        self._turn = self._cluster.endpoints.index(stream.endpoint) + 1

    def disconnected(self, stream: Stream, reason: str) -> None:
        """Record that the engine has given up a stream, or wants to replace it."""
        if _clock.now() - self._connected_at >= STABLE_AFTER:
            self._failures = 0
        self._failed(stream.endpoint, Unavailable(reason))

    def unavailable(self, subject: str) -> Unavailable:
        """Return an error with the last failure of each endpoint."""
        failures = (f"{each} ({self._errors.get(each, 'no answer')})" for each in self._cluster.endpoints)
        return Unavailable(f"{subject}: no member answers at {', '.join(failures)}")

    def _next_endpoint(self, now: float) -> Endpoint | None:
        endpoints = self._cluster.endpoints
        for _ in endpoints:
            endpoint = endpoints[self._turn % len(endpoints)]
            self._turn += 1
            if self._may_try(endpoint, now):
                return endpoint
        return None

    def _may_try(self, endpoint: Endpoint, now: float) -> bool:
        own = [attempt for attempt in self._attempts if attempt.endpoint == endpoint]
        addresses = self._addresses[endpoint].count
        if not addresses:  # a second attempt would wait for the same lookup
            return not own
        return len(own) < addresses or len(self._attempts) < FEW_ATTEMPTS or own[-1].slow_until <= now

    def _dial(self, attempt: _Attempt, warnings: list[str]) -> None:
        endpoint = attempt.endpoint
        if endpoint == self._cluster.endpoints[0] and not self.has_connected:
            for other in self._cluster.endpoints[1:]:  # the name server may be down when they are needed
                self._addresses[other].look_up()
        result: Stream | Error
        try:
            result = self._open(endpoint)
        except Error as error:
            result = error
        if isinstance(result, Stream) and (problem := self._compare_clusters(result)):
            result.close()
            result = problem
        self._post(functools.partial(self._dialed, attempt, result))
        for warning in warnings:
            log_in_background(logging.WARNING, warning)
        _gevent.end_hub(after=result.closed if isinstance(result, Stream) else None)

    def _open(self, endpoint: Endpoint, address: str = "") -> Stream:
        addresses = [address] if address else self._addresses[endpoint].in_turn()
        return dial(endpoint, addresses, self._cluster.credentials.current())

    def _compare_clusters(self, stream: Stream) -> Error | None:
        """If the first member knows no other, ask the other endpoints and the addresses of its name.

        Members that were started without their list would each grant the same lock. An endpoint that does not
        answer in time is ignored, because its member may not have been added yet.

        A name can keep a stale address for ever, which must not delay each start. So the client asks the
        member's own address again, to learn how long an answer takes, and waits little longer for the others.
        """
        others = [each for each in self._cluster.endpoints if each != stream.endpoint]
        addresses = [each for each in self._addresses[stream.endpoint].known if each != stream.address]
        if self._cluster.id or len(stream.hello.endpoints) > 1 or not (others or addresses):
            return None
        if not stream.hello.cluster:
            return Unavailable("the member is starting, and does not know its cluster yet")
        clusters = {stream.hello.cluster: str(stream.endpoint)}

        def ask(endpoint: Endpoint, address: str) -> None:
            with contextlib.suppress(Error), contextlib.closing(self._open(endpoint, address)) as other:
                place = f"{endpoint} at {address}" if address else str(endpoint)
                clusters.setdefault(other.hello.cluster, place)
            _gevent.end_hub()

        def start(endpoint: Endpoint, address: str = "") -> threading.Thread:
            thread = threading.Thread(target=ask, args=(endpoint, address), name="lockkeeper", daemon=True)
            thread.start()
            return thread

        began = _clock.now()
        deadline = began + COMPARE_TIMEOUT
        with contextlib.suppress(RuntimeError):  # too many threads, or the interpreter exits
            at_endpoints = [start(each) for each in others]
            if addresses:
                at_addresses = [start(stream.endpoint, each) for each in addresses]
                _join([start(stream.endpoint, stream.address)], deadline)
                _join(at_addresses, min(began + 2 * (_clock.now() - began) + ADDRESS_MARGIN, deadline))
            _join(at_endpoints, deadline)
        found = [f"{place} is in cluster {name}" for name, place in clusters.copy().items() if name]
        if len(found) < 2:
            return None
        return _DifferentClusters(
            f"{', and '.join(found)}; each would grant the same lock, so list the members of one cluster"
        )

    def _dialed(self, attempt: _Attempt, result: Stream | Error) -> None:
        self._running -= 1
        endpoint, overtaken = attempt.endpoint, attempt not in self._attempts
        if not overtaken:
            self._attempts.remove(attempt)
        if isinstance(result, Error):
            if not overtaken:
                self._failed(endpoint, result)
                if isinstance(result, _DifferentClusters):
                    self._attempts.clear()
                    self._on_rejection(Error(str(result)))
            return
        found = result.hello.cluster  # empty if the member of a new cluster does not know it yet
        self._cluster.id = first = self._cluster.id or found
        if found in ("", first):
            self._on_stream(result)
            return
        result.close()
        problem = f"it belongs to cluster {found}, not {first}; list the members of one cluster, and restart"
        self._failed(endpoint, Unavailable(f"{problem} this program if the cluster was created anew"))

    def _failed(self, endpoint: Endpoint, error: Error) -> None:
        if str(self._errors.get(endpoint)) != str(error):
            self._warnings.append(f"Lockkeeper at {endpoint}: {error}")
        self._errors[endpoint] = error
        self._failures += 1
        self.next_at = _clock.now()
        rounds, rest = divmod(self._failures, len(self._cluster.endpoints))
        if rest:
            return
        pause = min(MIN_PAUSE * 2 ** min(rounds - 1, 10), MAX_PAUSE, self._patience)
        self.next_at += self._random.uniform(pause / 2, pause)
        self._count_rejections()

    def _count_rejections(self) -> None:
        for endpoint, error in self._errors.items():
            if error.code in ("unauthenticated", "not_permitted"):
                self._rejected_rounds += 1
                # Otherwise a slower endpoint may still accept the credentials.
                all_failed = all(attempt.endpoint in self._errors for attempt in self._attempts)
                if self._rejected_rounds >= REJECTED_ROUNDS and all_failed:
                    self._attempts.clear()  # their rejections must not fail a call with new credentials
                    self._on_rejection(type(error)(f"{endpoint}: {error}", code=error.code))
                return
        self._rejected_rounds = 0


def _join(threads: list[threading.Thread], deadline: float) -> None:
    for thread in threads:
        thread.join(max(deadline - _clock.now(), 0))
