"""Errors of volumes that cannot be mounted yet."""

from moorings_core.ports.errors import MooringsError


class VolumeNotReady(MooringsError):
    """The claim or its volume is not what a pod can mount yet; the text goes into the pod's event."""


class AttachLimitExceeded(VolumeNotReady):
    """The node has as many volumes of a driver as it can have: the pod fails, for another node may take the next one."""


class VolumeHeld(VolumeNotReady):
    """A VolumeMove copies the last changes of a claim: no container may start with it meanwhile."""
