"""The Python program of the scenario crowd. crowd.go describes its arguments and its output."""

import asyncio
import os
import sys
import time

import lockkeeper


async def main(address: str, workers: int, hand_overs: int) -> None:
    client = lockkeeper.AsyncClient(address)
    turns, began = 0, 0

    async def work() -> None:
        nonlocal turns, began
        while True:
            async with client.lock("bench/crowd"):
                turns += 1
                if turns == workers:
                    began = time.perf_counter_ns()
                elif turns == workers + hand_overs:
                    print(f"{time.perf_counter_ns() - began}ns", flush=True)
                    os._exit(0)  # the member stops too

    await asyncio.gather(*(work() for _ in range(workers)))


asyncio.run(main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
