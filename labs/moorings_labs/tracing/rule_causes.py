"""Names what is behind a rule that a packet has matched: a NetworkPolicy, a Service, a fault, or a user's firewall."""

import re
from collections.abc import Sequence
from socket import IPPROTO_TCP, IPPROTO_UDP

from moorings_cni.network_policy import static_rules, trace_verdict
from moorings_cni.network_policy.audit import is_audited
from moorings_cni.network_policy.cluster_model import VERSIONS, cluster_policy_of, node_of
from moorings_cni.network_policy.model import pod_of, policy_of
from moorings_cni.network_policy.size_limits import within_limits
from moorings_core.client import resources
from moorings_core.client.tracing.inventory import external_addresses
from moorings_core.ports.objects import Object, Resource, labels_of, name_of, namespace_of
from moorings_labs.access import api_objects
from moorings_labs.faults import records
from moorings_labs.lab import Lab, LabError

from .network_state import NetworkState
from .observer import RuleHit
from .packets import Packet
from .result import Drop

API_SECONDS = 5.0
PROXY_TABLES = ("moorings_proxy", "moorings_ebpf", "moorings_ipvs")
PROTOCOL_NAMES: dict[int, str] = {IPPROTO_TCP: "TCP", IPPROTO_UDP: "UDP"}
POLICY_SIDES = {
    f"{prefix}{static_rules.CHAIN_OF[side]}{version}": index
    for index, side in enumerate(("out", "in"))
    for version in (4, 6)
    for prefix in ("", static_rules.CLUSTER)
}


class RuleCauses:
    """Reads objects when it needs them. Without the API server causes lack their names, and `gaps` says so."""

    def __init__(self, lab: Lab, network: NetworkState) -> None:
        self.faults = records.active(lab)
        self.gaps: list[str] = []
        self._lab = lab
        self._network = network
        self._objects: dict[str, list[Object]] = {}

    def drop_in(self, hits: Sequence[RuleHit]) -> Drop | None:
        """Return the first drop among the hits of a place."""
        position = next((position for position, hit in enumerate(hits) if hit.event.is_drop), None)
        if position is None:
            return None
        hit = hits[position]
        event = hit.event
        device = str(hit.place)
        if event.table == static_rules.TABLE and (checks := [earlier for earlier in hits[: position + 1] if _is_policy_check(earlier)]):
            verdict = self._verdict(checks[-1])  # the drop itself is in a chain that all checks share
            names = verdict.deciding if verdict.rule else tuple(map(str, verdict.isolating))
            reason = f"{verdict.direction.lower()} denied by {verdict.rule or 'NetworkPolicy ' + ', '.join(names)}".rstrip()
            lag = "; the policies allow it, but the node has not applied them" if verdict.allowed and not self.gaps else ""
            return Drop(device, "policy", reason + lag, names)
        if event.table in PROXY_TABLES:
            return self._service_drop(hits[position - 1] if event.chain == "refuse" else hit)
        rule = self._network.rule(hit.place, event)
        if comment := re.search(r'comment "fault (f\d+)"', rule):
            return Drop(device, "fault", f"fault {records.find(self._lab, comment[1]) or comment[1]}", (comment[1],))
        return Drop(device, "firewall", f"`{rule}` in chain {event.chain} of table {event.family} {event.table}", (event.table,))

    def permissions(self, hits: Sequence[RuleHit]) -> list[str]:
        """Return which policies have let a packet pass."""
        last_hits = {POLICY_SIDES[hit.event.chain]: hit for hit in hits if _is_policy_check(hit)}
        is_denied = any(hit.event.is_drop and hit.event.table == static_rules.TABLE for hit in hits)
        verdicts = [self._verdict(hit) for hit in list(last_hits.values())[: -1 if is_denied else None]]
        return [f"{verdict.direction.lower()} {verdict.reason()}" for verdict in verdicts if verdict.allowed and verdict.deciding]

    def _verdict(self, hit: RuleHit) -> trace_verdict.Verdict:
        packet = hit.packet
        pods = {address: pod for pod in map(pod_of, self._list(resources.PODS)) if pod for address in pod.addresses}
        source = trace_verdict.Endpoint(packet.source_ip, pods.get(packet.source_ip))
        target = trace_verdict.Endpoint(packet.destination_ip, pods.get(packet.destination_ip))
        policies = list(within_limits(policy_of(obj) for obj in self._list(resources.NETWORK_POLICIES) if not is_audited(obj)))
        labels = {name_of(item): labels_of(item) for item in self._list(resources.NAMESPACES)}
        protocol = PROTOCOL_NAMES.get(packet.protocol, "")
        verdicts = trace_verdict.evaluate(source, target, protocol, packet.ports[1], policies, labels, self._cluster_rules())
        return verdicts[POLICY_SIDES[hit.event.chain]]

    def _cluster_rules(self) -> trace_verdict.ClusterRules:
        crds = (crd["spec"] for crd in self._list(resources.CUSTOM_RESOURCE_DEFINITIONS))
        served = {f"{crd['group']}/{version['name']}/{crd['names']['plural']}" for crd in crds for version in crd["versions"]}
        resource = next((resource for resource in VERSIONS if f"{resource.api_version}/{resource.plural}" in served), None)
        if resource is None:
            return trace_verdict.NO_CLUSTER_RULES
        policies = [cluster_policy_of(obj) for obj in self._list(resource) if not is_audited(obj)]
        return trace_verdict.ClusterRules(policies, [node_of(obj) for obj in self._list(resources.NODES)])

    def _service_drop(self, hit: RuleHit) -> Drop:
        device = str(hit.place)
        packet = hit.packet
        rule = self._network.rule(hit.place, hit.event)
        names = self._services(packet)
        service = f"Service {', '.join(names) or packet.destination_ip}"
        if re.search(r"@(np_)?none", rule):
            scope = " on this node, and its traffic policy is Local" if hit.event.is_drop else ""
            return Drop(device, "no-endpoints", f"{service} has no ready endpoints{scope}", names)
        if "@np_local" in rule:
            reason = f"{service} has no ready endpoints on the node {packet.destination_ip}, and its traffic policy is Local"
            return Drop(device, "no-endpoints", reason, names)
        if "@fw" in rule:
            return Drop(device, "service", f"{packet.source_ip} is not in the loadBalancerSourceRanges of {service}", names)
        if "@service_cidrs" in rule:
            return Drop(device, "service", f"the proxy knows no Service at {packet.destination_ip}", names)
        port = f"{PROTOCOL_NAMES[packet.protocol]} port {packet.ports[1]}" if packet.protocol in PROTOCOL_NAMES else "ICMP"
        return Drop(device, "service", f"{service} does not serve {port}", names)

    def _services(self, packet: Packet) -> tuple[str, ...]:
        services = self._list(resources.SERVICES)
        matches = [item for item in services if packet.destination_ip in (*item["spec"].get("clusterIPs", ()), *external_addresses(item))]
        matches = matches or [
            item for item in services if packet.ports[1] in (port.get("nodePort") for port in item["spec"].get("ports", ()))
        ]
        return tuple(f"{namespace_of(item)}/{name_of(item)}" for item in matches)

    def _list(self, resource: Resource) -> list[Object]:
        if resource.plural not in self._objects and not self.gaps:
            try:
                self._objects[resource.plural] = api_objects.list_of(self._lab, resource, timeout=API_SECONDS)
            except LabError as error:
                self.gaps.append(f"names are missing: {error}")
        return self._objects.get(resource.plural, [])


def _is_policy_check(hit: RuleHit) -> bool:
    return hit.event.table == static_rules.TABLE and hit.event.chain in POLICY_SIDES
