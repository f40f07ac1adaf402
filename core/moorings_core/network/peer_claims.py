"""Which Nodes claim the same addresses or tunnel MAC. Pure."""

from bisect import bisect_left, insort
from collections.abc import Iterable, Iterator

from moorings_core.base.addresses import Address, Network, parse_address, parse_network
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

    def add(self, peer: Peer) -> None:
        """Note the claims of a Node that has none here."""
        self._of[peer.name] = tuple(_blocks(peer))
        for first, bits in self._of[peer.name]:
            insort(self._sorted, (first, bits, peer.name))

    def remove(self, name: str) -> None:
        """Forget the claims of a Node, if it has any."""
        for first, bits in self._of.pop(name, ()):
            del self._sorted[bisect_left(self._sorted, (first, bits, name))]

    def connected(self, names: Iterable[str]) -> set[str]:
        """Return these Nodes, those that share an address or MAC with them, and so on."""
        found = set(names)
        waiting, seen = list(found), set[Block]()
        while waiting:
            blocks = {(first, bits) for first, bits in self._of.get(waiting.pop(), ()) if not bits} - seen
            new = {name for block in blocks for name in self.exactly(*block)} - found
            seen |= blocks
            found |= new
            waiting += new
        return found

    def exactly(self, first: int, bits: int) -> Iterator[str]:
        """Yield the Nodes that claim a block."""
        return self._between((first, bits), (first, bits + 1))

    def within(self, first: int, bits: int) -> Iterator[str]:
        """Yield at least the Nodes that claim a block or a part of it."""
        return self._between((first, 0), (first + (1 << bits), 0))

    def _between(self, low: Block, high: Block) -> Iterator[str]:
        return (name for _, _, name in self._sorted[bisect_left(self._sorted, low) : bisect_left(self._sorted, high)])


def range_block(network: Network) -> Block:
    """Return the block of a range."""
    return SPACE[network.version] + int(network.network_address), network.max_prefixlen - network.prefixlen


def address_block(address: Address) -> Block:
    """Return the block of a single address."""
    return SPACE[address.version] + int(address), 0


def _blocks(peer: Peer) -> Iterator[Block]:
    for cidr in peer.pod_cidrs:
        if network := parse_network(cidr):
            yield range_block(network)
    for text in peer.addresses:
        if address := parse_address(text):
            yield address_block(address)
    if mac := peer.annotations.get(VTEP_MAC):
        yield SPACE["mac"] + int(mac.replace(":", ""), 16), 0
