"""Indexes that find the pods which a peer of a policy may mean. They may return more, never fewer. Pure.

Every agent has them for all pods of the cluster, so they hold little more than references.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Collection, Hashable, Iterable, Iterator
from itertools import chain
from typing import Generic, TypeVar

from moorings_core.base.scheme.selectors import LabelSelector, Requirement

from . import static_rules
from .ip_blocks import IpBlockIndex
from .model import IpBlock

K = TypeVar("K", bound=Hashable)
Pairs = Iterable[tuple[str, str]]


class LabelIndex(Generic[K]):
    """Names by label. A single name is kept in a tuple, and more in a dict: both are smaller than a set."""

    def __init__(self) -> None:
        self._names: dict[str, dict[str, tuple[K] | dict[K, None]]] = {}
        self._counts: dict[str, int] = {}
        """How many names have each label, of any value"""

    def replace(self, name: K, old: Pairs, new: Pairs) -> None:
        """Take in a change of labels."""
        before, after = set(old), set(new)
        for label, value in before - after:
            self._remove(name, label, value)
        for label, value in after - before:
            self._add(name, label, value)

    def having(self, label: str, value: str) -> Collection[K]:
        """Return the names with a label."""
        return self._names.get(label, {}).get(value, ())

    def narrowed(self, selector: LabelSelector, among: Iterable[K], count: int) -> Iterable[K]:
        """Return the names that meet a selector's rarest requirement, or `among`, which has up to `count` names, if that is less."""
        rarest = min((each for each in selector.requirements if each.operator in ("In", "Exists")), key=self._count, default=None)
        if rarest is None or self._count(rarest) >= count:
            return among
        values = rarest.values if rarest.operator == "In" else self._names.get(rarest.key, ())
        return chain.from_iterable(self.having(rarest.key, value) for value in values)

    def _count(self, requirement: Requirement) -> int:
        if requirement.operator == "Exists":
            return self._counts.get(requirement.key, 0)
        return sum(len(self.having(requirement.key, value)) for value in requirement.values)

    def _add(self, name: K, label: str, value: str) -> None:
        self._counts[label] = self._counts.get(label, 0) + 1
        names = self._names.setdefault(label, {}).get(value)
        if isinstance(names, dict):
            names[name] = None
        else:
            self._names[label][value] = dict.fromkeys((*names, name)) if names else (name,)

    def _remove(self, name: K, label: str, value: str) -> None:
        self._counts[label] -= 1
        names = self._names[label][value]
        if isinstance(names, dict) and len(names) > 1:
            del names[name]
        elif self._counts[label]:
            del self._names[label][value]
        else:
            del self._names[label], self._counts[label]


class AddressIndex:
    """Addresses in pages: those of a page differ only in their last byte."""

    def __init__(self) -> None:
        self._pages: dict[tuple[int, int], list[str]] = {}
        self._sorted: list[tuple[int, int]] = []

    def add(self, address: str) -> None:
        """Take in an address that is not there."""
        page = _page(address)
        if page not in self._pages:
            insort(self._sorted, page)
        self._pages.setdefault(page, []).append(address)

    def remove(self, address: str) -> None:
        """Take back `add`."""
        page = _page(address)
        self._pages[page].remove(address)
        if not self._pages[page]:
            del self._pages[page], self._sorted[bisect_left(self._sorted, page)]

    def near(self, block: IpBlock) -> Iterator[str]:
        """Yield the addresses of the pages that a block overlaps."""
        version = block.cidr.version
        for piece in IpBlockIndex([block], version).pieces:
            first, end = bisect_left(self._sorted, (version, piece.first >> 8)), bisect_right(self._sorted, (version, piece.last >> 8))
            for page in self._sorted[first:end]:
                yield from self._pages[page]


def _page(address: str) -> tuple[int, int]:
    version, packed = static_rules.address(address)
    return version, int.from_bytes(packed[:-1])
