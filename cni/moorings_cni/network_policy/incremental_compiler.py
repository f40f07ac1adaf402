"""NetworkPolicy compiler: pods, namespaces, policies and this node's attachments become set elements, incrementally. Pure.

A pod that comes or goes costs its own address; a policy or a pod of this node costs what is derived from the rules. The state
depends on what is known alone, not on the order in which it came.
"""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain

from moorings_core.kernel.nftables.element_diff import Changes, Element
from moorings_core.ports.objects import Key

from . import static_rules
from .counters import Counters, PolicyCounter, counters_of
from .ip_blocks import BITS, IpBlockIndex
from .label_groups import LabelGroups
from .model import PROTOCOLS, IpBlock, Peer, Pod, Policy, Selector
from .peer_index import AddressIndex, LabelIndex
from .set_elements import CLOSED, SIDES, Class, Entries, NamedPortPeers, Suffix, Term, entries, peer_terms, suffixes
from .size_limits import MAX_ELEMENTS, RANGE_COST, TooLarge, within_limits

NAMES = {number: name for name, number in PROTOCOLS.items()}


@dataclass(frozen=True, slots=True)
class LocalPod:
    """A pod that is wired on this node; uid is what its runtime says."""

    uid: str
    addresses: tuple[str, ...]


class Compiler:
    """What is known, and the elements that follow from it. Computing them raises TooLarge until enough namespaces are closed."""

    def __init__(self) -> None:
        self._pods: dict[Key, Pod] = {}
        self._by_namespace: defaultdict[str, LabelGroups] = defaultdict(LabelGroups)
        self._namespaces: dict[str, Mapping[str, str]] = {}
        self._pod_labels, self._namespace_labels = LabelIndex[Key](), LabelIndex[str]()
        self._ports, self._addresses = LabelIndex[Key](), AddressIndex()
        self._policies: dict[str, dict[Key, Policy]] = {}
        self._in_effect: dict[str, dict[Key, Policy]] = {}
        self.closed: dict[str, str] = {}
        """Namespaces whose policies allow nothing on this node, with the reason"""
        self.problems: list[str] = []
        """The policies in the namespaces of this node's pods whose rules were dropped"""
        self._local: dict[Key, LocalPod] = {}
        self._rules: dict[Key, dict[str, Entries | None]] = {}
        self._terms: Class = frozenset()
        self._blocks = {version: IpBlockIndex((), version) for version in BITS}
        self._classes = _Classes()
        self._of_pod: dict[Key, dict[str, Class]] = {}
        self._claims: dict[str, dict[Key, int]] = {}
        self._of_local: dict[Element, bytes] = {}
        self._pieces: dict[Element, bytes] = {}
        self._piece_classes: list[Class] = []
        self._elements = _Elements()
        self._stale_rules, self._stale_pods = False, set[Key]()
        self._expanded: dict[Class, int] | None = None
        """The classes by which the present rules were expanded"""

    @property
    def has_policies(self) -> bool:
        """Whether there is any policy."""
        return bool(self._policies)

    def policies(self, namespace: str) -> Mapping[Key, Policy]:
        """Return a namespace's policies as they are enforced."""
        if namespace in self._policies and namespace not in self._in_effect:
            reason = self.closed.get(namespace)
            limited = within_limits(self._policies[namespace].values())
            self._in_effect[namespace] = {policy.key: policy.closed(reason) if reason else policy for policy in limited}
        return self._in_effect.get(namespace, {})

    def set_closed(self, namespace: str, reason: str) -> None:
        """Let a namespace's policies allow nothing until one of them changes; without a reason, restore them."""
        if reason:
            self.closed[namespace] = reason
        else:
            self.closed.pop(namespace, None)
        self._in_effect.pop(namespace, None)
        self._stale_rules = True

    def demand(self) -> Counter[str]:
        """Return by namespace the size of the policies of all its pods on this node, where there is any."""
        sizes = Counter[str]()
        for key, local in self._local.items():
            if pod := self._known(key, local):
                sizes[key.namespace] += sum(policy.size for policy in self.policies(key.namespace).values() if policy.selects(pod))
        return +sizes

    def set_policy(self, key: Key, policy: Policy | None) -> None:
        """Take in what a policy is now; None: it is gone."""
        mine = self._policies.setdefault(key.namespace, {})
        if mine.get(key) != policy:
            self.set_closed(key.namespace, "")
        if policy is not None:
            mine[key] = policy
        else:
            mine.pop(key, None)
        if not mine:
            del self._policies[key.namespace]

    def set_namespace(self, name: str, labels: Mapping[str, str] | None) -> None:
        """Take in a namespace's labels; None: it is gone."""
        old = self._namespaces.get(name)
        if old == labels:
            return
        self._namespace_labels.replace(name, (old or {}).items(), (labels or {}).items())
        if labels is None:
            del self._namespaces[name]
        else:
            self._namespaces[name] = labels
        for peer in map(_peer, self._terms):
            if isinstance(peer, Selector) and peer.covers(name, old) != peer.covers(name, labels):
                self._stale_pods.update(self._candidates(peer, [name]))

    def set_pod(self, key: Key, pod: Pod | None) -> None:
        """Take in what a pod is now; None: it is gone, or none of ours."""
        old = self._pods.get(key)
        if old == pod:
            return
        self._pod_labels.replace(key, old.labels.items() if old else (), pod.labels.items() if pod else ())
        self._ports.replace(key, _port_names(old), _port_names(pod))
        mine = self._by_namespace[key.namespace]
        if old is not None:
            mine.remove(key, old.labels)
        if pod is None:
            del self._pods[key]
            if not mine:
                del self._by_namespace[key.namespace]
        else:
            self._pods[key] = pod
            mine.add(key, pod.labels)
        self._stale_pods.add(key)
        self._stale_rules |= key in self._local

    def set_local(self, key: Key, local: LocalPod | None) -> None:
        """Take in that a pod is wired on this node with these addresses, or (None) is not any more."""
        if self._local.get(key) == local:
            return
        if local is None:
            del self._local[key]
        else:
            self._local[key] = local
        self._stale_rules = True
        self._stale_pods.add(key)

    def count(self, counters: Counters) -> Iterator[PolicyCounter]:
        """Yield what each policy has allowed to and denied each pod of this node, read off the elements' counters."""
        for key, local in self._local.items():
            pod = self._known(key, local)
            for direction, side in SIDES.items() if pod else ():
                mine = [p for p in self.policies(key.namespace).values() if pod and direction in p.types and p.selects(pod)]
                for policy in mine:
                    own = suffixes(entries(pod, [policy], direction) or CLOSED, self._classes.numbers) if pod else []
                    found = [counters_of(counters, side, *static_rules.address(a), own) for a in local.addresses]
                    yield PolicyCounter(policy.key, key, direction, sum(a for a, _ in found), sum(d for _, d in found))

    def elements(self) -> dict[str, dict[bytes, bytes]]:
        """Return every element by set."""
        self._update()
        return self._elements.by_set()

    def changes(self) -> Changes:
        """Return what is to be changed since the last time."""
        self._update()
        return self._elements.take()

    def advance(self, most: int) -> bool:
        """Do a part of the work of `changes`, on at most so many pods; return whether some are left."""
        if self._stale_rules:
            self._read_rules()
            self._stale_rules, self._expanded = False, None
        for _ in range(min(most, len(self._stale_pods))):
            self._classify(self._stale_pods.pop())
        self._stale_pods = self._stale_pods or set()  # an emptied set keeps its size
        return bool(self._stale_pods)

    def _update(self) -> None:
        self.advance(sys.maxsize)
        if self._expanded != self._classes.numbers:
            self._expand()
            self._expanded = dict(self._classes.numbers)

    def _read_rules(self) -> None:
        """Find out what each pod of this node may, and what has to be known about peers for that."""
        if self.demand().total() > MAX_ELEMENTS:
            raise TooLarge
        in_use = (policy for namespace in {key.namespace for key in self._local} for policy in self.policies(namespace).values())
        self.problems = sorted(f"NetworkPolicy {policy.key} allows nothing: {policy.problem}" for policy in in_use if policy.problem)
        self._rules = {key: self._rules_of(key, local) for key, local in self._local.items()}
        wanted = peer_terms(one for rules in self._rules.values() for one in rules.values() if one is not None)
        changed = wanted ^ self._terms
        self._terms = wanted
        if not changed:
            return
        blocks = {block for term in changed if isinstance(block := _peer(term), IpBlock)}
        if blocks:
            self._cut(blocks)
        for term in changed:
            self._stale_pods.update(self._concerned(term))

    def _concerned(self, term: Term) -> Iterable[Key]:
        """Return at least the pods that meet a term. Those that met it before a change of their own are stale anyway."""
        if isinstance(term, NamedPortPeers):
            return self._ports.having(NAMES[term.protocol], term.name) if term.peer is None else self._concerned(term.peer)
        if isinstance(term, IpBlock):
            return chain.from_iterable(map(self._claims.__getitem__, self._addresses.near(term)))
        if term.namespaces is None:
            return self._candidates(term, [term.namespace])
        if not term.namespaces:
            return self._narrowed(term, self._by_namespace.values(), len(self._pods))
        names = self._namespace_labels.narrowed(term.namespaces, self._namespaces, len(self._namespaces))
        return self._candidates(term, (name for name in names if term.covers(name, self._namespaces[name])))

    def _candidates(self, peer: Selector, namespaces: Iterable[str]) -> Iterable[Key]:
        within = [self._by_namespace[name] for name in namespaces if name in self._by_namespace]
        return self._narrowed(peer, within, sum(map(len, within)))

    def _narrowed(self, peer: Selector, within: Iterable[LabelGroups], count: int) -> Iterable[Key]:
        return self._pod_labels.narrowed(peer.pods, chain.from_iterable(each.not_excluded(peer.pods) for each in within), count)

    def _rules_of(self, key: Key, local: LocalPod) -> dict[str, Entries | None]:
        if not self.policies(key.namespace):
            return dict.fromkeys(SIDES, None)
        pod = self._known(key, local)
        if pod is None:  # what it may is not known: nothing
            return dict.fromkeys(SIDES, CLOSED)
        return {direction: entries(pod, self.policies(key.namespace).values(), direction) for direction in SIDES}

    def _known(self, key: Key, local: LocalPod) -> Pod | None:
        """Return the pod that is wired here: one of the same name that came after it is another."""
        pod = self._pods.get(key)
        return pod if pod is not None and (not local.uid or local.uid in pod.uids) else None

    def _cut(self, changed: set[IpBlock]) -> None:
        peers = {_peer(term) for term in self._terms}
        for version in BITS:
            if not any(block.cidr.version == version for block in changed):
                continue
            self._blocks[version] = IpBlockIndex((p for p in peers if isinstance(p, IpBlock)), version)
        old, self._piece_classes = self._piece_classes, []
        fresh: dict[Element, bytes] = {}
        for version, blocks in self._blocks.items():
            for piece in blocks.pieces:
                members: Class = frozenset(piece.blocks)
                self._piece_classes.append(members)
                fresh |= _bounds(version, piece.first, piece.last, self._classes.take(members))
        for members in old:
            self._classes.give(members)
        self._elements.replace(self._pieces, fresh)
        self._pieces = fresh

    def _classify(self, key: Key) -> None:
        """See to the classes of a pod's addresses."""
        pod, local = self._pods.get(key), self._local.get(key)
        addresses = pod.addresses if pod else ()
        if pod and local and self._known(key, local):
            addresses = tuple(dict.fromkeys((*local.addresses, *addresses)))
        fresh: dict[str, Class] = {}
        shared = self._met(pod) if pod and addresses else frozenset()
        for address in addresses:
            fresh[address] = self._class_at(pod, address, shared) if pod else frozenset()
        old = self._of_pod.pop(key, {})
        for address, members in fresh.items():
            if address not in self._claims:
                self._addresses.add(address)
            self._claims.setdefault(address, {})[key] = self._classes.take(members)
        for address, members in old.items():
            self._classes.give(members)
            if address not in fresh:
                self._claims[address].pop(key, None)
        if fresh:
            self._of_pod[key] = fresh
        for address in fresh.keys() | old.keys():
            self._award(address)

    def _met(self, pod: Pod) -> Class:
        """Return the selectors that a pod meets."""
        labels = self._namespaces.get(pod.key.namespace)
        peers = {peer for term in self._terms if isinstance(peer := _peer(term), Selector)}
        return frozenset(peer for peer in peers if peer.matches(pod, labels))

    def _class_at(self, pod: Pod | None, address: str, selectors: Class) -> Class:
        found: set[Term] = {*selectors, *self._blocks[6 if ":" in address else 4].at(address)}
        met = found & self._terms
        for term in self._terms:
            if isinstance(term, NamedPortPeers) and pod and (term.peer is None or term.peer in found):
                met |= {term._replace(number=number) for number in pod.numbers(term.name, NAMES[term.protocol])}
        return frozenset(met)

    def _award(self, address: str) -> None:
        """Give an address the class of the pod that has it: where two say so, of the one on this node, then of the later name."""
        claims = self._claims[address]
        version, packed = static_rules.address(address)
        if not claims:
            del self._claims[address]
            self._addresses.remove(address)
        winner = max(claims, key=lambda key: (address in self._addresses_here(key), key), default=None)
        number = claims[winner] if winner is not None else 0
        self._elements.put((f"peer{version}", packed), static_rules.class_key(number) if number else None)

    def _addresses_here(self, key: Key) -> tuple[str, ...]:
        local = self._local.get(key)
        return local.addresses if local else ()

    def _expand(self) -> None:
        """All pods' elements are replaced together: those of an address that passes from one pod to the next are the same."""
        users = defaultdict[Entries, list[tuple[str, str]]](list)
        for key, rules in self._rules.items():
            for direction, allowed in rules.items():
                if allowed is not None:
                    users[allowed] += [(SIDES[direction], address) for address in self._local[key].addresses]
        fresh: dict[Element, bytes] = {}
        cost = 0
        for allowed, places in users.items():
            expanded = suffixes(allowed, self._classes.numbers)
            cost += len(places) * sum(RANGE_COST if high else 1 for _, _, high in expanded)
            if cost > MAX_ELEMENTS:
                raise TooLarge
            for side, address in places:
                fresh |= _pod_elements(side, address, expanded)
        self._elements.replace(self._of_local, fresh)
        self._of_local = fresh


