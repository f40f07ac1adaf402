"""The errors and warnings of instruments."""

from moorings_core.ports.errors import MooringsError


class InstrumentError(MooringsError):
    """An instrument has no result."""


class NothingSent(InstrumentError):
    """A load has not sent its first request."""


class BadArgument(InstrumentError):
    """An argument is malformed or out of range; nothing was started."""

    exit_code = 2


class InstrumentTimeout(InstrumentError):
    """What was waited for has not come."""

    exit_code = 3


class UnknownName(InstrumentError):
    """A name has no address at the source."""

    exit_code = 4


class IncompleteMeasurement(UserWarning):
    """A capture has missed packets, or a load has not sustained its rate."""


def require_range(name: str, value: float, lowest: float, highest: float) -> None:
    """Raise BadArgument unless a value is a number within bounds."""
    if not (isinstance(value, int | float) and lowest <= value <= highest):
        raise BadArgument(f"{name} must be a number from {lowest:g} to {highest:g}, not {value!r}")
