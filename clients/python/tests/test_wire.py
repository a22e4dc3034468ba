import random
import re

import pytest
from support import ROOT

from lockkeeper import _wire
from lockkeeper._wire import Frame, Kind

PROTO = re.sub(r"//.*", "", (ROOT / "httpapi/wire/stream.proto").read_text())


def body(declaration):
    return re.search(declaration + r" \{(.*?)\}", PROTO, re.DOTALL)[1]


@pytest.mark.parametrize("message", _wire.SCHEMA)
def test_fields_match_stream_proto(message):
    fields = re.findall(r"^\s*(.+) (\w+) = (\d+);", body(f"message {message}"), re.MULTILINE)
    declared = {name: (int(number), kind) for kind, name, number in fields}
    assert _wire.SCHEMA[message].items() <= declared.items()


def test_a_frame_declares_exactly_the_fields_of_the_schema():
    assert Frame.__annotations__.keys() == {name for fields in _wire.SCHEMA.values() for name in fields}


def test_enums_match_stream_proto():
    kinds = {name: int(number) for name, number in re.findall(r"(\w+) = (\d+);", body("enum Kind"))}
    assert {kind.name: kind.value for kind in Kind}.items() <= kinds.items()
    assert f"HELD = {_wire.HELD};" in body("enum State")


def test_the_example_in_the_docs():
    hello, open_ = Frame(kind=Kind.HELLO, id=1, client="demo/1.0"), Frame(kind=Kind.OPEN, id=2, ttl_ms=30000)
    assert _wire.encode(hello) == bytes.fromhex("0a0f 0801 1001 9201 0864 656d 6f2f 312e 30")
    assert _wire.encode(open_) == bytes.fromhex("0a08 0802 1002 40b0 ea01")
    [ok] = _wire.decode(bytes.fromhex("0a14 0820 1002 1904 d7e9 521b 6c0a 3f40 b0ea 01a8 0176"))
    assert vars(ok) == {
        "kind": Kind.OK,
        "id": 2,
        "session": 0x3F0A6C1B52E9D704,
        "ttl_ms": 30000,
        "revision": 118,
    }


def random_fields(rng):
    def number(bits):
        return rng.choice([1, 127, 128, 2**bits - 1, rng.getrandbits(rng.randint(1, bits)) or 1])

    makers = {
        "Kind": lambda: rng.choice(list(Kind)),
        "uint64": lambda: number(64),
        "fixed64": lambda: number(64),
        "int64": lambda: rng.choice([-1, -(2**63), number(63), -number(63)]),
        "string": lambda: "".join(rng.choices("a/\0\ufeffü語🔒", k=rng.choice([1, 5, 127, 128, 300]))),
        "bytes": lambda: rng.randbytes(rng.randint(1, 300)),
    }
    fields = rng.sample(list(_wire.SCHEMA["Frame"].items()), rng.randint(0, 12))
    return {name: makers[kind]() for name, (_, kind) in fields if kind in makers}


def test_random_frames_survive_with_unknown_fields_between_them():
    rng = random.Random(1)
    unknown = ["", "f87fffffffffffffffffff01", "f97f0102030405060708", "fa7f020a00", "fd7f01020304"]
    for _ in range(500):
        frames = [random_fields(rng) for _ in range(rng.randint(0, 4))]
        batch = b"".join(_wire.encode(Frame(**each)) + bytes.fromhex(rng.choice(unknown)) for each in frames)
        assert [vars(frame) for frame in _wire.decode(batch)] == frames


def test_a_cut_message_is_rejected():
    rng = random.Random(2)
    for _ in range(500):
        batch = _wire.encode(Frame(**random_fields(rng)))
        with pytest.raises(ValueError, match="the message ends inside"):
            _wire.decode(batch[: rng.randrange(1, len(batch))])


def test_damaged_messages_raise_only_value_error():
    rng, rejected = random.Random(3), 0
    for _ in range(2000):
        batch = bytearray(_wire.encode(Frame(**random_fields(rng))))
        batch[rng.randrange(min(len(batch), 30))] = rng.randrange(256)
        try:
            _wire.decode(bytes(batch))
        except ValueError:
            rejected += 1
    assert 0 < rejected < 2000
