"""The entry point of the storage backend `lvm`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from moorings_core.ports.node import NodeContext

from . import requirements

if TYPE_CHECKING:
    from moorings_csi.driver import Driver

check = requirements.check


def create(context: NodeContext, parameters: Mapping[str, Any]) -> Driver:
    """Return the driver of this node."""
    from moorings_csi.driver import component  # here: a check of the machine needs no gRPC

    # These are of the first class, and the others must not inherit them.
    return component("lvm", context, {name: value for name, value in parameters.items() if name not in ("thin", "thinPool", "fsType")})
