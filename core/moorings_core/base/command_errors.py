"""Errors that the commands of several features share."""

from moorings_core.ports.errors import MooringsError


class BadArgument(MooringsError):
    """An argument of a verb can't be used; the text names it and says what is expected."""

    exit_code = 2


class SwapTimeout(MooringsError):
    """A swap or a volume move has not completed in time; the message says what became of it."""

    exit_code = 3
