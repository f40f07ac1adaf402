"""The bound on a search. It counts steps, not time, so that the same question always gets the same answer."""

from __future__ import annotations

from .errors import SearchTooLong


class Steps:
    """The work that is left; a step is one look at a device, about a microsecond."""

    def __init__(self, most: int) -> None:
        self.left = most

    def spend(self, steps: int) -> None:
        """Account for work before it is done. Raises SearchTooLong."""
        self.left -= steps
        if self.left < 0:
            raise SearchTooLong
