"""Exponential back-off: the delays of every retry loop."""

from dataclasses import dataclass

MAX_EXPONENT = 100
"""Enough to reach any limit. A float overflows at 2 ** 1024, which is 17 hours of one failure per minute."""


@dataclass(frozen=True, slots=True)
class Backoff:
    """Delays in seconds that begin with `first` and grow by `factor` up to `most`."""

    first: float
    most: float
    factor: float = 2.0

    def delay(self, failures: int) -> float:
        """Return the delay after a number of consecutive failures; `first` for one or none."""
        exponent = min(max(failures - 1, 0), MAX_EXPONENT)
        return min(self.first * self.factor**exponent, self.most)

    def after(self, delay: float) -> float:
        """Return the delay that follows another; `first` after 0."""
        return min(max(delay * self.factor, self.first), self.most)
