"""Progress of a round."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field

REPORT_SECONDS = 0.5


@dataclass(slots=True)
class Progress:
    """Bytes: total: of the files that have changed; done: of them, dealt with; written: of those, sent to the target.

    sockets: the names that are left out. is_tracked: changed blocks are known without reading. copy_seconds: until all was synced.
    """

    total: int = 0
    done: int = 0
    written: int = 0
    verifying: bool = False
    is_tracked: bool = False
    sockets: list[str] = field(default_factory=list)
    copy_seconds: float = 0.0
    seconds: float = 0.0


class Meter:
    """Counts, and reports twice a second."""

    def __init__(self, report: Callable[[Progress], None]) -> None:
        self._report = report
        self.progress, self._began, self._due = Progress(), 0.0, 0.0

    def begin(self) -> None:
        """Count from nothing."""
        self.progress, self._began = Progress(), time.monotonic()
        self._due = self._began + REPORT_SECONDS

    def advance(self, done: int, written: int) -> None:
        """Count bytes."""
        self.progress.done += done
        self.progress.written += written
        if time.monotonic() > self._due:
            self._due = time.monotonic() + REPORT_SECONDS
            self._report(self.progress)

    def synced(self) -> None:
        """Note that the target has everything, and is read back now."""
        self.progress.copy_seconds, self.progress.verifying = time.monotonic() - self._began, True
        if self.progress.copy_seconds > REPORT_SECONDS:
            self._report(self.progress)

    def end(self) -> Progress:
        """Return the figures of the round."""
        self.progress.seconds, self.progress.verifying = time.monotonic() - self._began, False
        self.progress.done = self.progress.total
        return self.progress
