"""Gives each address a class: the set of terms (peers of policies) that it matches. Keeps the maps `peer`, `listener` and `block`. Pure.

A pod that comes or goes costs only its own addresses, and a new term only the pods that it may match.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import chain

from moorings_core.kernel.nftables.element_diff import Element
from moorings_core.ports.objects import Key

from . import static_rules
from .element_store import ElementStore
from .gateway_elements import GatewayElements, port_elements
from .ip_blocks import BITS, IpBlockIndex
from .model import PROTOCOLS, IpBlock, Pod, Selector
from .peer_index import AddressIndex
from .pod_index import PodIndex
from .set_elements import Class, NamedPortPeers, Term

NAMES = {number: name for name, number in PROTOCOLS.items()}
Ranges = Mapping[Term, Iterable[IpBlock]]
"""Terms that stand for address ranges which may change, such as the addresses of some nodes"""


class PeerClasses:
    """The classes of addresses for one set of terms. prefix: of the names of its maps."""

    def __init__(self, index: PodIndex, elements: ElementStore, prefix: str = "") -> None:
        self._index = index
        self._elements = elements
        self._prefix = prefix
        self.classes = ClassNumbers()
        self.terms: Class = frozenset()
        self.stale_pods = set(index.pods)
        self._selectors: list[Selector] = []
        self._covering: dict[str, list[Selector]] = {}
        """By namespace, the selectors that cover it"""
        self._named_ports: list[NamedPortPeers] = []
        self._block_terms: dict[IpBlock, set[Term]] = {}
        self._blocks = {version: IpBlockIndex((), version) for version in BITS}
        self._addresses = AddressIndex()
        self._of_pod: dict[Key, dict[str, Class]] = {}
        self._claims: dict[str, dict[Key, int]] = {}
        self._pieces: dict[Element, bytes] = {}
        self._piece_classes: list[Class] = []
        self._listeners = GatewayElements(elements)
        self._listener_classes: dict[Key, list[Class]] = {}
        """By gateway, its classes at its node's addresses"""

    def namespace_changed(self, name: str, old: Mapping[str, str] | None, labels: Mapping[str, str] | None) -> None:
        """Mark the pods whose classes a namespace's new labels may change."""
        self._covering.pop(name, None)
        for peer in self._selectors:
            if peer.covers(name, old) != peer.covers(name, labels):
                self.stale_pods.update(self._index.in_namespaces(peer, [name]))

    def set_terms(self, terms: Class, ranges: Ranges | None = None) -> None:
        """Classify by these terms from now on."""
        changed = terms ^ self.terms
        if not changed and not ranges:
            return
        self.terms = terms
        peers = set(map(_peer, terms))
        self._selectors = [peer for peer in peers if isinstance(peer, Selector)]
        self._covering = {}
        self._named_ports = [term for term in terms if isinstance(term, NamedPortPeers)]
        self._set_blocks({peer: (peer,) for peer in peers if isinstance(peer, IpBlock)} | dict(ranges or {}))
        self.stale_pods.update(self._listener_classes)  # the index of addresses lacks those of their nodes
        for term in changed:
            self.stale_pods.update(self._concerned(term))

    def advance(self, most: int) -> set[str]:
        """Classify at most so many stale pods; return their old and new addresses."""
        addresses: set[str] = set()
        for _ in range(min(most, len(self.stale_pods))):
            addresses |= self._classify(self.stale_pods.pop())
        self.stale_pods = self.stale_pods or set()  # an emptied set keeps its size
        return addresses

    def class_of(self, address: str) -> Class:
        """Return the class that the kernel finds for an address."""
        owner = self._owner(address)
        return (self._of_pod[owner][address] if owner else None) or self._in_blocks(address)

    def _concerned(self, term: Term | None) -> Iterable[Key]:
        """Return at least the pods that meet a term. Those that met it before a change of their own are stale anyway."""
        if isinstance(term, NamedPortPeers):
            return self._index.with_port(NAMES[term.protocol], term.name) if term.peer is None else self._concerned(term.peer)
        if isinstance(term, IpBlock):
            return chain.from_iterable(map(self._claims.__getitem__, self._addresses.near(term)))
        return self._index.selected_by(term) if isinstance(term, Selector) else ()

    def _set_blocks(self, ranges: Ranges) -> None:
        block_terms = defaultdict[IpBlock, set[Term]](set)
        for term, blocks in ranges.items():
            for block in blocks:
                block_terms[block].add(term)
        changed = {block for block in chain(block_terms, self._block_terms) if block_terms.get(block) != self._block_terms.get(block)}
        self._block_terms = dict(block_terms)
        for version in {block.cidr.version for block in changed}:
            self._blocks[version] = IpBlockIndex(block_terms, version)
        for block in changed:
            self.stale_pods.update(self._concerned(block))
        if changed:
            self._write_blocks()

    def _write_blocks(self) -> None:
        old, self._piece_classes = self._piece_classes, []
        fresh: dict[Element, bytes] = {}
        for version, blocks in self._blocks.items():
            for piece in blocks.pieces:
                members = self._terms_of(piece.blocks)
                self._piece_classes.append(members)
                fresh |= _bounds(f"{self._prefix}block{version}", BITS[version], piece.first, piece.last, self.classes.take(members))
        for members in old:
            self.classes.give(members)
        self._elements.replace(self._pieces, fresh)
        self._pieces = fresh

    def _terms_of(self, blocks: Iterable[IpBlock]) -> Class:
        return frozenset(term for block in blocks for term in self._block_terms[block])

    def _in_blocks(self, address: str) -> Class:
        return self._terms_of(self._blocks[6 if ":" in address else 4].at(address))

    def _classify(self, key: Key) -> set[str]:
        pod = self._index.pods.get(key)
        if key in self._listener_classes or (pod and pod.node_addresses):
            self._classify_listeners(key, pod)
        fresh = self._classes_of(pod) if pod else {}
        old = self._of_pod.pop(key, {})
        for address, members in fresh.items():
            if address not in self._claims:
                self._addresses.add(address)
            self._claims.setdefault(address, {})[key] = self.classes.take(members)
        for address, members in old.items():
            self.classes.give(members)
            if address not in fresh:
                self._claims[address].pop(key, None)
        if fresh:
            self._of_pod[key] = fresh
        addresses = fresh.keys() | old.keys()
        for address in addresses:
            self._award(address)
        return addresses

    def _classify_listeners(self, key: Key, gateway: Pod | None) -> None:
        old = self._listener_classes.pop(key, [])
        fresh: dict[Element, bytes] = {}
        if gateway:
            classes = {address: self._class_at(gateway, address, self._met(gateway)) for address in gateway.node_addresses}
            self._listener_classes[key] = list(classes.values())
            for address, members in classes.items():
                if number := self.classes.take(members):
                    fresh |= dict.fromkeys(port_elements(f"{self._prefix}listener", gateway, address), static_rules.class_key(number))
        for members in old:
            self.classes.give(members)
        self._listeners.replace(key, fresh)

    def _classes_of(self, pod: Pod) -> dict[str, Class]:
        addresses = (*(self._addresses_here(pod.key) if self._index.wired(pod.key) else ()), *pod.addresses)
        selectors = self._met(pod) if addresses else []
        return {address: self._class_at(pod, address, selectors) for address in dict.fromkeys(addresses)}

    def _met(self, pod: Pod) -> list[Selector]:
        """Return the selectors that a pod meets."""
        namespace = pod.key.namespace
        if namespace not in self._covering:
            labels = self._index.namespaces.get(namespace)
            self._covering[namespace] = [peer for peer in self._selectors if peer.covers(namespace, labels)]
        return [peer for peer in self._covering[namespace] if peer.pods.matches(pod.labels)]

    def _class_at(self, pod: Pod, address: str, selectors: Iterable[Selector]) -> Class:
        peers = set[Term](selectors).union(*map(self._in_blocks, pod.aliases(address)))
        met = peers & self.terms
        for term in self._named_ports:
            if term.peer is None or term.peer in peers:
                met |= {term._replace(number=number) for number in pod.numbers(term.name, NAMES[term.protocol])}
        return frozenset(met)

    def _award(self, address: str) -> None:
        """Give an address the class of the pod that has it."""
        owner = self._owner(address)
        number = self._claims[address][owner] if owner else 0
        if not owner:
            del self._claims[address]
            self._addresses.remove(address)
        version, packed = static_rules.address(address)
        self._elements.put((f"{self._prefix}peer{version}", packed), static_rules.class_key(number) if number else None)

    def _owner(self, address: str) -> Key | None:
        """Of two pods that claim an address, the one on this node has it, or else the one with the later name."""
        return max(self._claims.get(address, ()), key=lambda key: (address in self._addresses_here(key), key), default=None)

    def _addresses_here(self, key: Key) -> tuple[str, ...]:
        local = self._index.local.get(key)
        return local.addresses if local else ()


class ClassNumbers:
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


def _peer(term: Term) -> Term | None:
    return term.peer if isinstance(term, NamedPortPeers) else term


def _bounds(name: str, bits: int, first: int, last: int, number: int) -> dict[Element, bytes]:
    """Return what an interval is to the kernel: where it begins, and (unless that is past all addresses) where it has ended."""
    bounds = {(name, first.to_bytes(bits // 8, "big") + b"\0"): static_rules.class_key(number)}
    if last + 1 < 1 << bits:
        bounds[name, (last + 1).to_bytes(bits // 8, "big") + b"\1"] = b""
    return bounds
