"""The policies' part of a computed trace, with the packet counters of the pods' nodes; and `moorings policy trace`."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from ipaddress import ip_address, ip_network
from pathlib import Path

from moorings_cni import routes
from moorings_core.base.addresses import family_of
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES, NETWORK_POLICIES, NODES
from moorings_core.client.tracing import explanation, queries
from moorings_core.client.tracing.inventory import Inventory, Party
from moorings_core.client.tracing.tracers import PolicyTracer, Side
from moorings_core.network import peers
from moorings_core.network.announcements import view_of
from moorings_core.network.gateway_identity import recognizes_gateways, source_addresses
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.network import Peer
from moorings_core.ports.objects import labels_of, name_of

from .audit import is_audited
from .cluster_model import cluster_policy_of, node_of
from .cluster_watch import served_version
from .gateway_pods import gateway_of
from .incremental_compiler import CLUSTER_WIDE
from .model import EGRESS, INGRESS, Policy, pod_of, policy_of
from .nftables_enforcer import CLOSED_METRIC, METRIC
from .size_limits import within_limits
from .trace_verdict import ClusterRules, Endpoint, Labels, Verdict, evaluate

LINE = re.compile(rf"^{METRIC}_total{{(?P<labels>.*)}} (?P<value>\S+)$", re.MULTILINE)
CLOSED = re.compile(rf'^{CLOSED_METRIC}{{namespace="([^"]*)"}} ', re.MULTILINE)
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')
NODES_AT_ONCE = 16
NOT_A_POD = {
    "node": "policies don't select nodes or hostNetwork pods",
    "gateway": "policies select the gateway only as a peer",
    "outside": "it is outside the cluster",
}


async def run(kubeconfig: Path, origin: queries.Origin, target: str, protocol: str, port: str, domain_name: str) -> tuple[list[str], bool]:
    """Return the answer in lines, and whether every path is allowed. Raises MooringsError, OSError."""
    async with HttpClient.from_kubeconfig(kubeconfig) as client:
        connections = await queries.connections(client, origin, target, protocol, port, domain_name)
    return list(explanation.of_connections(connections)), all(connection.allowed for connection in connections)


async def read(client: Client, inventory: Inventory) -> PolicyTracer:
    """Return the tracer. Raises ApiError, OSError."""
    policies = within_limits(policy_of(obj) for obj in await all_of(client, NETWORK_POLICIES) if not is_audited(obj))
    labels = {name_of(obj): labels_of(obj) for obj in await all_of(client, NAMESPACES)}
    return Policies(inventory, list(policies), labels, await _cluster_rules(client, inventory))


async def _cluster_rules(client: Client, inventory: Inventory) -> ClusterRules:
    resource = await served_version(client)
    objects = await all_of(client, resource) if resource else []
    policies = [cluster_policy_of(obj) for obj in objects if not is_audited(obj)]
    if not policies:
        return ClusterRules()
    nodes = inventory.nodes.values() or await all_of(client, NODES)  # raises if they are hidden, as these policies depend on them
    return ClusterRules(policies, list(map(node_of, nodes)))


@dataclass(frozen=True, slots=True)
class _NodeReport:
    """What a node's metrics say."""

    closed: Collection[str] = ()
    counts: Sequence[tuple[dict[str, str], float]] = ()
    notes: tuple[str, ...] = ()

    def counters(self, verdict: Verdict, pod: str) -> Iterator[str]:
        for policy in verdict.isolating:
            wanted = {"policy": str(policy), "pod": pod, "direction": verdict.direction}
            if packets := {labels["verdict"]: value for labels, value in self.counts if wanted.items() <= labels.items()}:
                yield f"{policy}: {packets.get('allowed', 0):.0f} packets allowed, {packets.get('denied', 0):.0f} denied so far"


async def _report(client: HttpClient, node: str) -> _NodeReport:
    with suppress(ApiError, OSError):
        answer = await client.raw("GET", f"/api/v1/nodes/{node}/proxy/metrics")
        if answer.status == 200:
            text = answer.body.decode(errors="replace")
            counts = [(dict(LABEL.findall(line["labels"])), float(line["value"])) for line in LINE.finditer(text)]
            return _NodeReport(CLOSED.findall(text), counts)
    return _NodeReport(notes=(f"node {node} did not answer: its verdict follows from the policies alone",))


