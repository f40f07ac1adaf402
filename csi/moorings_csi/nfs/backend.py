"""The entry point of the storage backend `nfs`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from moorings_core.ports.node import NodeContext

from . import requirements

if TYPE_CHECKING:
    from .driver import NfsDriver


def create(context: NodeContext, parameters: Mapping[str, Any]) -> NfsDriver:
    """Return the driver of this node."""
    from .driver import NAME, NfsDriver  # here: a check of the machine needs no gRPC

    socket = context.sockets / "plugins" / NAME / "csi.sock"
    return NfsDriver(context.name, socket, context.sockets / "plugins_registry", parameters=parameters)


def check(parameters: Mapping[str, Any]) -> None:
    """Raise StorageError if this machine can't mount NFS. The server is not contacted."""
    requirements.check()
