"""The messages of stream.proto, as far as the client uses them.

The codec is written by hand, because a protobuf library would conflict with the application's version.
"""

from collections.abc import Mapping, Sequence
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


HELD, WAITS = 1, 2  # the State of a holder, and of a waiter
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
        "deadlock": (36, "string"),
        "permits": (37, "int64"),
        "permit_limit": (38, "int64"),
        "code": (40, "string"),
        "message": (41, "string"),
        "fix": (43, "string"),
        "retry_ms": (45, "int64"),
        "attachment": (47, "string"),
        "paused_ms": (49, "int64"),
        "cluster": (51, "string"),
        "max_frame": (53, "int64"),
        "max_in_flight": (54, "int64"),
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
    contenders: Sequence["Frame"] = ()
    total: int = 0
    cause: str = ""
    time_ms: int = 0
    lost: Sequence["Frame"] = ()
    compat: str = ""
    mode: str = ""
    names: Sequence[str] = ()
    deadlock: str = ""
    permits: int = 0
    permit_limit: int = 0
    code: str = ""
    message: str = ""
    fix: str = ""
    retry_ms: int = 0
    attachment: str = ""
    paused_ms: int = 0
    cluster: str = ""
    max_frame: int = 0
    max_in_flight: int = 0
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
        if kind == "repeated HoldID":
            out += b"".join(tag + _encode(hold, "HoldID") for hold in value)
            continue
        if kind == "repeated string":
            out += b"".join(tag + _varint(len(data)) + data for data in map(str.encode, value))
            continue
        if isinstance(value, dict):
            out += b"".join(tag + _map_entry(*pair) for pair in value.items())
            continue
        out += tag
        if kind == "fixed64":
            out += value.to_bytes(8, "little")
        elif isinstance(value, int):
            out += _varint(value)
        else:
            if kind == "string":
                value = value.encode()
            elif kind == "repeated fixed64":
                value = b"".join(item.to_bytes(8, "little") for item in value)
            out += _varint(len(value))
            out += value
    return _varint(len(out)) + out


def _map_entry(key: str, value: str) -> bytes:
    """Return an entry of a map: a message with the fields 1 and 2, after its length."""
    entry = b""
    for number, text in (1, key), (2, value):
        data = text.encode(errors="replace")  # a host name can have any bytes
        entry += _varint(_tag(number, "string")) + _varint(len(data)) + data
    return _varint(len(entry)) + entry


def decode(batch: bytes) -> Sequence[Frame]:
    """Return the frames of a Batch, without unknown fields. Raises ValueError if it is malformed."""
    try:
        return _decode(batch, "Batch").frames
    except IndexError:
        raise ValueError("the message ends inside a number") from None


def _read_varint(data: bytes, at: int) -> tuple[int, int]:
    value = shift = 0
    while (byte := data[at]) >= 0x80:
        value |= (byte & 0x7F) << shift
        at += 1
        shift += 7
        if shift > 63:
            raise ValueError("a number has more than ten bytes")
    return value | byte << shift, at + 1


def _decode(data: bytes, message: str) -> Frame:
    decoders = _DECODERS[message]
    frame = Frame()
    fields = vars(frame)
    value: Any
    at, end = 0, len(data)
    while at < end:
        tag = data[at]
        at += 1
        if tag >= 0x80:  # most tags have one byte, and save the call
            tag, at = _read_varint(data, at - 1)
        wire_type = tag & 7
        if wire_type == _VARINT:
            value, at = _read_varint(data, at)
        else:
            if wire_type == _BYTES:
                size, at = _read_varint(data, at)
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
