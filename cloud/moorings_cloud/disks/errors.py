"""Errors of disks: those of the port, for what the engine's say."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from inspect import isfunction
from typing import TypeVar

from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, QuotaExceeded, ResourceExists, ResourceInUse, ResourceNotFound
from moorings_core.ports.disks import DiskError, DiskExists, DiskInUse, DiskNotFound, DiskQuota, DiskRefused

T = TypeVar("T")
KINDS: Mapping[type[CloudError], type[DiskError]] = {
    ResourceNotFound: DiskNotFound,
    ResourceExists: DiskExists,
    ResourceInUse: DiskInUse,
    QuotaExceeded: DiskQuota,
    InvalidConfiguration: DiskRefused,
}


class TookTooLong(DiskError):
    """What was waited for has not happened; it may still."""


@contextmanager
def port_errors() -> Iterator[None]:
    """Raise the port's errors in place of the engine's, in a block or a decorated function."""
    try:
        yield
    except CloudError as error:
        raise KINDS.get(type(error), DiskError)(str(error)) from error


def with_port_errors(disks: type[T]) -> type[T]:
    """Decorate the methods of a class that others call. Within it the errors are the engine's."""
    for name, method in list(vars(disks).items()):
        if isfunction(method) and not name.startswith("_"):
            setattr(disks, name, port_errors()(method))
    return disks
