"""One WebSocket to a member.

The client owns the socket, and uses only the protocol layer of websockets. So one thread does all I/O of an
open stream, no redirect or proxy gets the secret, and a forked child has a single descriptor to close.
"""

import contextlib
import json
import logging
import socket
import ssl
from collections.abc import Iterable, Iterator

from websockets import frames, http11
from websockets.client import ClientProtocol
from websockets.exceptions import WebSocketException
from websockets.protocol import State
from websockets.typing import Subprotocol
from websockets.uri import parse_uri

from . import __version__, _wire
from ._credentials import Identity
from ._endpoints import Endpoint
from ._errors import Error, Unauthenticated, Unavailable, frame_error, member_error
from ._latch import Latch
from ._wire import Frame, Kind

SUBPROTOCOL = Subprotocol("lockkeeper.v1")
DIAL_TIMEOUT = 5.0  # seconds for each step of a connection attempt
MAX_MESSAGE_BYTES = 16 << 20  # from a member

_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_NO_MEMBER = (
    "if a proxy is in between, let it pass WebSockets; "
    "otherwise check that this is Lockkeeper's HTTP port, which is 7070 by default"
)

# At the level DEBUG, websockets would log the secret.
_SILENT = logging.Logger("lockkeeper.websocket", logging.CRITICAL + 1)

_open: set["Stream"] = set()  # also those whose handshake is in progress


def forget_streams() -> None:
    """Close a forked child's copies of the sockets. A shutdown would cut off the parent."""
    while _open:
        _open.pop().socket.close()


class Stream:
    """An open WebSocket. After `dial`, no method blocks. A failure raises OSError."""

    def __init__(self, endpoint: Endpoint, address: str, sock: socket.socket) -> None:
        self.endpoint = endpoint
        self.address = address  # one of those of the endpoint's host
        self.socket = sock
        self.hello = Frame()  # the member's answer
        self.unsent = bytearray()
        self.closed = Latch()
        host = "localhost" if endpoint.scheme == "unix" else endpoint.address
        uri = parse_uri(f"{'wss' if endpoint.scheme == 'https' else 'ws'}://{host}/v1/stream")
        self._protocol = ClientProtocol(
            uri, subprotocols=[SUBPROTOCOL], max_size=MAX_MESSAGE_BYTES, logger=_SILENT
        )
        self._fragments = b""
        _open.add(self)

    def send(self, requests: Iterable[bytes]) -> None:
        """Send encoded requests, in as few messages as the member's limit allows, and any unsent rest."""
        message = bytearray()
        for request in requests:
            if message and len(message) + len(request) > self.hello.max_frame:
                self._protocol.send_binary(message)
                message = bytearray()
            message += request
        if message:
            self._protocol.send_binary(message)
        self.unsent += b"".join(self._protocol.data_to_send())
        with contextlib.suppress(*_WOULD_BLOCK):
            while self.unsent and (sent := self.socket.send(self.unsent)):
                del self.unsent[:sent]

    def ping(self) -> None:
        """Add a ping to the next `send`."""
        self._protocol.send_ping(b"")

    def receive(self) -> Iterator[Frame]:
        """Read from the socket once, and yield the frames of the complete messages."""
        for event in self._read():
            if not isinstance(event, frames.Frame) or event.opcode not in frames.DATA_OPCODES:
                continue
            self._fragments += event.data
            if event.fin:
                message, self._fragments = self._fragments, b""
                try:
                    batch = _wire.decode(message)
                except ValueError as error:
                    raise ConnectionError(f"invalid message from the member: {error}") from None
                yield from batch
        if self._protocol.state is not State.OPEN:
            raise ConnectionError(f"the connection has ended: {self._protocol.close_rcvd or 'no reason'}")

    def close(self) -> None:
        """End the connection, even if a forked child still has a copy of the socket."""
        _open.discard(self)
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()
        self.closed.set()

    def _read(self) -> Iterable[object]:
        try:
            data = self.socket.recv(1 << 16)  # more than a TLS record, so that none stays in a buffer
        except _WOULD_BLOCK:
            return ()
        if data:
            self._protocol.receive_data(data)
        else:
            self._protocol.receive_eof()
        return self._protocol.events_received()

    def _upgrade(self, secret: str) -> None:
        request = self._protocol.connect()
        if secret and self.endpoint.may_get_secret:
            request.headers["Authorization"] = f"Bearer {secret}"
        self._protocol.send_request(request)
        self.send(())
        if self.endpoint.scheme == "http" and self.socket.recv(12, socket.MSG_PEEK) == b"HTTP/1.0 400":
            raise Unavailable("the member speaks HTTPS; write https://")  # only its TLS layer uses HTTP/1.0
        while self._protocol.state is State.CONNECTING and self._protocol.handshake_exc is None:
            for event in self._read():
                if isinstance(event, http11.Response) and event.status_code != 101:
                    raise _refusal(event)
        if self._protocol.subprotocol != SUBPROTOCOL:
            raise Unavailable(f"it opened no stream; {_NO_MEMBER}")

    def _greet(self) -> None:
        self.send([_wire.encode(Frame(kind=Kind.HELLO, id=1, client=f"lockkeeper-python/{__version__}"))])
        while not self.hello.kind:
            for frame in self.receive():
                if frame.kind == Kind.GOING:
                    raise Unavailable("the member is stopping")
                if frame.kind == Kind.ERROR:
                    raise frame_error("the member rejects the stream", frame)
                if frame.kind == Kind.OK:
                    self.hello = frame


