"""Which Nodes claim the same addresses or tunnel MAC. Pure."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Iterable, Iterator

from moorings_core.addresses import parse_address, parse_network
from moorings_core.ports.network import VTEP_MAC, Peer

Block = tuple[int, int]
"""2 ** bits numbers: the first, which is a multiple of that, and bits. Two blocks are apart, or one is within the other."""
SPACE = {4: 0, 6: 1 << 128, "mac": 2 << 128}
"""Where the numbers of each kind begin"""


class Claims:
    """The ranges, addresses and MACs of Nodes, whether valid in the cluster or not."""

    def __init__(self) -> None:
        self._of: dict[str, tuple[Block, ...]] = {}
        self._sorted: list[tuple[int, int, str]] = []
        self._sizes: Counter[int] = Counter()

    def add(self, peer: Peer) -> None:
        """Note the claims of a Node that has none here."""
        self._of[peer.name] = tuple(_blocks(peer))
        for first, bits in self._of[peer.name]:
            insort(self._sorted, (first, bits, peer.name))
            self._sizes[bits] += 1

    def remove(self, name: str) -> None:
        """Forget the claims of a Node, if it has any."""
        for first, bits in self._of.pop(name, ()):
            del self._sorted[bisect_left(self._sorted, (first, bits, name))]
            self._sizes -= Counter([bits])

    def connected(self, names: Iterable[str]) -> set[str]:
        """Return these Nodes, those whose claims overlap theirs, and so on."""
        found = set(names)
        waiting, seen = list(found), set[Block]()
        while waiting:
            blocks = set(self._of.get(waiting.pop(), ())) - seen
            new = {name for block in blocks for name in self._overlapping(*block)} - found
            seen |= blocks
            found |= new
            waiting += new
        return found

    def _overlapping(self, first: int, bits: int) -> Iterator[str]:
        yield from self._between((first, 0), (first + (1 << bits), 0))
        for wider in self._sizes:
            if wider > bits:
                start = first >> wider << wider
                yield from self._between((start, wider), (start, wider + 1))

    def _between(self, low: Block, high: Block) -> Iterator[str]:
        return (name for _, _, name in self._sorted[bisect_left(self._sorted, low) : bisect_left(self._sorted, high)])


def _blocks(peer: Peer) -> Iterator[Block]:
    for cidr in peer.pod_cidrs:
        if network := parse_network(cidr):
            yield SPACE[network.version] + int(network.network_address), network.max_prefixlen - network.prefixlen
    for text in peer.addresses:
        if address := parse_address(text):
            yield SPACE[address.version] + int(address), 0
    if mac := peer.annotations.get(VTEP_MAC):
        yield SPACE["mac"] + int(mac.replace(":", ""), 16), 0
