"""Distributed locks, semaphores, leader election and run-once jobs with Lockkeeper.

    client = lockkeeper.Client()

    with client.lock("orders/42") as hold:
        for item in items:
            hold.check()
            ship(item, hold.token)  # one step, which takes less time than the grace of 5 s

The client renews its locks, waits in order of arrival, and reports a loss before the lock can expire.
`AsyncClient` has the same calls for asyncio.

PYTEST_DONT_REWRITE (pytest would otherwise treat this package as part of its plugin)
"""

__version__ = "0.13.0"

from ._async import AsyncClient, AsyncHold, AsyncObservation, PendingHold
from ._errors import Error, Held, Lost, Stopped, Unauthenticated, Unavailable
from ._lastrun import LastRun
from ._reads import Holder, Leadership
from ._sync import Client, Hold, Observation

__all__ = [
    "AsyncClient",
    "AsyncHold",
    "AsyncObservation",
    "Client",
    "Error",
    "Held",
    "Hold",
    "Holder",
    "LastRun",
    "Leadership",
    "Lost",
    "Observation",
    "PendingHold",
    "Stopped",
    "Unauthenticated",
    "Unavailable",
]
