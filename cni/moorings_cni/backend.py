"""The class behind the entry points: the CNI server, which all transports of this package share, and one transport."""

from collections.abc import Callable, Mapping
from typing import Any

from moorings_core.ports.backend import Component
from moorings_core.ports.network import Transport
from moorings_core.ports.node import NodeContext


class Backend:
    """A `ports.network.NetworkBackend` with a `ports.backend.Preflight`."""

    def __init__(
        self,
        transport: Callable[[NodeContext, Mapping[str, Any]], Transport],
        check: Callable[[Mapping[str, Any]], None] = lambda parameters: None,
    ) -> None:
        self._transport, self._check = transport, check

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise NetworkError where the transport can't work on this machine with these parameters."""
        self._check(parameters)

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> Component:
        """Return the component that wires pods on this node."""
        from .component import CniComponent

        return CniComponent(context, parameters)

    def transport(self, context: NodeContext, parameters: Mapping[str, Any]) -> Transport:
        """Return the transport to other nodes."""
        return self._transport(context, parameters)
