"""holders, leader and observe, as far as the conformance suite cannot see them."""

import asyncio
import tempfile
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from support import PATIENCE, Member, eventually

import lockkeeper
from lockkeeper import Error, Leadership, Unavailable


def test_a_holder_has_its_reason_and_time(client, rival, name):
    with rival.lock(name, reason="backup") as hold:
        [holder] = client.holders(name)
    assert (holder.token, holder.owner, holder.reason) == (hold.token, "rival", "backup")
    assert abs(holder.since - datetime.now(UTC)) < timedelta(seconds=PATIENCE)


def test_reads_share_a_connection(relay, name):
    with lockkeeper.Client(relay.url, ttl=300) as client:
        assert (client.holders(name), client.leader(name), client.holders(name)) == ([], None, [])
    assert relay.connections == 1


def test_reads_without_a_member(dead_endpoint, name):
    with lockkeeper.Client(dead_endpoint, request_timeout=0.1) as client:
        with pytest.raises(Unavailable, match=f'lock "{name}": no member answers'):
            client.holders(name)
        assert next(client.observe(name)) == Leadership("unknown")


def test_a_slow_reader_skips_to_the_latest_state(client, rival, name):
    def last_term(hold):
        eventually(lambda: (latest := changes._observer._latest[0].leader) and latest.token == hold.token)
        return next(changes).leader.value

    with client.observe(name) as changes:
        assert Leadership("none") in changes
        rival.lead(name, lambda hold: None, value="first")
        assert rival.lead(name, last_term, value="last") == "last"
    assert list(changes) == []


def test_a_dropped_iterator_unsubscribes(client, name):
    async def first_state(locks):
        async for leadership in locks.observe(name):
            return leadership.state
        return None

    locks = lockkeeper.AsyncClient()
    assert (next(client.observe(name)).state, asyncio.run(first_state(locks))) == ("none", "none")
    for each in client, locks:
        eventually(lambda each=each: not each._core.engine().calls)
    asyncio.run(locks.close())


def test_closing_the_client_ends_an_iteration(client, name):
    changes = client.observe(name)
    next(changes)
    with ThreadPoolExecutor() as pool:
        rest = pool.submit(list, changes)
        client.close()
        assert "the client is closed" in str(rest.exception(PATIENCE))


def test_a_rejected_name(client):
    for call in client.holders, client.leader, lambda name: next(client.observe(name)):
        with pytest.raises(Error) as caught:
            call("/a")
        assert caught.value.code == "bad_request"


def test_a_restarted_member_marks_a_grant_whose_time_it_does_not_know(program):
    with tempfile.TemporaryDirectory() as directory:  # short enough for a unix socket
        with Member(program, directory) as member:
            for name in ("waited", "waited", "first"):
                member.rest("POST", f"locks/{name}/enqueue?ttl=30m")
            member.force_release("waited")
            member.process.terminate()  # after SIGKILL, it may apply the grant again
            member.process.wait()
        with Member(program, directory) as member, lockkeeper.Client(member.url) as client:
            assert [client.holders(name)[0].since_unknown for name in ("waited", "first")] == [True, False]
