"""The parts that the synchronous client and the one for asyncio share."""

import os
import socket
from collections.abc import Iterable
from typing import Literal

from . import _arguments
from ._arguments import Duration
from ._connector import Cluster
from ._contender import Contender
from ._credentials import Credentials, File, Path
from ._endpoints import parse_endpoints
from ._engine import Engine
from ._errors import Error
from ._job import Job
from ._latch import Latch
from ._wire import Frame, Kind

Compat = Literal["all"] | None
ElectionCompat = Literal["all", "latch"] | None


class Core:
    """A client's settings and its engine. It turns the arguments of calls into contenders."""

    def __init__(self, cluster: Cluster, ttl: float, request_timeout: float, owner: str | None) -> None:
        self.cluster, self.ttl, self.request_timeout = cluster, ttl, request_timeout
        self.engines: dict[int, Engine] = {}  # by process id
        self._owner, self._host = owner, socket.gethostname()
        self._closed = False

    def engine(self) -> Engine:
        """Return the engine of this process. It starts on first use: after a fork or gevent's patches."""
        pid = os.getpid()
        engine = self.engines.get(pid)
        if engine is None and not self._closed:
            new = Engine(self)
            if (engine := self.engines.setdefault(pid, new)) is not new or self._closed:
                new.close(0)  # another thread was faster
        if engine is None or self._closed:
            raise Error("the client is closed")
        return engine

    def close(self, timeout: Duration) -> Latch:
        """Begin to close the client. The latch is set when the engine has stopped."""
        timeout = _arguments.seconds("timeout", timeout, least=0)
        self._closed = True
        if engine := self.engines.get(os.getpid()):
            engine.close(timeout)
            return engine.stopped
        stopped = Latch()
        stopped.set()
        return stopped

    def request(self, name: str, owner: str | None, reason: str, compat: str | None) -> dict[str, object]:
        """Return the fields that all kinds of acquires have."""
        if owner is None:
            owner = f"{self._host}:{os.getpid()}" if self._owner is None else self._owner
        return {
            "name": _arguments.text("name", name),
            "owner": _arguments.text("owner", owner),
            "reason": _arguments.text("reason", reason),
            "compat": compat is not None and _arguments.text("compat", compat),
        }

    def lock(self, fields: dict[str, object], shared: bool, timeout: Duration | None) -> Contender:
        _arguments.flag("shared", shared)
        timeout = _timeout(timeout)
        kind = Kind.ACQUIRE if timeout == 0 else Kind.ENQUEUE
        # The threads of a process share their owner, so the member would see a deadlock where none is.
        request = Frame(
            kind=kind, mode=shared and "read", deadlock="report", transient=timeout != 0, **fields
        )
        return Contender(self, request, timeout)

    def semaphore(
        self, fields: dict[str, object], limit: int | None, permits: int, timeout: Duration | None
    ) -> Contender:
        if limit is not None:
            _arguments.count("limit", limit)
        _arguments.count("permits", permits, limit or _arguments.MAX_PERMITS)
        timeout = _timeout(timeout)
        kind = Kind.ACQUIRE_PERMITS if timeout == 0 else Kind.ENQUEUE_PERMITS
        request = Frame(kind=kind, permits=permits, permit_limit=limit, transient=timeout != 0, **fields)
        return Contender(self, request, timeout)

    def campaign(self, fields: dict[str, object], value: str) -> Contender:
        value = _arguments.text("value", value)
        request = Frame(kind=Kind.CAMPAIGN, value=value, wait_ms=-1, deadlock="report", **fields)
        return Contender(self, request, timeout=None)

    def job(self, fields: dict[str, object], gap: Duration, retry_failed: bool) -> Job:
        _arguments.flag("retry_failed", retry_failed)
        gap = _arguments.seconds("gap", gap)
        return Job(self, Frame(kind=Kind.ACQUIRE, deadlock="report", **fields), gap, retry_failed)


def _timeout(timeout: Duration | None) -> float | None:
    return None if timeout is None else _arguments.seconds("timeout", timeout, least=0)


class BaseClient:
    """The constructor of both clients."""

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        ttl: Duration = 15,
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
            ttl: How long others wait for the locks of this process if it dies, and how long its holds
                survive without a member. It does not limit how long a lock is held.
            owner: The holder's name for people. The default is "host:pid".
            request_timeout: How long a call waits for a member's answer, or for the first connection.
            ca_file: The authorities that sign the members' certificates (LOCKKEEPER_CA_FILE).
            cert_file: The certificate of the client's account (LOCKKEEPER_CERT_FILE).
            key_file: The key of that certificate (LOCKKEEPER_KEY_FILE).
            secret_file: A file with the account's secret or a JWT (LOCKKEEPER_SECRET_FILE).

        Raises:
            ValueError: A setting or a file is unusable.
        """
        members = parse_endpoints(endpoints)
        ca, cert, key = File("ca_file", ca_file), File("cert_file", cert_file), File("key_file", key_file)
        self._core = Core(
            Cluster(members, Credentials(members, ca, cert, key, File("secret_file", secret_file))),
            _arguments.seconds("ttl", ttl),
            _arguments.seconds("request_timeout", request_timeout),
            None if owner is None else _arguments.text("owner", owner),
        )


class BaseHold:
    """The parts of a hold that never wait."""

    def __init__(self, contender: Contender) -> None:
        self._contender = contender
        self._entered = False

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {self._contender}, token {self.token}>"

    @property
    def name(self) -> str:
        """The name of the lock, semaphore or election."""
        return self._contender.name

    @property
    def token(self) -> int:
        """The fencing token. It is greater than that of each earlier hold of the name."""
        return self._contender.token

    def check(self) -> None:
        """Raise `Lost` if the hold is lost or released. It reads the clock, and sends no request."""
        self._contender.check()

    def _enter(self) -> None:
        if self._entered:  # two threads with one hold would not exclude each other
            raise RuntimeError(f"a hold serves one block; acquire {self._contender} for each block")
        self._entered = True
        try:
            self.check()
        except Error:
            self._contender.release()
            raise
