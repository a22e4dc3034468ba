"""An enum's member counts as its value, although it formats as "Class.MEMBER"."""

import asyncio
import enum
import uuid

import pytest

import lockkeeper


def as_enum(value):
    return enum.Enum(f"Enum{uuid.uuid4().hex}", {"MEMBER": value}, type=type(value)).MEMBER


def test_a_job_shares_its_gap_and_its_record_with_the_plain_name(client, rival, member, name):
    assert client.once(as_enum(name), lambda hold: None, gap=3600, expect=7200)
    assert not rival.once(name, lambda hold: None, gap=3600)
    assert member.rest("GET", f"data/{name}/last-run")["result"] == "succeeded"
    assert member.rest("GET", f"data/{name}/expect") == {"expect_ms": 7_200_000}


def test_an_async_job_keeps_the_gap_of_the_plain_name(rival, name):
    async def main():
        async with lockkeeper.AsyncClient(ttl=300) as client:
            return await client.once(as_enum(name), lambda hold: asyncio.sleep(0), gap=3600)

    assert rival.once(name, lambda hold: None, gap=3600)
    assert not asyncio.run(main())


@pytest.mark.parametrize(
    "acquire",
    [
        lambda client, name: client.lock(name),
        lambda client, name: client.lock_all([name]),
        lambda client, name: client.semaphore(name, limit=1),
    ],
    ids=["lock", "lock_all", "semaphore"],
)
def test_a_hold_has_the_plain_name(client, name, acquire):
    with acquire(client, as_enum(name)) as hold:
        assert [f"{each}" for each in (hold.name, *hold.tokens)] == [name, name]
        assert name in repr(hold)


@pytest.mark.parametrize(
    "read",
    [lockkeeper.Client.holders, lockkeeper.Client.leader, lambda client, name: next(client.observe(name))],
    ids=["holders", "leader", "observe"],
)
def test_the_error_of_a_read_has_the_plain_name(client, read):
    with pytest.raises(lockkeeper.Error, match=r'(lock|election) "a//b"'):
        read(client, as_enum("a//b"))


def test_the_other_texts_reach_the_member(member, name):
    with lockkeeper.Client(as_enum(member.url), owner=as_enum("me")) as client:
        options = {"value": as_enum("here"), "reason": as_enum("why"), "compat": as_enum("all")}
        leader = client.lead(as_enum(name), lambda hold: client.leader(name), **options)
    assert (leader.owner, leader.value, leader.reason) == ("me", "here", "why")


def test_the_error_of_a_file_has_its_path(tmp_path):
    path = str(tmp_path / "missing")
    with pytest.raises(ValueError, match=f"secret_file {path} cannot be read"):
        lockkeeper.Client(secret_file=as_enum(path))


def test_a_timeout_passes(client, rival, name):
    with client.lock(f"{name}/other"), rival.lock(name), pytest.raises(lockkeeper.Held, match="waited 2 s"):
        client.lock(name, timeout=as_enum(2))


def test_the_error_of_a_count_has_the_numbers(client, name):
    with pytest.raises(ValueError, match="permits is 3; pass a number from 1 to 2"):
        client.semaphore(name, limit=as_enum(2), permits=as_enum(3))
