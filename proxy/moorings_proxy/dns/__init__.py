"""Cluster DNS on every node: answers from Services and EndpointSlices, everything else from upstream servers.

Static hosts and rewrites (`custom_names`, pure) come before the zone, and stub domains before the upstream servers.

It consists of the wire format (`wire`), the records of the cluster domain (`service_records`, pure), upstream servers (`upstreams`),
their answers (`upstream_answers`, pure), a forwarder with a cache (`forward`), the resolver (`resolver`), the sockets (`server`,
`tcp_connection`), the client ACL (`acl`), and the node component that combines them and publishes its address (`component`). Data: API
objects and queries in, answers out, and one EndpointSlice a node. `standby` answers while the agent is away.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from moorings_core.ports.node import NodeContext

    from .component import DnsComponent

__all__ = ["create"]


def create(context: NodeContext, parameters: Mapping[str, Any]) -> DnsComponent:
    """See `component.create`. It is imported late, because queries wait while the stand-in imports this package."""
    from . import component

    return component.create(context, parameters)