def _reached_by_pods(sends: Collection[str], own: Peer, other: Peer) -> Collection[str]:
    """Return the addresses of another node on the way to which pods are not masqueraded."""
    if "vxlan" in sends:
        return [routes.same_family(other.addresses, tunnel_end) for tunnel_end in own.addresses[:1]]
    if "wireguard" in sends:
        return [routes.same_family(other.addresses, address) for address in other.addresses]
    return other.addresses


class Policies:
    """A `PolicyTracer`."""

    def __init__(self, inventory: Inventory, policies: Sequence[Policy], namespaces: Labels, cluster: ClusterRules) -> None:
        self._inventory = inventory
        self._policies = policies
        self._namespaces = namespaces
        self._cluster = cluster
        self._reports: dict[str, _NodeReport] = {}

    async def consult(self, client: HttpClient, nodes: Collection[str]) -> None:
        turns = asyncio.Semaphore(NODES_AT_ONCE)

        async def ask(node: str) -> None:
            async with turns:
                self._reports[node] = await _report(client, node)

        await asyncio.gather(*map(ask, nodes))

    def gateway_source(self, node: str, target: Party) -> Party:
        gateway = self._inventory.gateway(node)
        if target.kind == "pod" and self._recognizes_gateways(target.node):
            for address in source_addresses(self._inventory.nodes[node]):
                if family_of(address) == family_of(target.address):
                    return gateway.at(address)
        return replace(gateway.facing(target.address), kind="node")

    def source_at_node(self, source: Party, node: Party) -> Party:
        nodes = self._inventory.nodes
        if source.node not in nodes or node.node not in nodes:
            return source
        own = peers.read(nodes[source.node]).peer
        other = peers.read(nodes[node.node]).peer
        sends = view_of(nodes[source.node]).sends
        if source.kind == "pod":
            keeps_address = node.address in _reached_by_pods(sends, own, other)
            return source if keeps_address else self._inventory.node(source.node).facing(node.address)
        is_tunnelled = "wireguard" in sends and own.site != other.site and not ip_address(node.address).is_global
        pod_range = routes.same_family(own.pod_cidrs, node.address)
        return source.at(str(ip_network(pod_range).network_address)) if is_tunnelled and pod_range else source

    def leaving(self, source: Party, target: Party, protocol: str, port: int) -> Side:
        if target.kind == "gateway" and not self._recognizes_gateways(source.node):
            target = replace(target, kind="node")
        return self._side(EGRESS, source, target, protocol, port)

    def entering(self, source: Party, target: Party, protocol: str, port: int) -> Side:
        return self._side(INGRESS, source, target, protocol, port)

    def _recognizes_gateways(self, node: str) -> bool:
        return node in self._inventory.nodes and recognizes_gateways(self._inventory.nodes[node])

    def _side(self, direction: str, source: Party, target: Party, protocol: str, port: int) -> Side:
        subject, peer = (source, target) if direction == EGRESS else (target, source)
        if subject.kind != "pod":
            return Side(True, NOT_A_POD[subject.kind])
        report = self._reports.get(subject.node, _NodeReport())
        policies, cluster = self._enforced(subject.node, report.closed)
        leaving, entering = evaluate(self._endpoint(source), self._endpoint(target), protocol, port, policies, self._namespaces, cluster)
        verdict = leaving if direction == EGRESS else entering
        if peer.kind == "node" and peer.node == subject.node:
            verdict = verdict.with_own_node()
        broken = (policy for policy in policies if policy.problem and policy.key in verdict.isolating)
        notes = (*report.notes, *(f"{policy.key} allows nothing: {policy.problem}" for policy in broken))
        return Side(verdict.allowed, verdict.reason(), verdict.deciding, tuple(report.counters(verdict, subject.name)), notes)

    def _enforced(self, node: str, closed: Collection[str]) -> tuple[list[Policy], ClusterRules]:
        reason = f"node {node} can't load the rules of its namespace"
        policies = [policy.closed(reason) if policy.key.namespace in closed else policy for policy in self._policies]
        if CLUSTER_WIDE not in closed:
            return policies, self._cluster
        reason = f"node {node} can't load the cluster-wide rules"
        return policies, replace(self._cluster, policies=[policy.closed(reason) for policy in self._cluster.policies])

    def _endpoint(self, party: Party) -> Endpoint:
        names = frozenset([party.domain_name] if party.domain_name else ())
        if party.kind == "gateway":
            return Endpoint(party.address, gateway_of(self._inventory.nodes[party.node]), names)
        return Endpoint(party.address, pod_of(self._inventory.pods[party.pod]) if party.pod else None, names)
