"""NetworkPolicies, pods and namespaces as the policy code sees them: parsed once from API objects, immutable, comparable. Pure.

Source: networking.k8s.io/v1 NetworkPolicy, as upstream's API describes it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network, IPv6Network, ip_address
from typing import NamedTuple

from moorings_core.base.addresses import parse_address, parse_network
from moorings_core.base.log import get_logger
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.ports.objects import Key, Object, key_of, spec_of, status_of

log = get_logger(__name__)
INGRESS = "Ingress"
EGRESS = "Egress"
PROTOCOLS = {"TCP": 6, "UDP": 17, "SCTP": 132}
LAST_PORT = 65535
CONFIG_HASH = "kubernetes.io/config.hash"
MIRROR = "kubernetes.io/config.mirror"
UNREADABLE = (AttributeError, KeyError, TypeError, ValueError)
Network = IPv4Network | IPv6Network


class NamedPort(NamedTuple):
    """A port of a container that has a name."""

    name: str
    protocol: str
    number: int


@dataclass(frozen=True, slots=True)
class Pod:
    """A pod as policies see it. uids: all that a runtime may know it by (a static pod's differs from its mirror's)."""

    key: Key
    uids: frozenset[str]
    labels: Mapping[str, str]
    addresses: tuple[str, ...] = ()
    ports: tuple[NamedPort, ...] = ()
    node_addresses: tuple[str, ...] = ()
    node_ports: tuple[int, ...] = ()
    """Only of a gateway, which listens at its node's addresses: see `gateway_pods`"""

    def aliases(self, address: str) -> list[str]:
        """Return the addresses by which address ranges match it when a packet has one of them. Only a gateway has several."""
        if not self.node_addresses:
            return [address]
        return [other for other in (*self.addresses, *self.node_addresses) if (":" in other) == (":" in address)]

    def numbers(self, name: str, protocol: str) -> list[int]:
        """Return the ports that a name stands for."""
        return [port.number for port in self.ports if port.name == name and port.protocol == protocol]


@dataclass(frozen=True, slots=True)
class Selector:
    """A peer by labels: the pods selected in one namespace, or (namespaces given) in every namespace selected."""

    namespace: str
    namespaces: LabelSelector | None
    pods: LabelSelector

    def matches(self, pod: Pod, namespace_labels: Mapping[str, str] | None) -> bool:
        """Whether a pod is meant."""
        return self.covers(pod.key.namespace, namespace_labels) and self.pods.matches(pod.labels)

    def covers(self, namespace: str, labels: Mapping[str, str] | None) -> bool:
        """Whether a namespace is meant; one that is not known (yet) is selected by nothing."""
        if self.namespaces is None:
            return namespace == self.namespace
        return labels is not None and self.namespaces.matches(labels)


@dataclass(frozen=True, slots=True)
class IpBlock:
    """A peer by address: cidr without what is excepted."""

    cidr: Network
    excepted: tuple[Network, ...] = ()
    _hash: int = field(init=False, repr=False, compare=False)
    """Computed once: a block is hashed for each interval that its exceptions cut it into"""

    def __post_init__(self) -> None:
        object.__setattr__(self, "_hash", hash((self.cidr, self.excepted)))

    def __hash__(self) -> int:
        return self._hash

    def matches(self, address: str) -> bool:
        """Whether an address is meant."""
        ip = ip_address(address)
        inside = ip.version == self.cidr.version and ip in self.cidr
        return inside and not any(ip in part for part in self.excepted)


Peer = Selector | IpBlock
NOTHING = IpBlock(IPv4Network("0.0.0.0/32"), (IPv4Network("0.0.0.0/32"),))
"""A peer that matches no address."""


@dataclass(frozen=True, slots=True)
class Port:
    """Ports of a protocol: a range of numbers, or the name of a port of the destination pod."""

    protocol: str
    first: int = 0
    last: int = LAST_PORT
    name: str = ""


@dataclass(frozen=True, slots=True)
class Rule:
    """What is allowed: without peers every peer, without ports every port and protocol."""

    peers: tuple[Peer, ...] = ()
    ports: tuple[Port, ...] = ()


@dataclass(frozen=True, slots=True)
class Policy:
    """A NetworkPolicy. types holds the directions in which it isolates the pods that it selects."""

    key: Key
    pods: LabelSelector
    types: frozenset[str]
    ingress: tuple[Rule, ...] = ()
    egress: tuple[Rule, ...] = ()
    problem: str = ""
    """Why its rules were dropped"""

    @property
    def size(self) -> int:
        """The number of pairs of a peer and a port in its rules."""
        return sum(max(len(rule.peers), 1) * max(len(rule.ports), 1) for rule in (*self.ingress, *self.egress))

    def closed(self, problem: str) -> Policy:
        """Return a policy that isolates the same pods and allows nothing."""
        return replace(self, ingress=(), egress=(), problem=self.problem or problem)

    def rules(self, direction: str) -> tuple[Rule, ...]:
        """Return what it allows in a direction."""
        return self.ingress if direction == INGRESS else self.egress

    def selects(self, pod: Pod) -> bool:
        """Whether it is about a pod."""
        return pod.key.namespace == self.key.namespace and self.pods.matches(pod.labels)


