"""Which upstream DNS servers are down, and when to check them again. Pure; time is the caller's monotonic clock."""

from collections import Counter
from collections.abc import Sequence

from moorings_core.config.resolv_conf import Upstream

MAX_FAILS = 2
"""Unanswered queries in a row after which a server is down, as in CoreDNS's `forward`"""
CHECK_SECONDS = 2.0


class UpstreamHealth:
    """Servers keep their configured order while they answer: the first may know private names that the others don't."""

    def __init__(self) -> None:
        self._fails = Counter[Upstream]()
        self._next_check = 0.0

    def ordered(self, upstreams: Sequence[Upstream]) -> list[Upstream]:
        """Return the servers with those that are down at the end, and forget servers that are no longer configured."""
        for upstream in self._fails.keys() - upstreams:
            del self._fails[upstream]
        return sorted(upstreams, key=self.is_down)

    def is_down(self, upstream: Upstream) -> bool:
        """Whether a server has left its last queries unanswered."""
        return self._fails[upstream] >= MAX_FAILS

    def answered(self, upstream: Upstream) -> None:
        """Note an answer, whatever its code."""
        self._fails.pop(upstream, None)

    def failed(self, upstream: Upstream) -> None:
        """Note a query that was not answered in time."""
        self._fails[upstream] += 1

    def take_checks(self, now: float) -> list[Upstream]:
        """Return the servers that are down, at most once in CHECK_SECONDS."""
        if now < self._next_check:
            return []
        self._next_check = now + CHECK_SECONDS
        return list(filter(self.is_down, self._fails))
