"""A storage backend can run its CSI controller service in the server, so that nodes need neither its credentials nor its SDK.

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
from .kinds import CSIDriver
from .objects import Object, annotations_of

SIDECARS = "storage.moorings.dev/sidecars"
"""The CSIDriver annotation that, with the value "own", makes agents of every release leave the controller's work alone."""
CONTROLLER = "storage.moorings.dev/controller"
"""The CSIDriver annotation that says where the controller runs."""
IN_SERVER = {SIDECARS: "own", CONTROLLER: "server"}
"""The annotations of a CSIDriver that the server controls."""
DEAD_VOLUME = "the volume has to be mounted again"
"""The prefix of a VolumeCondition's message that has a volume's pods replaced. On a refusal to stage, it speeds that up."""


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """The context in which a storage backend's controller runs.

    Attributes:
        client: The controller's client of the API.
        config: The cluster file.
        socket: The Unix socket to serve CSI on.
        is_trial: Whether the controller is only being tested, and so must write nothing.
    """

    client: Client
    config: ClusterConfig
    socket: Path
    is_trial: bool = False


@runtime_checkable
class ControlledFromServer(Protocol):
    """A storage backend with a part in the server."""

    def create_controller(self, context: ControllerContext, parameters: Mapping[str, Any], /) -> Component:
        """Return a component that serves CSI's Identity and Controller services on the socket. It touches nothing before it runs.

        Args:
            context: The controller's context, which names the socket.
            parameters: The backend's parameters from the cluster's configuration.
        """


def is_controlled_by_server(csi_driver: CSIDriver | Object) -> bool:
    """Whether a CSIDriver says that the server does the controller's work."""
    return IN_SERVER.items() <= annotations_of(csi_driver).items()
