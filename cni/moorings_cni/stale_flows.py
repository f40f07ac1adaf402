"""Deletes the conntrack entries that would outlive a pod or a change of its host ports. The functions block."""

from __future__ import annotations

import socket
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from ipaddress import ip_address

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.conntrack import Conntrack, Flow
from moorings_core.kernel.rtnetlink.objects import LOCAL
from moorings_core.ports.network import Attachment, PortMapping

from .egress_rules import MARK

log = get_logger(__name__)


def delete_of_addresses(addresses: Iterable[str]) -> None:
    """Delete the flows of a deleted pod. Replies pass every NetworkPolicy, so the next pod with its address would receive them."""
    with _conntrack() as conntrack:
        for address in addresses:
            conntrack.delete(conntrack.flows_of(address))


def delete_to_host_ports(attachment: Attachment) -> None:
    """Delete UDP flows to a pod's new host ports that do not reach it: they never end while a client keeps sending from one port."""
    ports = [port for port in attachment.ports if port.protocol == "udp"]
    if not ports:
        return
    with _conntrack() as conntrack, rtnetlink.connect() as node:
        for port in ports:
            for address in attachment.addresses:
                flows = conntrack.flows(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.IPPROTO_UDP, port=port.host_port)
                conntrack.delete(flow for flow in flows if flow.reply.source != address and _is_for(port, flow, node))


def delete_with_former_egress(sources: Mapping[str, str], held: Collection[str]) -> None:
    """Delete flows whose source translation no longer fits: the rules drop them, and a UDP client would never get a new one.

    sources: with which address each pod of this node leaves it. held: the egress addresses for pods of other nodes.
    """

    def fits(flow: Flow) -> bool:
        source = sources.get(flow.original.source)
        return flow.reply.destination == source if source else flow.reply.destination in held

    with _conntrack() as conntrack:
        conntrack.delete(flow for flow in conntrack.marked(MARK) if not fits(flow))


def _is_for(port: PortMapping, flow: Flow, node: rtnetlink.Connection) -> bool:
    destination = ip_address(flow.original.destination)
    if port.host_ip and ip_address(port.host_ip) != destination:
        return False
    route = node.route_to(destination)
    return route is not None and route.type == LOCAL


@contextmanager
def _conntrack() -> Iterator[Conntrack]:
    """A failure is reported and not raised: on a kernel without ctnetlink no pod could ever be deleted."""
    with closing(Conntrack()) as conntrack:
        try:
            yield conntrack
        except OSError as error:
            log.warning("deleting stale conntrack entries failed", error=error)
            problems.report("network", f"stale conntrack entries can't be deleted: {error}", "conntrack")
        else:
            problems.clear("network", "conntrack")