def dial(endpoint: Endpoint, addresses: Iterable[str], identity: Identity) -> Stream:
    """Connect to a member, and exchange HELLO. Blocks, and raises an Error that explains a failure."""
    try:
        with contextlib.ExitStack() as on_failure:
            if endpoint.scheme == "unix":
                address, sock = endpoint.host, on_failure.enter_context(socket.socket(socket.AF_UNIX))
                sock.settimeout(DIAL_TIMEOUT)
                sock.connect(endpoint.address)
            else:
                port = endpoint.port or (443 if endpoint.scheme == "https" else 80)
                address, sock = _connect(addresses, port)
                on_failure.enter_context(sock)
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
            if endpoint.scheme == "https":
                assert identity.tls
                name = endpoint.host.removesuffix(".")  # TLS allows no final dot
                sock = on_failure.enter_context(identity.tls.wrap_socket(sock, server_hostname=name))
            stream = Stream(endpoint, address, sock)
            on_failure.callback(stream.close)
            stream._upgrade(identity.secret)
            stream._greet()
            sock.setblocking(False)
            on_failure.pop_all()
            return stream
    except (OSError, ValueError, WebSocketException) as error:
        raise _explain(endpoint, error) from None


def _connect(addresses: Iterable[str], port: int) -> tuple[str, socket.socket]:
    """Connect to the first address that does not refuse."""
    failure = OSError()
    for address in addresses:
        try:
            return address, socket.create_connection((address, port), DIAL_TIMEOUT)
        except TimeoutError:  # other attempts have taken the next addresses meanwhile
            raise
        except OSError as error:
            failure = error
    raise failure


def _refusal(response: http11.Response) -> Error:
    with contextlib.suppress(ValueError, LookupError, TypeError):
        problem = json.loads(response.body or b"")
        return member_error(problem["code"], problem["detail"], problem.get("fix", ""))
    if response.status_code == 401:
        return Unauthenticated("the server asks for a login", code="unauthenticated")
    hint = f"; {_NO_MEMBER}" if response.status_code < 500 or response.status_code == 501 else ""
    return Unavailable(f"it answered {response.status_code} {response.reason_phrase}{hint}")


def _explain(endpoint: Endpoint, error: Exception) -> Error:
    if isinstance(error, ssl.SSLCertVerificationError):
        return Unavailable(
            f"the member's certificate is not trusted: {error.verify_message.rstrip('.')}; "
            "check the host name, and ca_file or LOCKKEEPER_CA_FILE"
        )
    if isinstance(error, ssl.SSLError):
        reason = str(getattr(error, "reason", ""))
        if "ALERT" in reason and ("CERTIFICATE" in reason or "UNKNOWN_CA" in reason):
            return Unauthenticated(f"the client's certificate is rejected: {reason}", code="unauthenticated")
        if reason in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"):
            return Unavailable("the member does not speak HTTPS; write http://")
    text = getattr(error, "strerror", None) or str(error)
    if endpoint.port is None and endpoint.scheme != "unix":
        text += "; the URL has no port, and members use 7070 by default"
    return Unavailable(text)
