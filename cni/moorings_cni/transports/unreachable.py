"""The peers that a transport cannot reach, kept as peers change. Pure."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable

from moorings_core.ports.network import Unreachable

MAX_NAMED = 10
"""The error becomes an annotation of the Node, which every agent receives. A count of the rest would change it with each of them"""


class Problems:
    """One sentence for each pod range without a route."""

    def __init__(self, problems: Iterable[str] = ()) -> None:
        self._sorted = sorted(problems)

    def replace(self, old: Iterable[str], new: Iterable[str]) -> None:
        """Exchange the problems of some peers."""
        for problem in old:
            del self._sorted[bisect_left(self._sorted, problem) : bisect_right(self._sorted, problem)]
        for problem in new:
            insort(self._sorted, problem)

    def check(self) -> None:
        """Raise Unreachable if there are any."""
        if self._sorted:
            raise Unreachable("; ".join(self._sorted[:MAX_NAMED]) + ("; and more" if len(self._sorted) > MAX_NAMED else ""))
