"""The addresses from which the data plane connects to endpoints. By them, network policies tell it from its node."""

import errno
import socket
from dataclasses import dataclass
from functools import cached_property
from ipaddress import ip_address, ip_network

from moorings_core.base.addresses import Network
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.network import peers
from moorings_core.network.gateway_identity import recognizes_gateways, source_addresses
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, key_of
from moorings_core.ports.simulation import REAL_NODES


@dataclass(frozen=True)
class Sources:
    """The gateway's own addresses, and the pod ranges of the nodes whose policies know it only by its node's address."""

    addresses: tuple[str, ...] = ()
    unaware_ranges: frozenset[Network] = frozenset()

    def towards(self, endpoint: str) -> str | None:
        """Return the address to bind for an endpoint; None leaves it to the kernel, which takes the node's."""
        source = next((address for address in self.addresses if (":" in address) == (":" in endpoint)), None)
        if source is None:
            return None
        address = ip_address(endpoint)
        enclosing = (ip_network((address, length), strict=False) for length in self._prefix_lengths if length <= address.max_prefixlen)
        return source if self.unaware_ranges.isdisjoint(enclosing) else None

    @cached_property
    def _prefix_lengths(self) -> set[int]:
        return {network.prefixlen for network in self.unaware_ranges}


class SourceWatch:
    """Derives the sources from all Nodes. The caller runs `nodes`, which shares the pod network's watch."""

    def __init__(self, context: NodeContext) -> None:
        self._name = context.name
        self._announced: tuple[str, ...] = ()
        self._unaware: dict[str, tuple[str, ...]] = {}
        self._sources: Sources | None = None
        self.nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
        self.nodes.on_change(self._on_node)

    def current(self) -> Sources:
        """Return the sources. After a reboot, the Node may announce addresses that the host does not have yet."""
        addresses = tuple(filter(_is_local, self._announced))
        if not addresses:
            return Sources()
        if self._sources is None or self._sources.addresses != addresses:
            self._sources = Sources(addresses, frozenset(ip_network(cidr) for cidrs in self._unaware.values() for cidr in cidrs))
        return self._sources

    def _on_node(self, old: Object | None, new: Object | None) -> None:
        name = key_of(new or old or {}).name
        if name == self._name:
            self._announced = source_addresses(new) if new else ()
        ranges = peers.read(new).peer.pod_cidrs if new and not recognizes_gateways(new) else ()
        if self._unaware.pop(name, ()) != ranges:
            self._sources = None
        if ranges:
            self._unaware[name] = ranges


def _is_local(address: str) -> bool:
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        try:
            sock.bind((address, 0))
        except OSError as error:
            return error.errno != errno.EADDRNOTAVAIL
    return True
