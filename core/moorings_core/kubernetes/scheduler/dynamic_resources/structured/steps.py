"""The bound on a search. It counts steps, not time, so that a busy machine gives the same answers."""

from .errors import SearchTooLong


class Steps:
    """The work that is left; a step is one look at a device, about a microsecond."""

    def __init__(self, most: int) -> None:
        self.left = most

    def spend(self, steps: int) -> None:
        """Account for work. Raises SearchTooLong."""
        self.left -= steps
        if self.left < 0:
            raise SearchTooLong

    def require(self, steps: int) -> None:
        """Raise SearchTooLong unless so many steps are left: before work of unknown length."""
        if self.left < steps:
            raise SearchTooLong
