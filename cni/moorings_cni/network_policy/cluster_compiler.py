"""ClusterNetworkPolicy compiler: keeps the sets and maps whose names start with `cluster_`. Pure.

It has classes of its own. With shared ones, a tenant's NetworkPolicies could multiply these elements until they no longer fit.
"""

from collections.abc import Callable, Iterable, Mapping
from itertools import chain

from moorings_core.kernel.nftables.element_diff import Element

from . import static_rules
from .cluster_decisions import Decisions, Profile
from .cluster_elements import PodElements
from .cluster_model import ADMIN, ALL_PODS, DENY, EVERYWHERE, ClusterPolicy, ClusterRule, DomainName, Node, NodeSelector, patterns_of
from .element_store import ElementStore
from .model import EGRESS, INGRESS, IpBlock, Pod
from .peer_classes import PeerClasses
from .pod_index import PodIndex
from .set_elements import POD_RANGES, SIDES, Class, Term

DENY_ALL = (ClusterRule("", DENY, EVERYWHERE),)
UNKNOWN_POD = ClusterPolicy("", ADMIN, 0, ALL_PODS, DENY_ALL, DENY_ALL)
"""For a pod that policies may select, while its labels or those of its namespace are not known"""
Pair = tuple[str, str]
"""The address of a pod of this node, and an address that it has resolved"""
Names = Mapping[str, bool]
"""The names that resolved to an address, and whether each still admits new connections"""


