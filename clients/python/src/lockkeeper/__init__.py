"""Distributed locks, semaphores, leader election and run-once jobs with Lockkeeper.

    client = lockkeeper.Client()

    with client.lock("orders/42", timeout=30) as hold:
        ship(order, hold.token)

The client renews its locks, waits in order of arrival, and reports a loss before the lock can expire.
`AsyncClient` has the same calls for asyncio.
"""

__version__ = "0.3.0"

from ._async import AsyncClient, AsyncHold, PendingHold
from ._errors import Error, Held, Lost, Unauthenticated, Unavailable
from ._sync import Client, Hold

__all__ = [
    "AsyncClient",
    "AsyncHold",
    "Client",
    "Error",
    "Held",
    "Hold",
    "Lost",
    "PendingHold",
    "Unauthenticated",
    "Unavailable",
]
