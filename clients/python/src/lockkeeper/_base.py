"""The parts that the synchronous client and the one for asyncio share."""

import asyncio
import weakref
from collections.abc import Iterable
from types import EllipsisType
from typing import TYPE_CHECKING, Any, NoReturn, Self

from . import _arguments, _origin, _reentry
from ._arguments import Duration
from ._connector import Cluster
from ._contender import Contender
from ._core import Core
from ._credentials import Credentials, File, Path
from ._dropped import Finalizer
from ._endpoints import parse_endpoints
from ._errors import Error
from ._prefix import Prefix
from ._reads import Observer, Query
from ._stop import Stop
from ._wire import Frame, Kind
from ._work import InnerWork, Work

MAX_DEFAULT_GRACE = 5.0  # seconds
NO_DECORATOR = "a hold is no decorator; write @client.locked(name), or use a with block inside the function"


class BaseClient:
    """The parts of a client that never wait."""

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        prefix: str | EllipsisType = ...,
        ttl: Duration = 15,
        grace: Duration | None = None,
        owner: str | None = None,
        request_timeout: Duration = 30,
        ca_file: Path | None = None,
        cert_file: Path | None = None,
        key_file: Path | None = None,
        secret_file: Path | None = None,
    ) -> None:
        """Check the settings. The client connects on first use.

        Args:
            endpoints: The URLs of all members, as a list or with commas. The default is the variable
                LOCKKEEPER_ENDPOINTS, or else "http://127.0.0.1:7070".
            prefix: Goes before each name, with a slash: with "prod", `lock("orders/42")` takes the lock
                "prod/orders/42". Results and errors show full names. A malformed or empty prefix, and a name
                that begins with the prefix, raise ValueError. None raises TypeError, so leave the argument
                out for no prefix.
            ttl: How long a hold lasts without a keepalive. Holds survive only a shorter outage: 5 s for
                certain with the default. It does not limit how long a lock is held.
            grace: How long a step may take. A lock stays held for this time after its work was interrupted
                by an outage, a cancellation, an exception from a signal handler, `max_hold` or `close`.
                If this process dies, others wait for `ttl` plus `grace`. The default is 5 s, or a third of
                `ttl` if that is less. 0 turns it off.
            owner: The holder's name for people. The default is "host:pid".
            request_timeout: How long `timeout=0`, `once`, `release` and the calls that only read wait for an
                answer, and calls without a `timeout` for the client's first connection.
            ca_file: The authorities that sign the members' certificates (LOCKKEEPER_CA_FILE).
            cert_file: The certificate of the client's account (LOCKKEEPER_CERT_FILE).
            key_file: The key of that certificate (LOCKKEEPER_KEY_FILE).
            secret_file: A file with the account's secret or a JWT (LOCKKEEPER_SECRET_FILE).

        Raises:
            ValueError: A setting or a file is unusable.
        """
        members = parse_endpoints(endpoints)
        ca, cert, key = File("ca_file", ca_file), File("cert_file", cert_file), File("key_file", key_file)
        ttl = _arguments.seconds("ttl", ttl)
        self._core = Core(
            Cluster(members, Credentials(members, ca, cert, key, File("secret_file", secret_file))),
            ttl,
            min(MAX_DEFAULT_GRACE, ttl / 3) if grace is None else _arguments.seconds("grace", grace, least=0),
            _arguments.seconds("request_timeout", request_timeout),
            None if owner is None else _arguments.text("owner", owner),
            Prefix(prefix),
        )

    def _holders(self, name: str) -> Query:
        return Query(self._core, Frame(kind=Kind.QUEUE, name=name))

    def _leader(self, name: str) -> Query:
        return Query(self._core, Frame(kind=Kind.CANDIDATES, name=name, limit=1))