class ClusterCompiler:
    """is_isolated: whether a NetworkPolicy selects a pod in a direction."""

    def __init__(self, index: PodIndex, elements: ElementStore, is_isolated: Callable[[Pod, str], bool]) -> None:
        self._index = index
        self._elements = elements
        self._is_isolated = is_isolated
        self._pod_elements = PodElements(elements)
        self.peers: PeerClasses | None = None
        """Made with the first policy, since it holds every pod's address"""
        self.policies: dict[str, ClusterPolicy] = {}
        self.nodes: dict[str, Node] = {}
        self.problems: list[str] = []
        self.domain_names: dict[str, frozenset[DomainName]] = {}
        """By the address of a pod of this node, the names in its rules"""
        self.is_stale = False
        self._reason = ""
        self._in_effect: dict[str, ClusterPolicy] | None = None
        self._selections: dict[tuple[str, frozenset[tuple[str, str]]], list[ClusterPolicy]] = {}
        self._decisions: dict[Profile, Decisions] = {}
        self._places: dict[tuple[str, str], Decisions] = {}
        self._resolved: dict[str, dict[str, Names]] = {}
        """By resolved address, then by pod address"""
        self._stale_pairs: set[Pair] = set()
        self._pair_classes: dict[Element, Class] = {}
        self._links: dict[Element, bytes] = {}

    @property
    def has_subjects(self) -> bool:
        """Whether any rule applies to a pod of this node."""
        return bool(self._places)

    def set_policy(self, name: str, policy: ClusterPolicy | None) -> bool:
        """Store a policy; None: it is gone. Return whether that is a change."""
        if self.policies.get(name) == policy:
            return False
        if policy:
            self.policies[name] = policy
            self.peers = self.peers or PeerClasses(self._index, self._elements, static_rules.CLUSTER)
        else:
            del self.policies[name]
        self.set_closed("")
        return True

    def set_closed(self, reason: str) -> None:
        """Let all rules fail closed; without a reason, restore them."""
        self._reason = reason
        self._in_effect = None
        self.is_stale = True

    def set_node(self, name: str, node: Node | None) -> None:
        """Store a node; None: it is gone."""
        self.is_stale |= self.nodes.pop(name, None) != node
        if node:
            self.nodes[name] = node

    def namespace_changed(self, name: str, old: Mapping[str, str] | None, labels: Mapping[str, str] | None) -> None:
        """Follow a change of a namespace's labels."""
        if self.peers:
            self.peers.namespace_changed(name, old, labels)
            self._selections = {key: policies for key, policies in self._selections.items() if key[0] != name}
            self.is_stale |= any(key.namespace == name for key in self._index.local)

    def set_resolved(self, pair: Pair, names: Names) -> None:
        """Store the names under which a pod knows an address."""
        pod, address = pair
        pods = self._resolved.setdefault(address, {})
        pods[pod] = names
        if not names:
            del pods[pod]
        if not pods:
            del self._resolved[address]
        if self.peers:
            self._stale_pairs.add(pair)

    def advance(self, most: int) -> bool:
        """Do a part of the work of `update`, on at most so many pods; return whether some are left."""
        if not self.peers:
            return False
        if self.is_stale:
            self._read_rules(self.peers)
            self.is_stale = False
        self._mark_pairs(self.peers.advance(most))
        return bool(self.peers.stale_pods)

    def update(self) -> None:
        """Write the elements, after `advance` has finished. Raises ClusterTooLarge."""
        while self.peers and self._stale_pairs:
            self._classify_pair(self.peers, *self._stale_pairs.pop())
        if self.peers:
            self._pod_elements.update(self._places, self.peers.classes.numbers)

    def _read_rules(self, peers: PeerClasses) -> None:
        if self._in_effect is None:
            ordered = sorted(self.policies.values(), key=lambda policy: policy.precedence)
            self._in_effect = {policy.name: policy.closed(self._reason) if self._reason else policy for policy in ordered}
            problems = [f"ClusterNetworkPolicy {p.name} fails closed: {problem}" for p in ordered for problem in p.problems]
            self.problems = [f"all ClusterNetworkPolicies fail closed: {self._reason}"] if self._reason else problems
            self._selections = {}
            self._decisions = {}
        self._assign_decisions(self._in_effect)
        self._write_links()
        self.domain_names = {address: rules.domain_names for (_, address), rules in self._places.items() if rules.domain_names}
        terms = frozenset(chain.from_iterable(decisions.terms for decisions in self._decisions.values()))
        peers.set_terms(terms, {term: self._ranges(term) for term in terms if isinstance(term, NodeSelector) or term == POD_RANGES})
        self._mark_pairs(self._resolved)

    def _write_links(self) -> None:
        restricted = {address for (side, address), rules in self._places.items() if side == SIDES[EGRESS] and rules.has_deny}
        pods = (pod for pod in self._index.local.values() if not restricted.isdisjoint(pod.addresses))
        links = {(static_rules.CLUSTER_LINKS, static_rules.link_key(link)): b"" for pod in pods for link in pod.links}
        self._elements.replace(self._links, links)
        self._links = links

    def _assign_decisions(self, policies: Mapping[str, ClusterPolicy]) -> None:
        known, self._decisions = self._decisions, {}
        selections, self._selections = self._selections, {}
        self._places = {}
        for key, local in self._index.local.items():
            labels = self._index.namespaces.get(key.namespace)
            pod = self._index.wired(key) if labels is not None else None
            selection = (key.namespace, frozenset(pod.labels.items() if pod else ()))
            if pod is None:
                selected = [policy for policy in policies.values() if labels is None or policy.subject.covers(key.namespace, labels)]
            elif selection in selections:
                selected = self._selections[selection] = selections[selection]
            else:
                selected = [policy for policy in policies.values() if policy.subject.matches(pod, labels)]
                self._selections[selection] = selections[selection] = selected
            for direction, side in SIDES.items():
                if profile := self._profile(pod, direction, selected):
                    if profile not in known:
                        known[profile] = Decisions(profile, (policies.get(name, UNKNOWN_POD) for name in profile.policies))
                    self._decisions[profile] = known[profile]
                    self._places |= {(side, address): known[profile] for address in local.addresses}

    def _profile(self, pod: Pod | None, direction: str, selected: Iterable[ClusterPolicy]) -> Profile | None:
        names = tuple(policy.name for policy in selected if (policy.egress if direction == EGRESS else policy.ingress))
        if not names:
            return None
        if pod is None:
            return Profile(direction, (UNKNOWN_POD.name,), False)
        return Profile(direction, names, self._is_isolated(pod, direction), pod.ports if direction == INGRESS else ())

    def _ranges(self, term: Term) -> list[IpBlock]:
        if isinstance(term, NodeSelector):
            return [block for node in self.nodes.values() if term.labels.matches(node.labels) for block in node.addresses]
        return [block for node in self.nodes.values() for block in node.pod_ranges]

    def _mark_pairs(self, addresses: Iterable[str]) -> None:
        self._stale_pairs.update((pod, address) for address in addresses for pod in self._resolved.get(address, ()))

    def _classify_pair(self, peers: PeerClasses, pod: str, address: str) -> None:
        """For the pod that resolved it, an address has the matching domain names in its class, too."""
        names = self._resolved.get(address, {}).get(pod, {})
        version, packed = static_rules.address(address)
        for kind, valid in (("resolved", [name for name, is_fresh in names.items() if is_fresh]), ("connected", list(names))):
            element = (f"{static_rules.CLUSTER}{kind}{version}", static_rules.address(pod)[1] + packed)
            matching = self.domain_names.get(pod, frozenset()).intersection(chain.from_iterable(map(patterns_of, valid)))
            members = peers.class_of(address) | matching if matching else frozenset()
            number = peers.classes.take(members)
            peers.classes.give(self._pair_classes.pop(element, frozenset()))
            if members:
                self._pair_classes[element] = members
            self._elements.put(element, static_rules.class_key(number) if number else None)
