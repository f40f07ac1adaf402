"""The addresses from which a node's gateway connects: reserved like a pod's, put on loopback, and announced on the Node.

They stay until the node reboots or gets another plugin, because a gateway that has stopped serving still finishes its connections.
See `network_policy.gateway_pods` for what they mean to policies.
"""

import asyncio
from collections.abc import Collection, Iterable, Sequence
from ipaddress import ip_interface

from moorings_core.base import problems
from moorings_core.base.addresses import Network, parse_address
from moorings_core.client.resources import NODES
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Connection, Request, RtnetlinkError
from moorings_core.network import gateway_ports
from moorings_core.ports.errors import ApiError
from moorings_core.ports.gateway import RECOGNIZED, SERVED_PORTS, SOURCE_ADDRESSES, selects
from moorings_core.ports.network import NetworkError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotation_of, labels_of

from .ipam import Ipam
from .uplink import LOOPBACK_INDEX

TOPIC = "gateway address"
PATCH_SECONDS = 3.0
SCOPE_HOST = 254


async def keep(context: NodeContext, node: Object, ipam: Ipam, *, wires_pods: bool, standby: Sequence[str] = ()) -> None:
    """Give a node that runs the gateway its addresses. A failure is reported as a problem, and does not hold up pods.

    Call it only once policies are enforced: all gateways then turn to their own addresses towards this node's pods.
    wires_pods: false once another plugin has taken over. The gateway then returns to the node's address before ours are removed.
    standby: the node's standby ranges. The gateway has addresses there too, so that its connections outlast a change of the ranges.
    """
    # A swap may exchange the assigned and the standby ranges before the thread looks at the former.
    routed = (*ipam.cidrs, *standby) if standby else ()
    try:
        is_needed = wires_pods and (ipam.gateway_source or _runs_gateway(context, node))
        announced = ",".join(await asyncio.to_thread(_ensure, ipam, routed, annotation_of(node, SOURCE_ADDRESSES))) if is_needed else ""
        if announced != annotation_of(node, SOURCE_ADDRESSES) or not annotation_of(node, RECOGNIZED):
            annotations = {SOURCE_ADDRESSES: announced or None, RECOGNIZED: "true"}
            async with asyncio.timeout(PATCH_SECONDS):
                await context.client.patch(NODES, context.name, "", {"metadata": {"annotations": annotations}})
    except (ApiError, NetworkError, RtnetlinkError, OSError) as error:
        problems.report("network", f"the gateway has no address, so policies take it for the node: {str(error) or 'timeout'}", TOPIC)
    else:
        problems.clear("network", TOPIC)


def remove(addresses: Iterable[str]) -> None:
    """Take addresses off loopback. Blocks. Raises RtnetlinkError, OSError."""
    if requests := [rtnetlink.delete_address(LOOPBACK_INDEX, ip_interface(address)) for address in addresses]:
        with rtnetlink.connect() as node:
            node.apply(requests)


def removals(node: Connection, own_ranges: Collection[Network]) -> list[Request]:
    """Return what takes the addresses off loopback."""
    present = [entry.address for entry in node.addresses() if entry.link == LOOPBACK_INDEX]
    ours = [address for address in present if any(address.ip in network for network in own_ranges)]
    return [rtnetlink.delete_address(LOOPBACK_INDEX, address) for address in ours]


def _runs_gateway(context: NodeContext, node: Object) -> bool:
    """The cluster file says so before the first request, and its ports after a swap."""
    gateway = context.config.gateway
    is_configured = gateway.backend != "none" and selects(gateway.parameters, labels_of(node))
    return is_configured or bool(gateway_ports.open_ports(context.name) or annotation_of(node, SERVED_PORTS))


def _ensure(ipam: Ipam, routed: Sequence[str], announced: str) -> Sequence[str]:
    before = {*ipam.gateway_source, *filter(parse_address, announced.split(","))}
    addresses = list(dict.fromkeys((*ipam.reserve_gateway_source(), *ipam.gateway_source_in(routed))))
    remove(before - set(addresses))
    with rtnetlink.connect() as node:
        present = {entry.address for entry in node.addresses() if entry.link == LOOPBACK_INDEX}
        missing = set(map(ip_interface, addresses)) - present
        # The scope, and for IPv6 deprecation, keep the kernel from choosing them for the node's other traffic.
        node.apply([rtnetlink.add_address(LOOPBACK_INDEX, each, scope=SCOPE_HOST, deprecated=each.version == 6) for each in missing])
    return addresses
