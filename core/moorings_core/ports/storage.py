"""Storage backends whose CSI controller service runs in the server, so that nodes need neither the storage's credentials nor its SDK.

Such a backend declares `controller_in_server` and is a `ControlledFromServer`. Its `create` then serves only the Identity and Node
services on each node. One server at a time runs the controller and does the work of upstream's sidecars for it.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol, runtime_checkable

from .backend import Component
from .client import Client
from .cluster import ClusterConfig
from .objects import Object, annotations_of

SIDECARS = "storage.moorings.dev/sidecars"
CONTROLLER = "storage.moorings.dev/controller"
IN_SERVER = {SIDECARS: "own", CONTROLLER: "server"}
"""Annotations of a CSIDriver that the server controls. The first makes agents of every release leave the controller's work alone"""
DEAD_VOLUME = "the volume has to be mounted again"
"""A driver begins a VolumeCondition's message with this to have the volume's pods replaced, and a refusal to stage to hasten that"""


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """Where a controller runs. socket: to serve on. is_trial: it is only asked whether it works, and must write nothing."""

    client: Client
    config: ClusterConfig
    socket: Path
    is_trial: bool = False


@runtime_checkable
class ControlledFromServer(Protocol):
    """A storage backend with a part in the server."""

    def create_controller(self, context: ControllerContext, parameters: Mapping[str, Any], /) -> Component:
        """Return a component that serves CSI's Identity and Controller services on the socket. It touches nothing before it runs."""


def is_controlled_by_server(csi_driver: Object) -> bool:
    """Whether a CSIDriver says that the server does the controller's work."""
    return IN_SERVER.items() <= annotations_of(csi_driver).items()
