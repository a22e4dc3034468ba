"""The messages of stream.proto, as far as the client uses them.

The codec is written by hand, because a protobuf library would conflict with the application's version.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import IntEnum
from typing import Any, dataclass_transform


class Kind(IntEnum):
    HELLO = 1
    OPEN = 2
    ATTACH = 3
    CLOSE = 4
    TOUCH = 5
    ACQUIRE = 6
    ENQUEUE = 7
    AWAIT = 8
    RELEASE = 10
    QUEUE = 11
    UNSUBSCRIBE = 15
    CANCEL = 16
    ACQUIRE_ALL = 18
    RELEASE_ALL = 19
    OK = 32
    ERROR = 33
    WAITING = 48
    SESSION_LOST = 50
    HOLD_LOST = 51
    DETACHED = 52
    GOING = 53
    LEADERSHIP = 54
    CAMPAIGN = 64
    CANDIDATES = 65
    OBSERVE = 68
    ACQUIRE_PERMITS = 72
    ENQUEUE_PERMITS = 73
    RELEASE_PERMITS = 74
    SEMAPHORE = 75
    GET_VALUE = 90
    PUT_VALUE = 91


HELD, WAITS, RESTS = 1, 2, 3  # the State of a holder, a waiter, and an expired holder in its lock-delay
LEADS, NOBODY_DOES = 1, 2  # values of Known

# For each message, its fields in use: name, number and type, as in stream.proto.
SCHEMA: dict[str, dict[str, tuple[int, str]]] = {
    "Batch": {"frames": (1, "repeated Frame")},
    "Frame": {
        "kind": (1, "Kind"),
        "id": (2, "uint64"),
        "session": (3, "fixed64"),
        "name": (4, "string"),
        "token": (5, "int64"),
        "request_id": (6, "string"),
        "wait_ms": (7, "int64"),
        "ttl_ms": (8, "int64"),
        "owner": (9, "string"),
        "reason": (10, "string"),
        "labels": (11, "map<string, string>"),
        "ticket": (13, "string"),
        "target": (15, "uint64"),
        "limit": (16, "int64"),
        "sessions": (17, "repeated fixed64"),
        "client": (18, "string"),
        "state": (20, "State"),
        "revision": (21, "int64"),
        "since_ms": (24, "int64"),
        "contenders": (25, "repeated Contender"),
        "total": (26, "int64"),
        "cause": (27, "string"),
        "time_ms": (29, "int64"),
        "lost": (30, "repeated Lost"),
        "compat": (31, "string"),
        "mode": (32, "string"),
        "names": (33, "repeated string"),
        "lock_delay_ms": (35, "int64"),
        "deadlock": (36, "string"),
        "permits": (37, "int64"),
        "permit_limit": (38, "int64"),
        "code": (40, "string"),
        "message": (41, "string"),
        "field": (42, "string"),
        "fix": (43, "string"),
        "retry_ms": (45, "int64"),
        "attachment": (47, "string"),
        "paused_ms": (49, "int64"),
        "cluster": (51, "string"),
        "max_frame": (53, "int64"),
        "max_in_flight": (54, "int64"),
        "endpoints": (55, "repeated string"),
        "value": (60, "string"),
        "known": (63, "Known"),
        "data": (76, "bytes"),
        "data_version": (77, "int64"),
        "lock": (78, "string"),
        "holds": (81, "repeated HoldID"),
        "transient": (82, "bool"),
    },
    "Contender": {
        "token": (1, "int64"),
        "state": (3, "State"),
        "owner": (5, "string"),
        "reason": (6, "string"),
        "since_ms": (10, "int64"),
        "since_unknown": (14, "bool"),
        "value": (60, "string"),
    },
    "HoldID": {"session": (1, "fixed64"), "name": (2, "string"), "token": (3, "int64")},
    "Lost": {"session": (1, "fixed64"), "cause": (2, "string")},
}


@dataclass_transform(kw_only_default=True, eq_default=False)
class _Message:
    """Stores only the fields that are given. Type checkers compare them with the subclass's annotations."""

    def __init__(self, **fields: object) -> None:
        self.__dict__ = fields


class Frame(_Message):
    """A request, an answer or a push, or a message inside one. An absent field reads as zero."""

    kind: int = 0
    id: int = 0
    session: int = 0
    name: str = ""
    token: int = 0
    request_id: str = ""
    wait_ms: int = 0
    ttl_ms: int = 0
    owner: str = ""
    reason: str = ""
    labels: Mapping[str, str] | None = None
    ticket: str = ""
    target: int = 0
    limit: int = 0
    sessions: Sequence[int] = ()
    client: str = ""
    state: int = 0
    revision: int = 0
    since_ms: int = 0
    since_unknown: bool = False
    contenders: Sequence["Frame"] = ()
    total: int = 0
    cause: str = ""
    time_ms: int = 0
    lost: Sequence["Frame"] = ()
    compat: str = ""
    mode: str = ""
    names: Sequence[str] = ()
    lock_delay_ms: int = 0
    deadlock: str = ""
    permits: int = 0
    permit_limit: int = 0
    code: str = ""
    message: str = ""
    field: str = ""
    fix: str = ""
    retry_ms: int = 0
    attachment: str = ""
    paused_ms: int = 0
    cluster: str = ""
    max_frame: int = 0
    max_in_flight: int = 0
    endpoints: Sequence[str] = ()
    value: str = ""
    known: int = 0
    data: bytes = b""
    data_version: int = 0
    lock: str = ""
    holds: Sequence["Frame"] = ()
    transient: bool = False
    frames: Sequence["Frame"] = ()


