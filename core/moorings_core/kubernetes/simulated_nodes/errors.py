"""What can go wrong with stages."""

from moorings_core.ports.errors import MooringsError


class StageError(MooringsError):
    """A Stage is invalid, asks for what is not supported, or fails on an object; the text names it and the field."""

    exit_code = 2