class BaseObservation:
    """Starts an observer, and closes it when the program has dropped the iterator."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        weakref.finalize(self, observer.close).atexit = False
        observer.start()


class BaseHold:
    """The parts of a hold that never wait. A hold with an `outer` one shares its contender."""

    _WITH = "with"  # the statement that enters the hold

    def __init__(
        self,
        contender: Contender,
        stop: Stop,
        task: asyncio.Task[Any] | None,
        *,
        reentrant: bool = False,
        outer: Self | None = None,
    ) -> None:
        self._contender = contender
        self._work: Work = InnerWork(outer._work, task) if outer else Work(contender, stop, task)
        self._entered = False
        self._reentrant, self._outer = reentrant, outer
        self._block: _reentry.Block | None = None
        self._finalizer = None if outer else Finalizer(self, contender)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {self._contender}, token {self.token}>"

    @property
    def name(self) -> str:
        """The full name of the lock, semaphore or election. Of several locks, the first in sorted order."""
        return self._contender.name

    @property
    def token(self) -> int:
        """The fencing token. It is greater than that of each earlier hold of the name."""
        return self._contender.token

    @property
    def tokens(self) -> dict[str, int]:
        """The fencing token of each full name, for a hold of `lock_all`. A lookup may omit the prefix."""
        return self._contender.core.prefix.tokens(self._contender.tokens)

    def check(self) -> None:
        """Raise `Lost` if the hold is lost or released. It reads the clock, and sends no request.

        Call it before each step, and finish the step within the client's `grace`.
        """
        self._contender.check()

    def acquire(self, *args: object, **kwargs: object) -> NoReturn:
        """Always fails, because the call that has returned the hold has acquired it.

        It first releases a hold that no block has entered. So it is no property, which `hasattr` would run.
        """
        if self._entered or self._outer:
            raise AttributeError(f"{self._contender} is acquired already, by a with block; remove acquire()")
        self._release_unused()
        raise AttributeError(
            f"{self._contender} is released again: client.lock(name) acquires the lock itself, so a hold has "
            f"no acquire(); write `{self._WITH} client.lock(name):`, and pass timeout=0 if it must not wait"
        )

    if not TYPE_CHECKING:  # type checkers must still reject the call

        def __call__(self, function: object) -> NoReturn:
            self._release_unused()
            raise TypeError(NO_DECORATOR)

    def _release_unused(self) -> None:
        """Release the hold after a wrong use, unless a block has entered it and will do that."""
        raise NotImplementedError

    @classmethod
    def _innermost(cls, core: Core) -> Self:
        holds: list[Self] = _reentry.running_holds(core)
        if holds:
            return holds[0]
        raise RuntimeError(
            "this thread or task is in no reentrant block of this client; call current_hold() in a function "
            "with @client.locked(name) below its route's or task's decorator, and pass the hold to other "
            "threads and tasks"
        )

    @classmethod
    def _find_outer(cls, request: Contender) -> Self | None:
        """Return the hold that a reentrant call of this thread or task reenters, if there is one."""
        hold: Self
        for hold in _reentry.running_holds(request.core):
            held = hold._contender
            if held.name == request.name and not hold._outer and not held.is_released:
                held.check()
                if held.shared and not request.shared:
                    raise RuntimeError(
                        f"{held} is shared by the outer block, and cannot become exclusive; "
                        "make the outer block exclusive, or leave it first"
                    )
                return hold
        return None

    def _enter(self) -> None:
        if self._entered:  # two threads with one hold would not exclude each other
            raise RuntimeError(f"a hold serves one block; acquire {self._contender} for each block")
        if self._outer and self._outer not in _reentry.running_holds(self._contender.core):
            self.check()
            raise RuntimeError(
                f"{self._contender} is reentered, so its hold belongs to the thread or task of the outer "
                "block; enter it there, or acquire the lock here"
            )
        self._entered = True
        self._work.enter_block(_origin.current_task())
        self._contender.entered_by = _origin.current_thread()
        try:
            self.check()
        except Error:
            self._work.abandon()
            raise
        if self._reentrant:
            self._block = _reentry.Block(self, self._contender.core)

    def _leave(self) -> None:
        if self._block:
            self._block.end()
