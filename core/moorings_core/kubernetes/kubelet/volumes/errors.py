"""Errors of volumes."""

from moorings_core.ports.errors import MooringsError


class VolumeError(MooringsError):
    """A volume cannot be set up; the text goes into the pod's event and its wait reason."""