class _Classes:
    """The classes in use and their numbers, which count from 1; the empty class is 0 and never counted."""

    def __init__(self) -> None:
        self.numbers: dict[Class, int] = {}
        self._uses: dict[Class, int] = {}
        self._free: list[int] = []

    def take(self, members: Class) -> int:
        """Use a class once more and return its number."""
        if not members:
            return 0
        self._uses[members] = self._uses.get(members, 0) + 1
        if members not in self.numbers:
            self.numbers[members] = self._free.pop() if self._free else len(self.numbers) + 1
        return self.numbers[members]

    def give(self, members: Class) -> None:
        """Use a class once less."""
        if not members:
            return
        self._uses[members] -= 1
        if not self._uses[members]:
            del self._uses[members]
            self._free.append(self.numbers.pop(members))


class _Elements:
    """The elements, and which of them were touched since they were last taken."""

    def __init__(self) -> None:
        self._now: defaultdict[str, dict[bytes, bytes]] = defaultdict(dict)
        self._before: dict[Element, bytes | None] = {}

    def put(self, element: Element, data: bytes | None) -> None:
        """Let an element be; None: not be."""
        name, key = element
        self._before.setdefault(element, self._now[name].get(key))
        if data is None:
            self._now[name].pop(key, None)
        else:
            self._now[name][key] = data

    def replace(self, old: Iterable[Element], fresh: Mapping[Element, bytes]) -> None:
        """Let the fresh elements be in the place of the old ones."""
        for element in old:
            if element not in fresh:
                self.put(element, None)
        for element, data in fresh.items():
            self.put(element, data)

    def by_set(self) -> dict[str, dict[bytes, bytes]]:
        """Return all, and forget what was touched."""
        self._before = {}
        return {name: dict(items) for name, items in self._now.items() if items}

    def take(self) -> Changes:
        """Return what was touched, and forget it."""
        changes = Changes()
        for element, before in self._before.items():
            changes.replace(element, before, self._now[element[0]].get(element[1]))
        for name in {name for name in (*changes.add, *changes.delete) if static_rules.is_whole(name)}:
            now = self._now[name]
            added = {key for (owner, key), data in self._before.items() if owner == name and data is None}
            gone = {key for (owner, key), data in self._before.items() if owner == name and data is not None}
            static_rules.rewrite(changes, name, now, (now.keys() - added) | gone)
        self._before = {}
        return changes


def _peer(term: Term) -> Peer | None:
    return term.peer if isinstance(term, NamedPortPeers) else term


def _port_names(pod: Pod | None) -> list[tuple[str, str]]:
    return [(port.protocol, port.name) for port in pod.ports] if pod else []


def _pod_elements(side: str, address: str, allowed: Iterable[Suffix]) -> dict[Element, bytes]:
    version, packed = static_rules.address(address)
    found: dict[Element, bytes] = {
        (f"{side}{version}", packed): b"", (f"{side}_drop{version}", packed): b"", (f"self{version}", packed * 2): b""
    }  # fmt: skip
    for kind, low, high in allowed:
        found[f"{side}_{kind}{version}", packed + low + (packed + high if high else b"")] = b""
    return found


def _bounds(version: int, first: int, last: int, number: int) -> dict[Element, bytes]:
    """Return what an interval is to the kernel: where it begins, and (unless that is past all addresses) where it has ended."""
    name, length = f"block{version}", BITS[version] // 8
    found = {(name, first.to_bytes(length, "big") + b"\0"): static_rules.class_key(number)}
    if last + 1 < 1 << BITS[version]:
        found[name, (last + 1).to_bytes(length, "big") + b"\1"] = b""
    return found
