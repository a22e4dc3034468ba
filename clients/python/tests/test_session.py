from types import SimpleNamespace

from lockkeeper._session import Session


def test_keepalives_confirm_each_active_hold_once_in_a_round():
    session = Session(ttl=15)
    session.id, session.attached = 1, True
    session.holds = {("a", token): SimpleNamespace(is_active=token % 5 > 0) for token in range(10_000)}

    def confirmed(now):
        return [hold.token for hold in session.renewal(now, paused=0, max_frame=1 << 20).holds]

    first, second = confirmed(0), confirmed(1)
    assert len(first) == 4096  # a member closes the stream after more
    assert sorted(first + second) == [token for token in range(10_000) if token % 5 > 0]
    assert confirmed(5) == []
    assert confirmed(10) == first
