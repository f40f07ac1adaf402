"""Lists of members, such as the targets of a group, computed from single changes of nodes. Pure."""

import hashlib
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.ports.objects import Object, name_of


class Member(NamedTuple):
    """An entry of a list. zone: where it counts towards the limit."""

    name: str
    zone: str = ""


class MemberChange(NamedTuple):
    """The names to add to a list and to remove from it."""

    added: Sequence[str]
    removed: Sequence[str]


@dataclass(frozen=True, slots=True, eq=False)
class MemberRule:
    """How a field of a spec, a sorted list of names, follows from the nodes.

    member_of: returns None for a node that is left out. most: members in a zone; of more, those with the lowest `rank` are taken.
    """

    field: str
    member_of: Callable[[Object], Member | None]
    most: int | None = None
    seed: str = ""

    def rank(self, name: str) -> bytes:
        """Return a fixed place in a random order, so that a node that comes or goes displaces at most one other."""
        return hashlib.sha256(f"{self.seed}{name}".encode()).digest()

    def select(self, nodes: Iterable[Object]) -> list[str]:
        """Return the whole list."""
        zones = defaultdict[str, set[str]](set)
        for member in filter(None, map(self.member_of, nodes)):
            zones[member.zone].add(member.name)
        return sorted({name for names in zones.values() for name in self._limited(names)})

    def _limited(self, names: set[str]) -> Iterable[str]:
        return names if self.most is None or len(names) <= self.most else sorted(names, key=self.rank)[: self.most]


class MemberIndex:
    """Says how `MemberRule.select` changes with some nodes."""

    def __init__(self, rule: MemberRule, nodes: Iterable[Object]) -> None:
        self._rule = rule
        self._members = {name_of(node): member for node in nodes if (member := rule.member_of(node))}
        self._nodes = Counter(self._members.values())
        """Several Nodes may name one machine"""
        self._ranked = defaultdict[str, list[str]](list)
        for member in sorted(self._nodes, key=lambda each: rule.rank(each.name)):
            self._ranked[member.zone].append(member.name)

    def change(self, nodes: Mapping[str, Object | None]) -> MemberChange:
        """Take in nodes by name, None for those that are gone."""
        sums = Counter[str]()
        for name, node in nodes.items():
            if old := self._members.pop(name, None):
                sums.subtract(self._remove(old))
            if node is not None and (new := self._rule.member_of(node)):
                self._members[name] = new
                sums.update(self._add(new))
        return MemberChange(sorted(+sums), sorted(-sums))

    def _add(self, member: Member) -> Mapping[str, int]:
        self._nodes[member] += 1
        if self._nodes[member] > 1:
            return {}
        ranked, place = self._place(member)
        ranked.insert(place, member.name)
        return self._effect(ranked, place)

    def _remove(self, member: Member) -> Mapping[str, int]:
        self._nodes[member] -= 1
        if self._nodes[member]:
            return {}
        ranked, place = self._place(member)
        effect = self._effect(ranked, place)
        del ranked[place], self._nodes[member]
        return effect

    def _place(self, member: Member) -> tuple[list[str], int]:
        ranked = self._ranked[member.zone]
        return ranked, bisect_left(ranked, self._rule.rank(member.name), key=self._rule.rank)

    def _effect(self, ranked: Sequence[str], place: int) -> Mapping[str, int]:
        """Return what the list gains (1) and loses (-1) by having the candidate at a place."""
        most = self._rule.most
        if most is None or len(ranked) <= most:
            return {ranked[place]: 1}
        return {ranked[place]: 1, ranked[most]: -1} if place < most else {}
