"""NetworkPolicy compiler: pods, namespaces, policies and this node's attachments become set elements, incrementally. Pure.

A pod that comes or goes costs its own address; a policy or a pod of this node costs what is derived from the rules. The state
depends on what is known alone, not on the order in which it came.
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping

from moorings_core.kernel.nftables.element_diff import Changes, Element
from moorings_core.ports.objects import Key

from . import static_rules
from .cluster_compiler import ClusterCompiler
from .cluster_model import ClusterPolicy
from .counters import Counters, PolicyCounter, counters_of
from .element_store import ElementStore
from .gateway_elements import GatewayElements, location_elements
from .model import Pod, Policy
from .peer_classes import PeerClasses
from .pod_index import LocalPod, PodIndex
from .set_elements import CLOSED, SIDES, Class, Entries, Suffix, entries, peer_terms, suffixes
from .size_limits import MAX_ELEMENTS, RANGE_COST, TooLarge, within_limits

CLUSTER_WIDE = ""
"""In place of a namespace: the ClusterNetworkPolicies"""


class Compiler:
    """What is known, and the elements that follow from it. Computing them raises TooLarge until enough namespaces are closed."""

    def __init__(self) -> None:
        self._index = PodIndex()
        self._elements = ElementStore()
        self._peers = PeerClasses(self._index, self._elements)
        self.cluster = ClusterCompiler(self._index, self._elements, self._is_isolated)
        self._policies: dict[str, dict[Key, Policy]] = {}
        self._in_effect: dict[str, dict[Key, Policy]] = {}
        self.closed: dict[str, str] = {}
        """Namespaces whose policies allow nothing on this node, with the reason"""
        self.problems: list[str] = []
        """The policies in the namespaces of this node's pods whose rules were dropped"""
        self._rules: dict[Key, dict[str, Entries | None]] = {}
        self._of_local: dict[Element, bytes] = {}
        self._stale_rules = False
        self._expanded: dict[Class, int] | None = None
        """The classes by which the present rules were expanded"""
        self._gateways: dict[Key, dict[Element, bytes]] = {}
        self._gateway_elements = GatewayElements(self._elements)
        self.has_subjects = False
        """Whether any policy applies to a pod of this node, as of the last `elements` or `changes`"""

    @property
    def has_policies(self) -> bool:
        """Whether there is any policy."""
        return bool(self._policies or self.cluster.policies)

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
        if namespace == CLUSTER_WIDE:
            self.cluster.set_closed(reason)
        else:
            self._in_effect.pop(namespace, None)
            self._stale_rules = True

    def demand(self) -> Counter[str]:
        """Return by namespace the size of the policies of all its pods on this node, where there is any."""
        sizes = Counter[str]()
        for key in self._index.local:
            if pod := self._index.wired(key):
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

    def set_cluster_policy(self, name: str, policy: ClusterPolicy | None) -> None:
        """Store a ClusterNetworkPolicy; None: it is gone."""
        if self.cluster.set_policy(name, policy):
            self.closed.pop(CLUSTER_WIDE, None)

    def set_namespace(self, name: str, labels: Mapping[str, str] | None) -> None:
        """Take in a namespace's labels; None: it is gone."""
        old = self._index.namespaces.get(name)
        if old == labels:
            return
        self._index.set_namespace(name, labels)
        self._peers.namespace_changed(name, old, labels)
        self.cluster.namespace_changed(name, old, labels)

    def set_pod(self, key: Key, pod: Pod | None) -> None:
        """Take in what a pod is now; None: it is gone, or none of ours."""
        if self._index.pods.get(key) == pod:
            return
        self._index.set_pod(key, pod)
        self._mark_stale(key)
        self._stale_rules |= key in self._index.local

    def set_gateway(self, key: Key, gateway: Pod | None, *, is_own: bool) -> None:
        """Store the gateway of a node; None: it has none."""
        self.set_pod(key, gateway)
        self._gateways.pop(key, None)
        if gateway:
            self._gateways[key] = location_elements(gateway, is_own=is_own)
        self._write_gateway(key)

    def _write_gateway(self, key: Key) -> None:
        self._gateway_elements.replace(key, self._gateways.get(key, {}) if self.has_subjects else {})

    def set_local(self, key: Key, local: LocalPod | None) -> None:
        """Take in that a pod is wired on this node with these addresses, or (None) is not any more."""
        if self._index.local.get(key) == local:
            return
        if local is None:
            del self._index.local[key]
        else:
            self._index.local[key] = local
        self._stale_rules = True
        self._mark_stale(key)

    def _mark_stale(self, key: Key) -> None:
        self._peers.stale_pods.add(key)
        if self.cluster.peers:
            self.cluster.peers.stale_pods.add(key)

    def _is_isolated(self, pod: Pod, direction: str) -> bool:
        return any(direction in policy.types and policy.selects(pod) for policy in self.policies(pod.key.namespace).values())

    def count(self, counters: Counters) -> Iterator[PolicyCounter]:
        """Yield what each policy has allowed to and denied each pod of this node, read off the elements' counters."""
        for key, local in self._index.local.items():
            pod = self._index.wired(key)
            for direction, side in SIDES.items() if pod else ():
                mine = [p for p in self.policies(key.namespace).values() if pod and direction in p.types and p.selects(pod)]
                for policy in mine:
                    own = suffixes(entries(pod, [policy], direction) or CLOSED, self._peers.classes.numbers) if pod else []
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
            self.cluster.is_stale = True
        self._peers.advance(most)
        return self.cluster.advance(most) or bool(self._peers.stale_pods)

    def _update(self) -> None:
        self.advance(sys.maxsize)
        if self._expanded != self._peers.classes.numbers:
            self._expand()
            self._expanded = dict(self._peers.classes.numbers)
        self.cluster.update()
        has_subjects = bool(self._of_local) or self.cluster.has_subjects
        if has_subjects != self.has_subjects:
            self.has_subjects = has_subjects
            for key in self._gateways:
                self._write_gateway(key)

    def _read_rules(self) -> None:
        """Find out what each pod of this node may, and what has to be known about peers for that."""
        if self.demand().total() > MAX_ELEMENTS:
            raise TooLarge
        in_use = (policy for namespace in {key.namespace for key in self._index.local} for policy in self.policies(namespace).values())
        self.problems = sorted(f"NetworkPolicy {policy.key} allows nothing: {policy.problem}" for policy in in_use if policy.problem)
        self._rules = {key: self._rules_of(key) for key in self._index.local}
        self._peers.set_terms(peer_terms(one for rules in self._rules.values() for one in rules.values() if one is not None))

    def _rules_of(self, key: Key) -> dict[str, Entries | None]:
        if not self.policies(key.namespace):
            return dict.fromkeys(SIDES, None)
        pod = self._index.wired(key)
        if pod is None:  # what it may is not known: nothing
            return dict.fromkeys(SIDES, CLOSED)
        return {direction: entries(pod, self.policies(key.namespace).values(), direction) for direction in SIDES}

    def _expand(self) -> None:
        """All pods' elements are replaced together: those of an address that passes from one pod to the next are the same."""
        users = defaultdict[Entries, list[tuple[str, str]]](list)
        for key, rules in self._rules.items():
            for direction, allowed in rules.items():
                if allowed is not None:
                    users[allowed] += [(SIDES[direction], address) for address in self._index.local[key].addresses]
        fresh: dict[Element, bytes] = {}
        cost = 0
        for allowed, places in users.items():
            expanded = suffixes(allowed, self._peers.classes.numbers)
            cost += len(places) * sum(RANGE_COST if high else 1 for _, _, high in expanded)
            if cost > MAX_ELEMENTS:
                raise TooLarge
            for side, address in places:
                fresh |= _pod_elements(side, address, expanded)
        self._elements.replace(self._of_local, fresh)
        self._of_local = fresh


def _pod_elements(side: str, address: str, allowed: Iterable[Suffix]) -> dict[Element, bytes]:
    version, packed = static_rules.address(address)
    found: dict[Element, bytes] = {
        (f"{side}{version}", packed): b"", (f"{side}_drop{version}", packed): b"", (f"self{version}", packed * 2): b""
    }  # fmt: skip
    for kind, low, high in allowed:
        found[f"{side}_{kind}{version}", packed + low + (packed + high if high else b"")] = b""
    return found
