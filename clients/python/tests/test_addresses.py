from lockkeeper import _addresses
from lockkeeper._endpoints import parse_endpoints


def test_addresses_keep_their_turns_when_the_name_server_shuffles_them(monkeypatch):
    answers = ["abc", "cab", "bca", "abc", "abd"]
    monkeypatch.setattr(_addresses, "_addresses_of", lambda name: list(answers.pop(0)))
    monkeypatch.setattr(_addresses, "LOOKUP_INTERVAL", 0)
    monkeypatch.setattr(_addresses, "LOOKUP_PATIENCE", 60)
    addresses = _addresses.Addresses(*parse_endpoints("locks.example.com:7070"))
    assert [next(addresses.in_turn()) for _ in range(4)] == list("abca")
    assert list(addresses.in_turn()) == list("dba")
