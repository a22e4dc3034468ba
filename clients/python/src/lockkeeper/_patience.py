"""When a client renews its session, and when it looks for another member. All clients have these times."""

MIN_TIMEOUT, MAX_TIMEOUT = 0.5, 5.0  # seconds, before the timeout doubles
MAX_KEEPALIVE_INTERVAL = 10.0  # members close silent streams, however long the TTL is
MAX_KEEPALIVES = 10  # in one TTL, unless that interval requires more
TIMEOUTS_PER_RENEWAL = 4  # one at the first member, two at the second, and one at the third


class Patience:
    """The times for one TTL, in seconds."""

    def __init__(self, ttl: float) -> None:
        self.ttl = ttl
        self._doubled = False  # all members may be slow

    @property
    def timely(self) -> float:
        """The time within which a healthy member answers."""
        return min(max(self.ttl / 6, MIN_TIMEOUT), MAX_TIMEOUT)

    @property
    def timeout(self) -> float:
        """The time after which an answer is overdue."""
        return 2 * self.timely if self._doubled else self.timely

    @property
    def interval(self) -> float:
        """Between two keepalives: a third of the TTL, or less if the timeouts need more than the rest."""
        spare = max(self.ttl - TIMEOUTS_PER_RENEWAL * self.timely, self.ttl / MAX_KEEPALIVES)
        return min(spare, self.ttl / 3, MAX_KEEPALIVE_INTERVAL)

    def timed_out(self) -> None:
        self._doubled = True

    def answered(self, latency: float) -> None:
        """Record the time from the sending of a request to its answer."""
        if latency < self.timely:
            self._doubled = False
