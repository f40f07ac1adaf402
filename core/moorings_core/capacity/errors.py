"""The error of what users hand over."""

from moorings_core.ports.errors import MooringsError


class BadInput(MooringsError):
    """A trace, a manifest or an option can't be used; the message says where, and what was expected."""

    exit_code = 2
