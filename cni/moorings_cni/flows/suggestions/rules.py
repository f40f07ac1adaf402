"""Decides which rules admit a namespace's traffic, and says where they are not exact. Pure."""

from collections import defaultdict
from dataclasses import dataclass, field, replace
from ipaddress import ip_network

from moorings_cni.network_policy.model import EGRESS, INGRESS, PROTOCOLS
from moorings_core.ports import dns, gateway
from moorings_core.ports.objects import Key

from .traffic import Conversation, End, Traffic
from .workloads import Workload, Workloads

DNS_SERVICE = f"{dns.NAMESPACE}/{dns.NAME}"


@dataclass(frozen=True, slots=True, order=True)
class Peer:
    """An address, or the pods of a namespace that have some labels."""

    cidr: str = ""
    namespace: str = ""
    labels: tuple[tuple[str, str], ...] = ()


GATEWAY = Peer(namespace=gateway.NAMESPACE, labels=tuple(gateway.POD_LABELS.items()))
DNS_PODS = Peer(namespace=dns.NAMESPACE, labels=(("k8s-app", dns.NAME),))


@dataclass(slots=True)
class Rule:
    """The ports of one peer, and the names by which a reader knows that peer."""

    ports: set[tuple[str, int]] = field(default_factory=set)
    names: set[str] = field(default_factory=set)


Rules = dict[tuple[str, Peer], Rule]
"""By direction and peer"""


class Suggestion:
    """The rules of each workload. `omissions` name traffic that they may break, and `warnings` all else that needs a look."""

    def __init__(self, traffic: Traffic, workloads: Workloads) -> None:
        self.namespace = traffic.namespace
        self.rules: dict[Workload, Rules] = defaultdict(lambda: defaultdict(Rule))
        self.omissions: set[str] = set()
        self.warnings: set[str] = set()
        self._workloads = workloads
        self._selected: set[Workload] = set()
        self._pods_at: dict[str, set[Key]] = defaultdict(set)
        for end in (end for each in traffic.seen for end in (each.source, each.destination) if end.pod):
            self._pods_at[end.address].add(Key(end.namespace, end.pod))
        wanted = traffic.wanted()
        for conversation in wanted:
            self._admit(conversation)
        self.rules = {workload: rules for workload, rules in self.rules.items() if rules}
        self._check_traffic(traffic, wanted)
        self._check_selectors()

    def _admit(self, conversation: Conversation) -> None:
        """Either side's flow gives both sides' rules, since a packet that is dropped as it leaves is never seen to enter."""
        source, destination = self._named(conversation.source), self._named(conversation.destination)
        if source.address == destination.address:
            return
        for direction, subject, other in ((EGRESS, source, destination), (INGRESS, destination, source)):
            if subject.namespace == self.namespace and subject.pod and (workload := self._workload(subject)):
                self._add_rule(self.rules[workload], direction, other, conversation)

    def _add_rule(self, rules: Rules, direction: str, other: End, conversation: Conversation) -> None:
        service = conversation.service if direction == EGRESS else ""
        if other.is_own_node and service == DNS_SERVICE:  # the built-in server needs no rule, but CoreDNS does after a swap
            rules[EGRESS, DNS_PODS].ports.update((protocol, dns.PORT) for _, protocol in dns.PORTS)
            return
        if other.is_own_node and not service:  # a Service's endpoint stays on that node when the pod moves
            return
        if conversation.protocol not in PROTOCOLS or not conversation.port:
            self.omissions.add(f"{conversation.protocol} flows are left out: a NetworkPolicy can name only ports of TCP, UDP and SCTP")
        elif peer := self._peer(other, service):
            rule = rules[direction, peer]
            rule.ports.add((conversation.protocol, conversation.port))
            if service == DNS_SERVICE or (direction == EGRESS and conversation.port == dns.PORT):
                rule.ports.add(("TCP", conversation.port))  # for answers that are too large for UDP
            if peer.cidr:
                rule.names.update(filter(None, (other.domain_name, other.node and f"node {other.node}", service and f"Service {service}")))

    def _named(self, end: End) -> End:
        """A node learns of another node's new pod late, but that node's own flows name it."""
        if end.pod or len(self._pods_at[end.address]) != 1:
            return end
        (pod,) = self._pods_at[end.address]
        return replace(end, namespace=pod.namespace, pod=pod.name) if end.namespace in ("", pod.namespace) else end

    def _peer(self, end: End, service: str) -> Peer | None:
        if end.kind == "gateway":
            return GATEWAY
        if end.pod and end.namespace in self._workloads.readable:
            workload = self._workload(end)
            return Peer(namespace=end.namespace, labels=workload.labels) if workload else None
        if end.kind != "pod" and not end.namespace:
            return self._address(end)
        if service == DNS_SERVICE:
            return DNS_PODS
        if namespace := end.namespace or service.partition("/")[0]:
            self.warnings.add(f"a rule admits all pods of namespace {namespace}, because you can't see which of them took part")
            return Peer(namespace=namespace)
        self.omissions.add(f"the flows of {end.address} are left out: its pod is unknown")
        return None

    def _address(self, end: End) -> Peer:
        network = ip_network(end.address)
        if end.kind == "node":
            self.warnings.add(
                f"{network} is a node's: it also matches its hostNetwork pods, its gateway and the clients that it masquerades"
            )
        elif end.domain_name:
            self.warnings.add(f"{end.domain_name} is admitted by its present addresses: a ClusterNetworkPolicy can follow the name")
        elif not end.kind and network.is_private:
            self.warnings.add(f"{network} may be a node, or another namespace's pod whose address will change")
        return Peer(cidr=str(network))

    def _workload(self, end: End) -> Workload | None:
        key = Key(end.namespace, end.pod)
        workload = self._workloads.of(key)
        if workload and workload.labels:
            self._selected.add(workload)
            return workload
        reason = "it has no lasting label; give it one" if workload else "it is gone, and no controller has pods of that name"
        self.omissions.add(f"the flows of pod {key} are left out: {reason}")
        return None

    def _check_traffic(self, traffic: Traffic, wanted: list[Conversation]) -> None:
        self.omissions.update(f"the nodes left out {count:,} flows ({cause})" for cause, count in traffic.left_out.items())
        if traffic.is_interrupted:
            self.omissions.add("some nodes' flows were missing for a time")
        if dropped := {each.addresses for each in traffic.seen} - {each.addresses for each in wanted}:
            self.warnings.add(f"dropped flows are not admitted ({len(dropped):,} different ones): --include-dropped admits them")

    def _check_selectors(self) -> None:
        covered = set(self.rules)
        for workload in self._selected:
            for other in self._workloads.also_selected(workload):
                self.warnings.add(f"the selector of {workload.key} also matches {other.key}: give them a label that differs")
                if workload in self.rules:
                    covered.add(other)
        for idle in map(self._workloads.of, self._workloads.running(self.namespace)):
            if idle and idle not in covered:
                self.warnings.add(f"no flow of {idle.key} is admitted, so it will be cut off")
