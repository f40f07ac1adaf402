"""ClusterNetworkPolicies and Nodes as the policy code sees them: parsed once from API objects, immutable, comparable. Pure.

Source: sigs.k8s.io/network-policy-api v0.3.1, apis/v1beta1/clusternetworkpolicy_types.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from ipaddress import ip_network

from moorings_core.base.addresses import parse_address, parse_network
from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.client.resources import CLUSTER_NETWORK_POLICIES
from moorings_core.network import peers
from moorings_core.ports.objects import Object, labels_of, name_of, spec_of, status_of

from .model import INGRESS, LAST_PORT, PROTOCOLS, UNREADABLE, IpBlock, Port, Selector, label_selector_of, require_known

VERSIONS = CLUSTER_NETWORK_POLICIES
CLUSTER_POLICIES = VERSIONS[0]
GROUP = CLUSTER_POLICIES.group
ADMIN = "Admin"
BASELINE = "Baseline"
ACCEPT = "Accept"
DENY = "Deny"
PASS = "Pass"
ALL_PODS = Selector("", LabelSelector(), LabelSelector())
EVERYWHERE = (IpBlock(ip_network("0.0.0.0/0")), IpBlock(ip_network("::/0")))


@dataclass(frozen=True, slots=True)
class NodeSelector:
    """A peer: the addresses of the nodes that have some labels."""

    labels: LabelSelector


@dataclass(frozen=True, slots=True)
class DomainName:
    """A peer: the addresses that a pod was given for a name. The pattern is in lower case, without a final dot, and may start with `*.`."""

    pattern: str


ClusterPeer = Selector | IpBlock | NodeSelector | DomainName


@dataclass(frozen=True, slots=True)
class ClusterRule:
    """One ordered rule. Without peers it matches nothing; without ports it matches every port and protocol."""

    name: str
    action: str
    peers: tuple[ClusterPeer, ...]
    ports: tuple[Port, ...] = ()
    problem: str = ""
    """Why it is not what was written"""


@dataclass(frozen=True, slots=True)
class ClusterPolicy:
    """A ClusterNetworkPolicy."""

    name: str
    tier: str
    priority: int
    subject: Selector
    ingress: tuple[ClusterRule, ...] = ()
    egress: tuple[ClusterRule, ...] = ()

    @property
    def precedence(self) -> tuple[bool, int, str]:
        """The sort key. The API leaves the order of equal priorities open; by name it is the same on all nodes."""
        return self.tier != ADMIN, self.priority, self.name

    @property
    def problems(self) -> list[str]:
        """Why rules are not enforced as written."""
        return list(dict.fromkeys(rule.problem for rule in (*self.ingress, *self.egress) if rule.problem))

    def rules(self, direction: str) -> tuple[ClusterRule, ...]:
        """Return its rules for a direction, in order."""
        return self.ingress if direction == INGRESS else self.egress

    def closed(self, problem: str) -> ClusterPolicy:
        """Return a policy whose rules all fail closed."""
        ingress, egress = (tuple(_closed(rule.name, rule.action, problem) for rule in rules) for rules in (self.ingress, self.egress))
        return replace(self, ingress=ingress, egress=egress)


@dataclass(frozen=True, slots=True)
class Node:
    """A Node as policies see it. pod_ranges lack their first address, which tunnels use as the node's own."""

    labels: Mapping[str, str]
    addresses: tuple[IpBlock, ...]
    pod_ranges: tuple[IpBlock, ...] = ()


def patterns_of(name: str) -> set[DomainName]:
    """Return every peer that matches a name: the name itself, and a wildcard for each of its parents."""
    labels = _normal(name).split(".")
    return {DomainName(".".join(labels)), *(DomainName(".".join(("*", *labels[start:]))) for start in range(1, len(labels)))}


def node_of(obj: Object) -> Node:
    """Return what policies need of a Node."""
    listed = (parse_address(str(item.get("address") or "")) for item in status_of(obj).get("addresses") or ())
    ranges = map(ip_network, peers.read(obj).peer.pod_cidrs)
    return Node(
        labels_of(obj),
        tuple(IpBlock(ip_network(address)) for address in listed if address),
        tuple(IpBlock(cidr, (ip_network(cidr.network_address),)) for cidr in ranges),
    )


