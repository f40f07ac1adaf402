"""The gateway port serves Ingresses and the Gateway API. A backend is created like an addon (see `backend`).

This module has the names by which users and labs find any backend's objects, and the methods that a swap without an outage needs.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Protocol, runtime_checkable

from .backend import Component
from .objects import Object

NAMESPACE = "moorings-gateway"
"""The namespace of the gateway's own objects."""
INGRESS_SERVICE = "ingress"
"""The Service of type LoadBalancer in NAMESPACE whose address all Ingresses have."""
CLASS = "moorings"
"""The name of the IngressClass and of the GatewayClass."""
CONTROLLER = "moorings.dev/gateway"
"""The controller name in those classes."""
LOCAL_CA = "local-ca"
"""The ConfigMap in NAMESPACE with the certificate of the CA that issues for labs, if the backend has one."""
RUN_DIRECTORY = "gateway"
"""The data plane's directory in a node's `run`. While it exists, the backend `none` calls each backend's `clean_up(directory)`, if any."""
SERVED_PORTS = "gateway.moorings.dev/served-ports"
"""Annotation of a Node: the node ports on which its data plane listens, separated by commas."""
SOURCE_ADDRESSES = "gateway.moorings.dev/source-addresses"
"""Annotation of a Node, written by the pod network: the addresses from which its data plane connects, separated by commas."""
RECOGNIZED = "gateway.moorings.dev/recognized"
"""Annotation of a Node, written by the pod network once the policies in its kernel know gateways by those addresses."""
POD_LABELS: Mapping[str, str] = {"app.kubernetes.io/name": "moorings-gateway"}
"""To network policies, each node's data plane is a pod of NAMESPACE with these labels."""
Parameters = Mapping[str, Any]
"""A backend's parameters. `nodeSelector`, `nodePorts`, `address` and `serviceAnnotations` mean the same in all that have them."""


def selects(parameters: Parameters, labels: Mapping[str, str]) -> bool:
    """Return whether the parameter `nodeSelector` selects a node with these labels.

    Args:
        parameters: The gateway backend's parameters. Without a `nodeSelector`, they select every node.
        labels: The Node's labels.
    """
    return all(labels.get(name) == value for name, value in (parameters.get("nodeSelector") or {}).items())


def moves_listeners(source: Parameters, target: Parameters) -> bool:
    """Return whether a swap between two sets of parameters may change the nodes or ports that serve.

    Args:
        source: The parameters before the swap.
        target: The parameters after the swap.
    """
    return any(source.get(name) != target.get(name) for name in ("nodeSelector", "nodePorts"))


@runtime_checkable
class SwappableController(Component, Protocol):
    """A gateway's component beside the API server that supports swaps.

    During a swap, one configuration is active and the other is on standby. `refusal` and `awaited` are called without `run`.
    """

    def stand_by(self, parameters: Parameters | None) -> None:
        """Keep the nodes and ports of the standby parameters ready too, if there are any. This is called before `run`."""

    async def refusal(self, present: Parameters) -> str:
        """Return why this instance can't replace one with the present parameters, or "" if it can."""

    async def awaited(self, nodes: Sequence[Object]) -> str:
        """Return what a swap must still wait for until this instance's parameters are in effect on the Nodes, or "" if nothing."""


@runtime_checkable
class SwappableNode(Component, Protocol):
    """A gateway's component on a node whose data plane keeps serving when `run` is cancelled. Methods fail with `MooringsError`."""

    def stand_by(self, parameters: Parameters | None) -> None:
        """Also serve on the nodes and ports of a swap's standby parameters, if there are any. This may be called at any time."""

    def succeed(self, previous: SwappableNode) -> None:
        """Take over whatever would end with the previous component, which is cancelled next. This is called before `run`."""

    async def listening(self, parameters: Parameters) -> None:
        """Wait until this node serves the ports of the given parameters, active or standby. This is called during `run`."""

    async def probe(self) -> None:
        """Send a test request through the data plane. This is called during `run`."""

    async def drained(self) -> None:
        """Wait a limited time until the ports that only the standby parameters have get no new connections. This is called during `run`."""

    async def try_out(self) -> None:
        """Start the data plane and send a request through it. This is called instead of `run`, in a context with a loopback address."""

    async def withdraw(self) -> None:
        """Close the data plane's ports, even if another process started it, and let connections finish. This is called outside `run`."""
