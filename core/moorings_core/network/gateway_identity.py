"""What a Node says about the identity of its gateway. The gateway and the network policies have to read it alike. Pure."""

from ipaddress import ip_network

from moorings_core.base.addresses import parse_address
from moorings_core.ports.gateway import RECOGNIZED, SOURCE_ADDRESSES
from moorings_core.ports.network import ACCEPTS
from moorings_core.ports.objects import Object, annotation_of, annotations_of

from . import peers

MAX_ADDRESSES = 4
"""One of each family, and as many again while the node changes its ranges"""


def recognizes_gateways(node: Object) -> bool:
    """Whether a node's policies know gateways by their source addresses. Those of other plugins don't."""
    return annotations_of(node).keys() >= {ACCEPTS, RECOGNIZED}


def source_addresses(node: Object) -> tuple[str, ...]:
    """Return the addresses from which a node's gateway connects. A node can claim only addresses of its own pod ranges."""
    announced = annotation_of(node, SOURCE_ADDRESSES)
    if not announced or not recognizes_gateways(node):
        return ()
    ranges = [ip_network(cidr) for cidr in peers.read(node).peer.pod_cidrs]
    addresses = map(parse_address, announced.split(",")[:MAX_ADDRESSES])
    return tuple(str(address) for address in addresses if address and any(address in network for network in ranges))
