"""`moorings policy trace`: evaluates the policies for one connection, and shows the packet counters of the pods' nodes."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from ipaddress import ip_address
from pathlib import Path

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES, NETWORK_POLICIES, NODES, PODS
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import Object

from .audit import is_audited
from .cluster_model import Node, cluster_policy_of, node_of
from .cluster_watch import served_version
from .incremental_compiler import CLUSTER_WIDE
from .model import EGRESS, LAST_PORT, Pod, Policy, pod_of, policy_of
from .nftables_enforcer import CLOSED_METRIC, METRIC
from .size_limits import within_limits
from .trace_verdict import ClusterRules, Endpoint, Verdict, evaluate

LINE = re.compile(rf"^{METRIC}_total{{(?P<labels>.*)}} (?P<value>\S+)$", re.MULTILINE)
CLOSED = re.compile(rf'^{CLOSED_METRIC}{{namespace="([^"]*)"}} ', re.MULTILINE)
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


class NoSuchEndpoint(MooringsError):
    """The given text is neither the name of a pod with an address of its own nor an IP address."""


@dataclass(frozen=True, slots=True)
class NamedEndpoint:
    """An end of a connection as the user said it, and the node that it is on ("" outside of the cluster)."""

    end: Endpoint
    name: str
    node: str = ""


async def run(
    kubeconfig: Path, source: str, target: str, port: str, namespace: str, protocol: str, domain_name: str = ""
) -> tuple[list[str], bool]:
    """Return the answer in lines, and whether the connection is allowed. Raises NoSuchEndpoint, ApiError, KubeconfigError.

    domain_name: the name by which the source has resolved the target.
    """
    client = HttpClient.from_kubeconfig(kubeconfig)
    try:
        pods = (await client.list(PODS)).items
        ends = [_end(words, namespace, pods) for words in (source, target)]
        number = _port(port, protocol, ends[1].end.pod)
        policies = list(within_limits(policy_of(obj) for obj in (await client.list(NETWORK_POLICIES)).items if not is_audited(obj)))
        labels = {obj["metadata"]["name"]: obj["metadata"].get("labels") or {} for obj in (await client.list(NAMESPACES)).items}
        one, other = _same_family(ends[0].end, ends[1].end)
        other = replace(other, names=frozenset([domain_name] if domain_name else ()))
        cluster, nodes = await _cluster_rules(client)
        metrics = {node: await _metrics(client, node) for node in sorted({end.node for end in ends if end.node})}
        verdicts: list[Verdict] = []
        notes = [f"node {node} did not answer: its verdict follows from the policies alone" for node in metrics if not metrics[node]]
        for side, end in enumerate(ends):
            enforced = _enforced(policies, end.node, metrics.get(end.node, ""))
            rules = _enforced_cluster(cluster, end.node, metrics.get(end.node, ""))
            verdict = evaluate(one, other, protocol, number, enforced, labels, rules)[side]
            verdicts.append(_with_own_node(verdict, nodes.get(end.node), (other, one)[side].address))
            notes += [f"{p.key} allows nothing: {p.problem}" for p in enforced if p.problem and p.key in verdicts[-1].isolating]
        counts = [(dict(LABEL.findall(line["labels"])), float(line["value"])) for text in metrics.values() for line in LINE.finditer(text)]
        lines = _lines(ends, (one, other), verdicts, f"{protocol} {number}", counts)
        return [*lines, *(f"  note: {note}" for note in dict.fromkeys(notes))], all(v.allowed for v in verdicts)
    finally:
        await client.close()


async def _cluster_rules(client: HttpClient) -> tuple[ClusterRules, dict[str, Node]]:
    """Return the ClusterNetworkPolicies, and the nodes by name. Nodes are read only where there is such a policy."""
    resource = await served_version(client)
    policies = [cluster_policy_of(obj) for obj in (await client.list(resource)).items if not is_audited(obj)] if resource else []
    nodes = {obj["metadata"]["name"]: node_of(obj) for obj in (await client.list(NODES)).items} if policies else {}
    return ClusterRules(policies, nodes.values()), nodes


def _enforced_cluster(cluster: ClusterRules, node: str, metrics: str) -> ClusterRules:
    if CLUSTER_WIDE not in CLOSED.findall(metrics):
        return cluster
    return replace(cluster, policies=[policy.closed(f"node {node} can't load the cluster-wide rules") for policy in cluster.policies])


def _with_own_node(verdict: Verdict, node: Node | None, peer: str) -> Verdict:
    """Only a cluster-wide egress rule can come between a pod and its own node."""
    is_own_node = node is not None and any(block.matches(peer) for block in node.addresses)
    if verdict.allowed or not is_own_node or (verdict.rule and verdict.direction == EGRESS):
        return verdict
    return Verdict(verdict.direction, True, passed=verdict.passed, exemption="the other end is the pod's own node")


def _end(words: str, namespace: str, pods: Sequence[Object]) -> NamedEndpoint:
    try:
        address = str(ip_address(words))
    except ValueError:
        address = ""
    where, _, name = words.rpartition("/")
    for obj in pods:
        pod, metadata = pod_of(obj), obj["metadata"]
        if pod is None or not pod.addresses:
            continue
        if address in pod.addresses or (not address and (metadata["namespace"], metadata["name"]) == (where or namespace, name)):
            return NamedEndpoint(
                Endpoint(address or pod.addresses[0], pod), str(pod.key), str((obj.get("spec") or {}).get("nodeName") or "")
            )
    if address:
        return NamedEndpoint(Endpoint(address), address)
    raise NoSuchEndpoint(f"{words}: neither a pod {where or namespace}/{name} with an address of its own nor an IP address")


def _port(port: str, protocol: str, pod: Pod | None) -> int:
    if port.isdecimal():
        if not 0 < int(port) <= LAST_PORT:
            raise NoSuchEndpoint(f"{port}: expected a port from 1 to {LAST_PORT}")
        return int(port)
    numbers = pod.numbers(port, protocol) if pod else []
    if not numbers:
        raise NoSuchEndpoint(f"{port}: the target has no {protocol} port of that name")
    return numbers[0]


def _same_family(one: Endpoint, other: Endpoint) -> tuple[Endpoint, Endpoint]:
    """Return the ends with addresses of one family, where pods have both."""
    if (":" in one.address) == (":" in other.address):
        return one, other
    for first, second in ((one, other), (other, one)):
        six = ":" in second.address
        fitting = [a for a in (first.pod.addresses if first.pod else ()) if (":" in a) == six]
        if fitting:
            changed = Endpoint(fitting[0], first.pod)
            return (changed, second) if first is one else (second, changed)
    raise NoSuchEndpoint(f"{one.address} and {other.address} are of different families")


def _enforced(policies: Iterable[Policy], node: str, metrics: str) -> list[Policy]:
    closed = set(CLOSED.findall(metrics))
    reason = f"node {node} can't load the rules of its namespace"
    return [policy.closed(reason) if policy.key.namespace in closed else policy for policy in policies]


async def _metrics(client: HttpClient, node: str) -> str:
    """Return the metrics of a node; "" if its agent does not answer."""
    try:
        answer = await client.raw("GET", f"/api/v1/nodes/{node}/proxy/metrics")
    except (ApiError, OSError):
        return ""
    return answer.body.decode(errors="replace") if answer.status == 200 else ""


def _lines(
    ends: Sequence[NamedEndpoint],
    addresses: tuple[Endpoint, Endpoint],
    verdicts: Iterable[Verdict],
    what: str,
    counts: Sequence[tuple[Mapping[str, str], float]],
) -> list[str]:
    both = tuple(verdicts)
    said = "allowed" if all(v.allowed for v in both) else "denied"
    places = [n.name if n.name == e.address else f"{n.name} ({e.address})" for n, e in zip(ends, addresses, strict=True)]
    lines = [f"{places[0]} -> {places[1]}, {what}: {said}"]
    for verdict, named, verb in zip(both, ends, ("leaving", "entering"), strict=True):
        lines.append(f"  {verb} {named.name}: {'allowed' if verdict.allowed else 'denied'}: {verdict.reason()}")
        for policy in verdict.isolating:
            wanted = {"policy": str(policy), "pod": named.name, "direction": verdict.direction}
            mine = {labels["verdict"]: value for labels, value in counts if wanted.items() <= labels.items()}
            if mine:
                lines.append(f"    {policy}: {mine.get('allowed', 0):.0f} packets allowed, {mine.get('denied', 0):.0f} denied so far")
    return lines
