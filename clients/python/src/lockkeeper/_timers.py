"""Functions that the engine calls later, by the client's clock."""

import math
from collections.abc import Callable


class Timers:
    """Has one time for each function. Only the engine's thread may use it."""

    def __init__(self) -> None:
        self.next_at = math.inf  # no function is due before this time
        self._times: dict[Callable[[], None], float] = {}

    def set(self, function: Callable[[], None], when: float) -> None:
        self._times[function] = when
        self.next_at = min(self.next_at, when)

    def cancel(self, function: Callable[[], None]) -> None:
        self._times.pop(function, None)

    def run(self, now: float) -> None:
        """Call the functions that are due. They may set and cancel timers."""
        for function in list(self._times):
            if function in self._times and self._times[function] <= now:
                del self._times[function]
                function()
        self.next_at = min(self._times.values(), default=math.inf)