_VARINT, _FIXED64, _BYTES, _FIXED32 = 0, 1, 2, 5  # protobuf's wire types
_WIRE_TYPES = dict.fromkeys(("Kind", "Known", "State", "bool", "int64", "uint64"), _VARINT) | {
    "fixed64": _FIXED64
}


def _tag(number: int, kind: str) -> int:
    return number << 3 | _WIRE_TYPES.get(kind, _BYTES)


def _varint(value: int) -> bytes:
    if 0 <= value < 0x80:
        return value.to_bytes()
    if 0 < value < 0x4000:
        return bytes((value & 0x7F | 0x80, value >> 7))
    value &= (1 << 64) - 1  # a negative number takes ten bytes
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


_ENCODERS = {
    message: {name: (_varint(_tag(number, kind)), kind) for name, (number, kind) in fields.items()}
    for message, fields in SCHEMA.items()
}
_DECODERS = {
    message: {
        _tag(number, kind): (name, kind.removeprefix("repeated "), kind.startswith("repeated "))
        for name, (number, kind) in fields.items()
        if name not in ("sessions", "labels")  # only clients send them
    }
    for message, fields in SCHEMA.items()
}


def encode(request: Frame) -> bytes:
    """Return a Batch with one request. Several of them, joined, are a Batch too."""
    return b"\x0a" + _encode(request, "Frame")


def _encode(frame: Frame, message: str) -> bytes:
    """Return a message, after its length."""
    encoders = _ENCODERS[message]
    out = bytearray()
    for name, value in vars(frame).items():
        if not value:
            continue
        tag, kind = encoders[name]
        if kind == "string":
            data = value.encode()
            out += tag + _varint(len(data)) + data
        elif kind == "fixed64":
            out += tag + value.to_bytes(8, "little")
        elif isinstance(value, int):
            out += tag + _varint(value)
        else:
            out += b"".join(tag + element for element in _elements(kind, value))
    return _varint(len(out)) + out


def _elements(kind: str, value: Any) -> Iterable[bytes]:  # noqa: ANN401
    """Return each occurrence of a field of one of the rarer types, after its length."""
    if kind == "repeated HoldID":
        return (_encode(hold, "HoldID") for hold in value)
    if kind == "repeated string":
        return (_with_length(text.encode()) for text in value)
    if kind == "repeated fixed64":
        return [_with_length(b"".join(item.to_bytes(8, "little") for item in value))]
    if kind == "bytes":
        return [_with_length(value)]
    return (_map_entry(*pair) for pair in value.items())


def _with_length(data: bytes) -> bytes:
    return _varint(len(data)) + data


def _map_entry(key: str, value: str) -> bytes:
    """Return an entry of a map: a message with the fields 1 and 2, after its length."""
    entry = b""
    for number, text in (1, key), (2, value):
        data = text.encode(errors="replace")  # a host name can have any bytes
        entry += _varint(_tag(number, "string")) + _with_length(data)
    return _with_length(entry)


def decode(batch: bytes) -> Sequence[Frame]:
    """Return the frames of a Batch, without unknown fields. Raises ValueError if it is malformed."""
    try:
        return _decode(batch, "Batch").frames
    except IndexError:
        raise ValueError("the message ends inside a number") from None


def _read_varint(data: bytes, at: int) -> tuple[int, int]:
    value = shift = 0
    for byte in data[at : at + 10]:
        if byte < 0x80:
            return value | byte << shift, at + shift // 7 + 1
        value |= (byte & 0x7F) << shift
        shift += 7
    raise ValueError("a number has more than ten bytes" if shift > 63 else "the message ends inside a number")


def _decode(data: bytes, message: str) -> Frame:
    decoders = _DECODERS[message]
    frame = Frame()
    fields = vars(frame)
    value: Any
    at, end = 0, len(data)
    while at < end:
        tag = data[at]
        at += 1
        if tag >= 0x80:  # tags of one or two bytes, and small numbers, save the call
            if data[at] < 0x80:
                tag += (data[at] - 1) << 7
                at += 1
            else:
                tag, at = _read_varint(data, at - 1)
        wire_type = tag & 7
        if wire_type == _VARINT:
            value = data[at]
            at += 1
            if value >= 0x80:
                value, at = _read_varint(data, at - 1)
        else:
            if wire_type == _BYTES:
                size, at = (data[at], at + 1) if data[at] < 0x80 else _read_varint(data, at)
            elif wire_type in (_FIXED64, _FIXED32):
                size = 8 if wire_type == _FIXED64 else 4
            else:
                raise ValueError(f"a field has the wire type {wire_type}")
            value = data[at : at + size]
            at += size
            if at > end:
                raise ValueError("the message ends inside a field")
        if tag not in decoders:
            continue
        name, kind, repeated = decoders[tag]
        if wire_type == _VARINT:
            if value >> 63 and kind == "int64":
                value -= 1 << 64
        elif kind == "string":
            value = value.decode(errors="replace")
        elif kind == "fixed64":
            value = int.from_bytes(value, "little")
        elif kind != "bytes":
            value = _decode(value, kind)
        if repeated:
            fields.setdefault(name, []).append(value)
        else:
            fields[name] = value
    return frame