def policy_of(obj: Object) -> Policy:
    """Return the policy that an API object says.

    One that is invalid or has a newer API's fields in its rules allows nothing. If it is unclear which pods or directions it isolates,
    it isolates all of its namespace.
    """
    key = key_of(obj)
    spec = spec_of(obj)
    policy = Policy(key, from_label_selector({}), frozenset({INGRESS, EGRESS}))
    try:
        policy = replace(policy, pods=label_selector_of(spec.get("podSelector") or {}))
        types = spec.get("policyTypes") or [INGRESS, *([EGRESS] if spec.get("egress") else [])]
        require_known(types, INGRESS, EGRESS)
        policy = replace(policy, types=frozenset(types))
        ingress = tuple(_rule(rule, "from", key.namespace) for rule in spec.get("ingress") or ())
        egress = tuple(_rule(rule, "to", key.namespace) for rule in spec.get("egress") or ())
    except UNREADABLE as error:
        return policy.closed(f"it is invalid or unsupported: {str(error)[:100]}")
    return replace(policy, ingress=ingress, egress=egress)


def require_known(names: Iterable[str], *known: str) -> None:
    """Raise ValueError for a field or value that is not known."""
    if unknown := set(names).difference(known):
        raise ValueError(f"{min(unknown)!r} is unknown")


def label_selector_of(selector: Object) -> LabelSelector:
    """Return a selector. Raises ValueError, also for an unknown field."""
    require_known(selector, "matchLabels", "matchExpressions")
    return from_label_selector(selector)


def _rule(rule: Object, side: str, namespace: str) -> Rule:
    require_known(rule, side, "ports")
    return Rule(tuple(_peer(peer, namespace) for peer in rule.get(side) or ()), tuple(_port(port) for port in rule.get("ports") or ()))


def _peer(peer: Object, namespace: str) -> Peer:
    require_known(peer, "ipBlock", "podSelector", "namespaceSelector")
    if block := peer.get("ipBlock"):
        require_known(block, "cidr", "except")
        return _block(str(block["cidr"]), [str(part) for part in block.get("except") or ()])
    if peer.get("podSelector") is None and peer.get("namespaceSelector") is None:
        raise ValueError("a peer is empty")
    pods = label_selector_of(peer.get("podSelector") or {})
    if peer.get("namespaceSelector") is None:
        return Selector(namespace, None, pods)
    return Selector("", label_selector_of(peer["namespaceSelector"]), pods)


def _block(cidr: str, excepted: list[str]) -> IpBlock:
    """Return a block; one that cannot be read whole allows nothing, as its exceptions would be allowed otherwise."""
    whole, parts = parse_network(cidr), [parse_network(part) for part in excepted]
    if whole is None or any(part is None or part.version != whole.version for part in parts):
        log.warning("ipBlock of a NetworkPolicy cannot be read, it allows nothing", cidr=cidr, excepted=",".join(excepted))
        return NOTHING
    return IpBlock(whole, tuple(part for part in parts if part))


def _port(port: Object) -> Port:
    require_known(port, "protocol", "port", "endPort")
    protocol, number = str(port.get("protocol") or "TCP"), port.get("port")
    if number is None:
        return Port(protocol)
    if number and isinstance(number, str):
        return Port(protocol, 0, 0, number)
    last = int(port.get("endPort") or number)
    if not 0 <= int(number) <= last <= LAST_PORT:
        raise ValueError(f"{number} to {last} is not a range of ports")
    return Port(protocol, int(number), last)


def pod_of(obj: Object) -> Pod | None:
    """Return a pod as policies see it; None where they do not: on the node's network, or with its containers ended."""
    spec, status, metadata = spec_of(obj), status_of(obj), obj["metadata"]
    if spec.get("hostNetwork") or status.get("phase") in ("Succeeded", "Failed"):
        return None
    annotations = metadata.get("annotations") or {}
    uids = {str(metadata.get("uid", "")), *(annotations[a] for a in (CONFIG_HASH, MIRROR) if a in annotations)}
    addresses = tuple(str(ip) for item in status.get("podIPs") or () if (ip := parse_address(str(item.get("ip") or ""))))
    return Pod(key_of(obj), frozenset(uids), metadata.get("labels") or {}, addresses, tuple(_named_ports(spec)))


def _named_ports(spec: Object) -> Iterable[NamedPort]:
    sidecars = [c for c in spec.get("initContainers") or () if c.get("restartPolicy") == "Always"]
    for container in [*(spec.get("containers") or ()), *sidecars]:
        for port in container.get("ports") or ():
            if port.get("name") and 0 < int(port.get("containerPort") or 0) <= LAST_PORT:
                yield NamedPort(str(port["name"]), str(port.get("protocol") or "TCP"), int(port["containerPort"]))
