import contextlib
from concurrent.futures import ThreadPoolExecutor

import lockkeeper
from lockkeeper import _engine


def test_waits_at_a_limit_share_one_warning(start_member, monkeypatch, name):
    warnings = []
    monkeypatch.setattr(_engine, "log_in_background", lambda _, message: warnings.append(message))
    member = start_member("--max-stream-waiting", "1")

    def wait(_):
        with contextlib.suppress(lockkeeper.Held, lockkeeper.Unavailable):
            client.lock(name, timeout=3)

    with lockkeeper.Client(member.url, ttl=300) as client, client.lock(name), ThreadPoolExecutor(6) as pool:
        list(pool.map(wait, range(6)))
    assert len(warnings) == 1
    assert "the wait continues" in warnings[0]
