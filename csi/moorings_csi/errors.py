"""Errors of the driver; `server` maps each to its gRPC status code."""

from moorings_core.ports.errors import MooringsError


class StorageError(MooringsError):
    """Base: an error that the caller of the driver sees."""


class InvalidRequest(StorageError):
    """A field is missing or wrong (INVALID_ARGUMENT)."""


class NoSuchVolume(StorageError):
    """The volume is unknown to this driver (NOT_FOUND)."""


class NameTaken(StorageError):
    """The name belongs to a volume made for another request (ALREADY_EXISTS)."""


class SizeOutOfRange(StorageError):
    """No volume can have that size (OUT_OF_RANGE)."""


class PoolFull(StorageError):
    """The pool has no space left (RESOURCE_EXHAUSTED)."""


class FailedPrecondition(StorageError):
    """The volume is in use, foreign or damaged (FAILED_PRECONDITION)."""


class DamagedRecord(StorageError):
    """A volume's record can't be read (INTERNAL): the volume may exist, so nothing is created or removed in its place."""


class OperationPending(StorageError):
    """Another call for the same volume is under way (ABORTED): try again."""


class StaleToken(StorageError):
    """A listing cannot be continued (ABORTED): start again."""


class NoSuchSnapshot(StorageError):
    """The snapshot is unknown to this driver (NOT_FOUND)."""


class AttachLimit(StorageError):
    """The node has as many volumes as it may (RESOURCE_EXHAUSTED)."""


class Unavailable(StorageError):
    """What the driver depends on did not do its part (UNAVAILABLE): the call may have had an effect, and can be made again."""
