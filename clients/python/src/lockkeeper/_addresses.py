"""The addresses behind an endpoint's host name. Each may be another member."""

import ipaddress
import math
import socket
import threading
from collections.abc import Iterator

from . import _clock, _gevent
from ._endpoints import Endpoint

LOOKUP_PATIENCE = 0.1  # seconds; after this time of a lookup, attempts use the last addresses
LOOKUP_INTERVAL = 1.0  # the result of a lookup is current for this long


class Addresses:
    """Hands out a host's addresses in turn. Any thread may call it, and only `in_turn` blocks.

    A lookup can hang and cannot be cancelled. So it has its own thread, and at most one is in progress.
    """

    def __init__(self, endpoint: Endpoint) -> None:
        self._host = endpoint.host
        self._is_name = endpoint.scheme != "unix" and not _is_ip_address(endpoint.host)
        self._mutex = threading.Lock()
        self._known = [] if self._is_name else [endpoint.host]  # in the order of their turns
        self._failure = ""  # of the last lookup
        self._idle = threading.Event()  # no lookup is in progress
        self._idle.set()
        self._began = self._found_at = -math.inf

    @property
    def count(self) -> int:
        """The number of known addresses. It is 0 until a lookup has succeeded."""
        return len(self._known)

    @property
    def known(self) -> list[str]:
        """The addresses from the last successful lookup."""
        return self._known.copy()

    def look_up(self) -> None:
        """Begin a lookup, unless one is in progress or has just succeeded."""
        with self._mutex:
            now = _clock.now()
            if not self._is_name or not self._idle.is_set() or now < self._found_at + LOOKUP_INTERVAL:
                return
            self._began = now
            self._idle.clear()
        try:
            threading.Thread(target=self._resolve, name="lockkeeper", daemon=True).start()
        except RuntimeError as error:  # too many threads, or the interpreter exits
            self._failure = str(error)
            self._idle.set()

    def in_turn(self) -> Iterator[str]:
        """Yield each address once, beginning with the next one. Raises OSError if the name has none."""
        self.look_up()
        self._idle.wait(max(self._began + LOOKUP_PATIENCE - _clock.now(), 0) if self._known else None)
        with self._mutex:
            addresses = self._known.copy()
        if not addresses:
            raise OSError(self._failure)
        for address in addresses:
            self.put_last(address)
            yield address

    def put_last(self, address: str) -> None:
        """Give all other addresses their turn before this one."""
        with self._mutex:
            self._known = sorted(self._known, key=lambda each: each == address)

    def _resolve(self) -> None:
        try:
            found = _addresses_of(self._host)
            with self._mutex:
                # A name server may shuffle its answers. The known addresses keep their turns.
                new = [each for each in found if each not in self._known]
                self._known = new + [each for each in self._known if each in found]
                self._found_at = _clock.now()
        except OSError as error:
            self._failure = error.strerror or str(error)
        finally:
            self._idle.set()
            _gevent.end_hub()


def _addresses_of(name: str) -> list[str]:
    found = (each[4] for each in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM))
    scoped = (f"{each[0]}%{each[3]}" if len(each) == 4 and each[3] else str(each[0]) for each in found)
    return list(dict.fromkeys(scoped))


def _is_ip_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
