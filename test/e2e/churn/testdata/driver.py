"""The driver of both Python clients, which take turns. ../README.md describes its protocol."""

import asyncio
import contextlib
import gc
import logging
import sys
import tracemalloc

import lockkeeper

BRIEF = 0.01
TTL = 120
GRACE = 0.01  # each round waits for it at a close
TIMEOUTS = (lockkeeper.Held, lockkeeper.Unavailable)
ENDPOINTS = sys.argv[1:2]


def say(message: object) -> None:
    print("says", message, flush=True)


def sync_round(client: lockkeeper.Client, name: str) -> None:
    client.lock(f"{name}/lock", owner=name, max_hold=3600).release()
    client.lock_all([f"{name}/a", f"{name}/b"], owner=name).release()
    client.semaphore(f"{name}/semaphore", limit=2, owner=name).release()
    client.once(f"{name}/job", lambda _: None, gap=0.001, owner=name)
    with contextlib.closing(client.observe(f"{name}/election")) as observation:
        next(iter(observation))
        client.lead(f"{name}/election", lambda _: None, value=name)
    for timeout in (0, BRIEF):
        with contextlib.suppress(*TIMEOUTS), client.lock(f"{name}/busy", timeout=timeout, owner=name):
            sys.exit("got a busy lock")
    with lockkeeper.Client(ENDPOINTS, ttl=TTL, grace=GRACE) as other:
        other.lock(f"{name}/client").release()
    with contextlib.suppress(lockkeeper.Lost), client.lock(f"{name}/forced") as hold:
        say("held")
        hold.lost.wait()


async def async_round(client: lockkeeper.AsyncClient, name: str) -> None:
    async def wait(timeout: float | None) -> None:
        async with client.lock(f"{name}/busy", timeout=timeout, owner=name):
            sys.exit("got a busy lock")

    await (await client.lock(f"{name}/lock", owner=name, max_hold=3600)).release()
    await (await client.lock_all([f"{name}/a", f"{name}/b"], owner=name)).release()
    await (await client.semaphore(f"{name}/semaphore", limit=2, owner=name)).release()
    await client.once(f"{name}/job", work, gap=0.001, owner=name)
    async with contextlib.aclosing(client.observe(f"{name}/election")) as observation:
        await anext(aiter(observation))
        await client.lead(f"{name}/election", work, value=name)
    with contextlib.suppress(*TIMEOUTS):
        await wait(BRIEF)
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(wait(None), BRIEF)  # cancels the task
    async with lockkeeper.AsyncClient(ENDPOINTS, ttl=TTL, grace=GRACE) as other:
        await (await other.lock(f"{name}/client")).release()
    hold = await client.lock(f"{name}/forced")
    say("held")
    await hold.lost.wait()
    with contextlib.suppress(lockkeeper.Lost):
        await hold.release()


async def work(_: object) -> None:
    pass


async def main() -> None:
    logging.disable()
    tracemalloc.start()
    client = lockkeeper.Client(ENDPOINTS, ttl=TTL, grace=GRACE)
    async_client = lockkeeper.AsyncClient(ENDPOINTS, ttl=TTL, grace=GRACE)
    rounds = 0
    while line := (await asyncio.to_thread(sys.stdin.readline)).strip():
        if line == "heap":
            gc.collect()
            say(tracemalloc.get_traced_memory()[0])
            continue
        rounds += 1
        await (async_round(async_client, line) if rounds % 2 else asyncio.to_thread(sync_round, client, line))
        say("done")


asyncio.run(main())
