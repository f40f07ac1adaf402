"""Errors that several operations share."""

from moorings_core.ports.errors import MooringsError


class BadArgument(MooringsError):
    """An argument of a verb can't be used; the text names it and says what is expected."""

    exit_code = 2
