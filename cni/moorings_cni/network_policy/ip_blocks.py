"""ipBlocks of policies, cut into intervals that do not overlap: all addresses of an interval are in the same ipBlocks. Pure."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass
from ipaddress import ip_address

from .model import IpBlock, Network

BITS = {4: 32, 6: 128}


@dataclass(frozen=True, slots=True)
class Interval:
    """Addresses from first to last, both included, as numbers, and the blocks that they are in: at least one."""

    first: int
    last: int
    blocks: frozenset[IpBlock]


class IpBlockIndex:
    """The pieces of one address family, to be found by address."""

    def __init__(self, blocks: Iterable[IpBlock], version: int) -> None:
        self.version = version
        self.pieces = _cut([block for block in blocks if block.cidr.version == version])
        self._firsts = [piece.first for piece in self.pieces]

    def at(self, address: str) -> frozenset[IpBlock]:
        """Return the blocks that an address of the family is in."""
        number = int(ip_address(address))
        index = bisect_right(self._firsts, number) - 1
        if index < 0 or self.pieces[index].last < number:
            return frozenset()
        return self.pieces[index].blocks


def _cut(blocks: Iterable[IpBlock]) -> list[Interval]:
    """Sweep over all bounds; blocks open and close at them, and what is excepted closes in between."""
    bounds: dict[int, list[tuple[IpBlock, int, int]]] = {}

    def note(block: IpBlock, network: Network, inside: int, outside: int) -> None:
        bounds.setdefault(int(network.network_address), []).append((block, inside, outside))
        bounds.setdefault(int(network.broadcast_address) + 1, []).append((block, -inside, -outside))

    for block in blocks:
        note(block, block.cidr, 1, 0)
        for part in block.excepted:
            note(block, part, 0, 1)
    depth: dict[IpBlock, tuple[int, int]] = {}
    pieces: list[Interval] = []
    open_: frozenset[IpBlock] = frozenset()
    start = 0
    for at in sorted(bounds):
        if open_:
            pieces.append(Interval(start, at - 1, open_))
        for block, inside, outside in bounds[at]:
            have = depth.get(block, (0, 0))
            depth[block] = (have[0] + inside, have[1] + outside)
            if depth[block] == (0, 0):
                del depth[block]
        open_, start = frozenset(b for b, (inside, outside) in depth.items() if inside and not outside), at
    return _merged(pieces)


def _merged(pieces: list[Interval]) -> list[Interval]:
    found: list[Interval] = []
    for piece in pieces:
        if found and found[-1].last + 1 == piece.first and found[-1].blocks == piece.blocks:
            found[-1] = Interval(found[-1].first, piece.last, piece.blocks)
        else:
            found.append(piece)
    return found
