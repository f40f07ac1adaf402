"""Which Node holds which pod range, where the claims of Nodes overlap. Pure.

Claims are granted in the order of their ranks, unless they overlap one that was granted before. As two ranges are either apart or nested,
that is the same as: a claim is granted if it is the first of all within its range, and no range around it is granted. So the first claim
within each block is kept, in a binary tree, and a decision does not look at the other claims.
"""

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Collection, Iterator
from typing import NamedTuple

from .peer_claims import Block

MAX_BITS = 128


class RangeClaim(NamedTuple):
    """A Node's claim to a pod range; the lowest rank comes first."""

    rank: tuple[object, ...]
    node: str
    block: Block


class RangeHolders:
    """The claims to pod ranges that are valid by themselves."""

    def __init__(self) -> None:
        self._claims: dict[Block, list[RangeClaim]] = {}
        self._first_within: dict[Block, RangeClaim] = {}
        self._sizes: Counter[int] = Counter()

    def add(self, claim: RangeClaim) -> None:
        """Take in a claim."""
        insort(self._claims.setdefault(claim.block, []), claim)
        self._sizes[claim.block[1]] += 1
        self._update_from(claim.block)

    def replace(self, old: Collection[RangeClaim], new: Collection[RangeClaim]) -> dict[Block, bool]:
        """Exchange claims. Return the blocks with another holder now, and whether that also goes for everything within them."""
        before = {block: self.holder(block) for claim in (*old, *new) for block in (claim.block, *self._around(claim.block))}
        for claim in old:
            self._remove(claim)
        for claim in new:
            self.add(claim)
        holders = {block: (was, now) for block, was in before.items() if (now := self.holder(block)) != was}
        return {block: any(claim and claim.block == block for claim in both) for block, both in holders.items()}

    def _remove(self, claim: RangeClaim) -> None:
        rivals = self._claims[claim.block]
        del rivals[bisect_left(rivals, claim)]
        if not rivals:
            del self._claims[claim.block]
        self._sizes -= Counter([claim.block[1]])
        self._update_from(claim.block)

    def holder(self, block: Block) -> RangeClaim | None:
        """Return the first of the granted claims that overlap a block."""
        for wider in self._around(block):
            if (claim := self._first_within[wider]).block == wider:
                return claim
        return self._first_within.get(block)

    def _around(self, block: Block) -> Iterator[Block]:
        """Yield the claimed blocks that cover a smaller one, the widest first."""
        wider = (_widened(block, bits) for bits in sorted(self._sizes, reverse=True) if bits > block[1])
        return filter(self._claims.__contains__, wider)

    def _update_from(self, changed: Block) -> None:
        for bits in range(changed[1], MAX_BITS + 1):
            block = _widened(changed, bits)
            below = filter(None, map(self._first_within.get, _halves(*block)))
            first = min((*self._claims.get(block, ())[:1], *below), default=None)
            if first == self._first_within.get(block):
                return
            if first is None:
                del self._first_within[block]
            else:
                self._first_within[block] = first


def _widened(block: Block, bits: int) -> Block:
    return block[0] >> bits << bits, bits


def _halves(first: int, bits: int) -> tuple[Block, ...]:
    return ((first, bits - 1), (first + (1 << bits - 1), bits - 1)) if bits else ()
