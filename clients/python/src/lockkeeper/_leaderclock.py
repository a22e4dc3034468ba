"""An estimate of the leader's time, so that a client with many jobs need not ask for each."""

import math
import time

LIFETIME = 1.0  # seconds; it limits the effect of drift, and of a correction of the leader's clock


class LeaderClock:
    """Counts from a recent response. So it is early by the time that the response took."""

    def __init__(self) -> None:
        self._leader_ms = 0
        self._received = -math.inf

    def set(self, leader_ms: int) -> None:
        """Note the leader's time in a response that has just arrived."""
        self._leader_ms, self._received = leader_ms, time.monotonic()

    def had_reached(self, time_ms: int, waited_ms: float) -> bool:
        """Return whether the clock had reached a time when a call began. In any doubt, return False."""
        age = time.monotonic() - self._received
        return age < LIFETIME and time_ms <= self._leader_ms + age * 1000 - waited_ms