def cluster_policy_of(obj: Object) -> ClusterPolicy:
    """Return the policy of an API object. What can't be read fails closed; if that is the subject, the policy applies to all pods."""
    spec = spec_of(obj)
    ingress, egress = (_rules(spec.get(field) or (), side) for field, side in (("ingress", "from"), ("egress", "to")))
    policy = ClusterPolicy(name_of(obj), ADMIN, 0, ALL_PODS, ingress, egress)
    try:
        require_known([spec["tier"]], ADMIN, BASELINE)
        policy = replace(policy, tier=spec["tier"], priority=int(spec["priority"]))
        policy = replace(policy, subject=_pods(*_only_field(spec["subject"], "namespaces", "pods")))
        require_known(spec, "tier", "priority", "subject", "ingress", "egress")
    except UNREADABLE as error:
        return policy.closed(f"it is invalid or unsupported: {str(error)[:100]}")
    return policy


def _rules(rules: Iterable[Object], side: str) -> tuple[ClusterRule, ...]:
    return tuple(_rule(rule, side, str(rule.get("name") or f"#{number}")) for number, rule in enumerate(rules, 1))


def _rule(rule: Object, side: str, name: str) -> ClusterRule:
    action = str(rule.get("action"))
    try:
        require_known(rule, "name", "action", side, "protocols")
        require_known([action], ACCEPT, DENY, PASS)
        targets = tuple(peer for entry in rule[side] for peer in _peers(entry, side))
        if not targets:
            raise ValueError("it has no peer")
        if action != ACCEPT and any(isinstance(peer, DomainName) for peer in targets):
            raise ValueError("domainNames work only with Accept")
        return ClusterRule(name, action, targets, tuple(port for entry in rule.get("protocols") or () for port in _ports(entry)))
    except UNREADABLE as error:
        return _closed(name, action, f"rule {name} is invalid or unsupported: {str(error)[:100]}")


def _closed(name: str, action: str, problem: str) -> ClusterRule:
    """As the API defines failing closed: an Accept rule matches nothing, and any other rule denies everything."""
    return ClusterRule(name, ACCEPT, (), problem=problem) if action == ACCEPT else ClusterRule(name, DENY, EVERYWHERE, problem=problem)


def _only_field(union: Object, *known: str) -> tuple[str, Object]:
    """An API server drops the fields that its CRD lacks, so a union of a newer version arrives empty."""
    require_known(union, *known)
    if len(union) != 1:
        raise ValueError(f"expected exactly one of {', '.join(known)}")
    return next(iter(union.items()))


def _pods(field: str, value: Object) -> Selector:
    if field == "namespaces":
        return replace(ALL_PODS, namespaces=label_selector_of(value))
    require_known(value, "namespaceSelector", "podSelector")
    return Selector("", label_selector_of(value.get("namespaceSelector") or {}), label_selector_of(value["podSelector"]))


def _peers(peer: Object, side: str) -> Iterator[ClusterPeer]:
    field, value = _only_field(peer, "namespaces", "pods", *(("nodes", "networks", "domainNames") if side == "to" else ()))
    if field == "nodes":
        yield NodeSelector(label_selector_of(value))
    elif field == "domainNames":
        yield from (DomainName(_normal(name)) for name in value)
    elif field == "networks":
        yield from map(_network, value)
    else:
        yield _pods(field, value)


def _normal(name: str) -> str:
    return name.lower().removesuffix(".")


def _network(cidr: str) -> IpBlock:
    network = parse_network(cidr)
    if network is None:
        raise ValueError(f"{cidr!r} is not an address range")
    return IpBlock(network)


def _ports(protocol: Object) -> list[Port]:
    field, value = _only_field(protocol, "tcp", "udp", "sctp", "destinationNamedPort")
    if field == "destinationNamedPort":
        return [Port(name, 0, 0, str(value)) for name in PROTOCOLS]
    port = _only_field(value, "destinationPort")[1]
    field, value = _only_field(port, "number", "range")
    first, last = (value["start"], value["end"]) if field == "range" else (port["number"], port["number"])
    if not 0 < first <= last <= LAST_PORT:
        raise ValueError(f"{first} to {last} is not a range of ports")
    return [Port(next(iter(protocol)).upper(), first, last)]
