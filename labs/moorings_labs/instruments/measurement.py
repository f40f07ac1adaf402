"""What captures and loads have in common."""

from abc import ABC, abstractmethod
from types import TracebackType
from typing import Self

from .errors import IncompleteMeasurement, InstrumentError


class Measurement(ABC):
    """Runs from its creation until `stop`, or the end of a `with` block. Its own failure never hides an error of that block."""

    _title: str

    @abstractmethod
    def stop(self) -> object:
        """End it, and return the last report."""

    @property
    @abstractmethod
    def report(self) -> object:
        """All figures at one moment. Raises InstrumentError."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            self.stop()
        except (InstrumentError, IncompleteMeasurement) as problem:
            if error is None:
                raise
            if problem is not error:
                error.add_note(str(problem))

    def __repr__(self) -> str:
        try:
            return f"<{type(self).__name__} {self._title}: {self.report}>"
        except InstrumentError as error:
            return f"<{error}>"
