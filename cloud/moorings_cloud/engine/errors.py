"""Errors of a cloud's API, by what is to be done about them. Providers translate those of their SDK into these."""

from moorings_core.ports.errors import MooringsError


class CloudError(MooringsError):
    """A call to the cloud failed; it is tried again with back-off."""


class ResourceNotFound(CloudError):
    """There is no such resource."""


class ResourceExists(CloudError):
    """There is a resource with that name already."""


class ResourceInUse(CloudError):
    """Another resource still refers to it: tried again when that one is gone."""


class Throttled(CloudError):
    """Too many requests."""


class QuotaExceeded(CloudError):
    """The account has no more of it."""


class NoCapacity(CloudError):
    """The zone has no room for it at present; another one may have."""


class AccessDenied(CloudError):
    """The credentials are missing, invalid, or lack a permission."""


class InvalidConfiguration(CloudError):
    """The cloud can't make what is asked for: not tried again before the Service, the nodes or the cluster file change."""


class OutcomeUnknown(CloudError):
    """The connection broke, or the answer can't be read: the call may have taken effect."""


class ForeignResource(CloudError):
    """A resource with the same name belongs to somebody else. It is neither adopted nor changed."""
