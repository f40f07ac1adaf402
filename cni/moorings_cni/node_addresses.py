"""The InternalIPs of all Nodes, kept as they change. Unlike peers, they include Nodes without a valid pod range or a transport. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from ipaddress import ip_address, ip_network

from moorings_core.pod_network.peers import read
from moorings_core.ports.objects import Object


class NodeAddresses:
    """cluster: the ranges of all pods."""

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
