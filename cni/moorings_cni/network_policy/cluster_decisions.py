"""Turns the ordered rules of ClusterNetworkPolicies into one decision for each class of peers, protocol and port. Pure.

The order is resolved here, so the kernel needs the same few lookups for any number of policies. One table serves both tiers:
Baseline applies only to pods that no NetworkPolicy isolates, and for those it directly follows Admin.
"""

import heapq
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from .cluster_model import ACCEPT, ADMIN, ALL_PODS, BASELINE, DENY, PASS, ClusterPeer, ClusterPolicy, ClusterRule, DomainName
from .model import EGRESS, PROTOCOLS, NamedPort, Selector
from .set_elements import POD_RANGES, Class, NamedPortPeers, Term


class Ports(NamedTuple):
    """A range of ports; protocol 0 stands for all traffic."""

    protocol: int
    first: int = 0
    last: int = 0


class Step(NamedTuple):
    """What a rule does for some ports. A lower order comes first."""

    order: int
    tier: str
    action: str
    ports: tuple[Ports, ...]


ALL_TRAFFIC = Ports(0)
Row = tuple[tuple[Ports, str], ...]
"""The actions for one class. Port ranges do not overlap, and override ALL_TRAFFIC; PASS leaves the decision to NetworkPolicies"""


@dataclass(frozen=True, slots=True)
class Profile:
    """Everything that a pod's decisions in one direction depend on. Replicas have the same one, and share the work."""

    direction: str
    policies: tuple[str, ...]
    is_isolated: bool
    """Whether a NetworkPolicy selects the pod"""
    named_ports: tuple[NamedPort, ...] = ()


class Decisions:
    """The rules of a profile, by the terms that they match. policies: in order of precedence."""

    def __init__(self, profile: Profile, policies: Iterable[ClusterPolicy]) -> None:
        self._profile = profile
        self._steps = defaultdict[Term, list[Step]](list)
        self._rows: dict[Class, Row] = {}
        rules = ((policy.tier, rule) for policy in policies for rule in policy.rules(profile.direction))
        for order, (tier, rule) in enumerate(rules):
            if tier == ADMIN or not profile.is_isolated:
                self._add(Step(order, tier, rule.action, tuple(self._numbered(rule))), rule)
        self.terms = frozenset({*self._steps, *([ALL_PODS] if POD_RANGES in self._steps else ())})
        self.domain_names = frozenset(term for term in self.terms if isinstance(term, DomainName))
        self.has_deny = any(step.action == DENY for steps in self._steps.values() for step in steps)

    def _numbered(self, rule: ClusterRule) -> Iterator[Ports]:
        if not rule.ports:
            yield ALL_TRAFFIC
        for port in rule.ports:
            if not port.name:
                yield Ports(PROTOCOLS[port.protocol], port.first, port.last)
            for own in self._profile.named_ports:
                if (own.name, own.protocol) == (port.name, port.protocol):
                    yield Ports(PROTOCOLS[port.protocol], own.number, own.number)

    def _add(self, step: Step, rule: ClusterRule) -> None:
        names = [port for port in rule.ports if port.name and self._profile.direction == EGRESS]
        for peer in rule.peers:
            self._steps[peer].append(step)
            if not isinstance(peer, Selector):
                continue
            for port in names:
                self._steps[NamedPortPeers(peer, port.name, PROTOCOLS[port.protocol])].append(step)
        if denies_unknown_pods(rule.action, rule.peers):
            self._steps[POD_RANGES].append(step._replace(ports=(ALL_TRAFFIC,)) if names else step)

    def rows(self, classes: Iterable[Class]) -> dict[Class, Row]:
        """Return the actions for each class. Only those of new classes are computed."""
        self._rows = {members: self._rows[members] if members in self._rows else self._row(members) for members in classes}
        return self._rows

    def _matching(self, members: Class) -> Iterator[Step]:
        for term in members:
            if isinstance(term, NamedPortPeers):
                ports = (Ports(term.protocol, term.number, term.number),)
                yield from (step._replace(ports=ports) for step in self._steps.get(term._replace(number=0), ()))
            elif term != POD_RANGES or ALL_PODS not in members:
                yield from self._steps.get(term, ())

    def _row(self, members: Class) -> Row:
        by_protocol = defaultdict[int, list[tuple[Ports, Step]]](list)
        for step in self._matching(members):
            for ports in step.ports:
                by_protocol[ports.protocol].append((ports, step))
        general = sorted(step for _, step in by_protocol.pop(0, ()))
        general = [*{step.tier: step for step in reversed(general)}.values()]
        default = self._action(general)
        row = [] if default == PASS else [(ALL_TRAFFIC, default)]
        for ranges in by_protocol.values():
            for ports, steps in _first_matches(ranges):
                if (action := self._action([*steps, *general])) != default:
                    _append(row, ports, action)
        return tuple(row)

    def _action(self, steps: Sequence[Step]) -> str:
        """For a pod without NetworkPolicies, passing accepts too, and needs no element."""
        for tier in (ADMIN, BASELINE):
            step = min((step for step in steps if step.tier == tier), default=None)
            if step and step.action != PASS:
                return PASS if step.action == ACCEPT and not self._profile.is_isolated else step.action
        return PASS


def denies_unknown_pods(action: str, peers: Iterable[ClusterPeer]) -> bool:
    """Whether a rule matches addresses in the nodes' pod ranges that no known pod has.

    A pod sends before its address is in the API. Without this it would get past every Deny that selects it until then.
    """
    return action == DENY and any(isinstance(peer, Selector) for peer in peers)


def _first_matches(ranges: list[tuple[Ports, Step]]) -> Iterator[tuple[Ports, list[Step]]]:
    """Cut overlapping ranges of one protocol into pieces, each with the first step of each tier that covers it."""
    protocol = ranges[0][0].protocol
    waiting = sorted(ranges, reverse=True)
    bounds = sorted({bound for ports, _ in ranges for bound in (ports.first, ports.last + 1)})
    heaps: dict[str, list[tuple[Step, int]]] = {ADMIN: [], BASELINE: []}
    for first, end in pairwise(bounds):
        while waiting and waiting[-1][0].first == first:
            ports, step = waiting.pop()
            heapq.heappush(heaps[step.tier], (step, ports.last))
        for heap in heaps.values():
            while heap and heap[0][1] < first:
                heapq.heappop(heap)
        yield Ports(protocol, first, end - 1), [heap[0][0] for heap in heaps.values() if heap]


def _append(row: list[tuple[Ports, str]], ports: Ports, action: str) -> None:
    """Join a range to the one before it. Single ports stay single: the kernel finds them fastest."""
    if row and row[-1][1] == action:
        before = row[-1][0]
        if (before.protocol, before.last + 1) == (ports.protocol, ports.first) and ports.last - before.first > 1:
            row[-1] = (before._replace(last=ports.last), action)
            return
    row.append((ports, action))
