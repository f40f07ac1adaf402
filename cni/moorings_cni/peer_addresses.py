"""Keeps other nodes' addresses in the nftables sets that are exempt from masquerading. A change writes only that Node's elements."""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from ipaddress import ip_address, ip_network

from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.network.announcements import view_of
from moorings_core.network.peer_cache import PeerCache
from moorings_core.network.peers import read
from moorings_core.ports.network import NetworkError, Peer, PeerChange, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object

from .masquerade import Masquerade
from .nat_rules import Contents, node_contents, peer_contents

log = get_logger(__name__)


class NodeAddresses:
    """The InternalIPs of all Nodes, kept as they change. Unlike peers, they include Nodes without a valid pod range or a transport. Pure.

    cluster: the ranges of all pods.
    """

    def __init__(self, cluster: Sequence[str]) -> None:
        self._cluster = {cidr: ip_network(cidr, strict=False) for cidr in cluster}
        self._holders = Counter[str]()
        self._in_range = Counter[str]()
        self._was_present: dict[str, bool] = {}

    def __iter__(self) -> Iterator[str]:
        return iter(self._holders)

    def note(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a Node."""
        for node, step in ((new, 1), (old, -1)):
            for address in read(node).peer.addresses if node else ():
                self._was_present.setdefault(address, address in self._holders)
                self._holders[address] += step
                if not self._holders[address]:
                    del self._holders[address]
                self._in_range.update({cidr: step for cidr, network in self._cluster.items() if ip_address(address) in network})

    def use(self, cluster: Sequence[str]) -> None:
        """Take in the present ranges of all pods."""
        if set(cluster) != self._cluster.keys():
            self._cluster = {cidr: ip_network(cidr, strict=False) for cidr in cluster}
            held = [ip_address(address) for address in self._holders.elements()]
            self._in_range = Counter(cidr for cidr, network in self._cluster.items() for address in held if address in network)

    def take_changes(self) -> tuple[list[str], list[str]]:
        """Return the addresses that were removed and those that were added since the last call."""
        removed = [address for address, was_present in self._was_present.items() if was_present and address not in self._holders]
        added = [address for address, was_present in self._was_present.items() if not was_present and address in self._holders]
        self._was_present = {}
        return removed, added

    def ranges_of_pods_only(self, own: Sequence[str], others: Sequence[str]) -> list[str]:
        """Return the cluster's ranges that contain a pod range of this node, no Node, and none of some other addresses or ranges."""
        return [
            str(network)
            for cidr, network in self._cluster.items()
            if not self._in_range[cidr]
            and any(network.overlaps(ip_network(text)) for text in own)
            and not any(network.overlaps(ip_network(text, strict=False)) for text in others)
        ]


class PeerAddresses:
    """Follows the Nodes. transport_of: returns the transport of a name, None where there is none."""

    def __init__(
        self, context: NodeContext, nodes: Informer, masquerade: Masquerade, transport_of: Callable[[str], Transport | None]
    ) -> None:
        self._context, self._nodes, self._masquerade, self._transport_of = context, nodes, masquerade, transport_of
        self._agreed = PeerCache(context.name, context.addresses)
        self._senders: list[Transport] = []
        self._changed, self._turn = asyncio.Event(), asyncio.Lock()
        self.of_nodes = NodeAddresses(context.pod_cidrs)
        self._has_written_nodes = False
        nodes.on_change(self._note)

    def _note(self, old: Object | None, new: Object | None) -> None:
        if self._agreed.notes(old, new):
            self.of_nodes.note(old, new)
            self._changed.set()

    async def run(self) -> None:
        """Follow until cancelled."""
        while await self._changed.wait():
            self._changed.clear()
            await self.update()

    async def update(self) -> None:
        """Pass on what has changed. What the kernel refuses is left to the next `Masquerade.ensure`."""
        async with self._turn:
            mine = self._nodes.get(self._context.name)
            if mine is None:
                return
            self.of_nodes.use(self._context.pod_cidrs)
            await self._update_nodes()
            change = await self._agreed.update(mine, self._nodes.items.values(), self._context.pod_cidrs, self._senders)
            if change is None:
                self._senders = self._senders_of(mine)
            if change is None or any(change):
                await asyncio.to_thread(self._write, change)

    async def _update_nodes(self) -> None:
        removed, added = self.of_nodes.take_changes()
        if removed or added:
            before = node_contents(removed) if self._has_written_nodes else None
            self._has_written_nodes = True
            await asyncio.to_thread(self._change, before, node_contents(added))

    def _senders_of(self, mine: Object) -> list[Transport]:
        sending = view_of(mine).sends or {self._context.config.network.backend}
        return [each for each in map(self._transport_of, sorted(sending)) if each is not None]

    def _write(self, change: PeerChange | None) -> None:
        found = self._agreed.view(peers=change is None)
        before = None if change is None else self._contents(found.own, change.before)
        self._change(before, self._contents(found.own, found.peers if change is None else change.after))

    def _change(self, before: Contents | None, after: Contents) -> None:
        try:
            self._masquerade.change_peers(before, after)
        except NetworkError as error:
            log.warning("updating the addresses of nodes failed", error=error)

    def _contents(self, own: Peer, peers: Sequence[Peer]) -> Contents:
        """A node's addresses count only where it can route back to pods."""
        tunnelled = [ends for each in self._senders if (ends := each.tunnelled(own, peers)) is not None]
        if not tunnelled:
            return peer_contents([address for peer in peers for address in peer.addresses])
        ends = frozenset[str]().union(*tunnelled)
        return peer_contents(ends, ends)
