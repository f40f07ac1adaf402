"""The objects that may rely on how releases up to 0.3.0 judge the gateway and node ports, each with its remedy. Pure.

Those releases take the gateway for its node, and give a pod a node's address at node ports and load balancers. The API does not show
which connections pods make, so some actions begin with "if". Source: k8s.io/api/networking/v1, NetworkPolicySpec.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from ipaddress import ip_address
from typing import NamedTuple

from moorings_core.base.addresses import parse_network
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.health.cluster_findings import some
from moorings_core.network import peers
from moorings_core.ports.gateway import NAMESPACE, POD_LABELS, SERVED_PORTS
from moorings_core.ports.objects import Object, annotation_of, key_of, labels_of

from .upgrade_routes import backends_of, missing_grants

GATEWAY_PEER = f"{{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {NAMESPACE}}}}}}}"
SIDES = {"ingress": "from", "egress": "to"}
AUDIT = "moorings.dev/audit"


class Port(NamedTuple):
    """A destination port; name is that of a container's port."""

    protocol: str
    number: int
    name: str = ""


@dataclass(frozen=True)
class PolicyUsage:
    """A cluster's objects. routes: Ingresses and routes, with their `kind`. pods: at least those of namespaces with NetworkPolicies."""

    nodes: Sequence[Object] = ()
    namespaces: Sequence[Object] = ()
    pods: Sequence[Object] = ()
    services: Sequence[Object] = ()
    policies: Sequence[Object] = ()
    cluster_policies: Sequence[Object] = ()
    routes: Sequence[Object] = ()
    grants: Sequence[Object] = ()

    def actions(self) -> Iterator[str]:
        """Yield one action for each object and cause."""
        if self._gateway_nodes:
            yield from missing_grants(self.routes, self.grants)
            yield from self._closed_backends()
            yield from self._closed_clients()
            yield from self._cluster_denials()
        yield from self._admitted_as_nodes()
        yield from self._sent_to_node_ports()

    def _closed_backends(self) -> Iterator[str]:
        services = {key_of(service): service for service in self.services}
        for route in self.routes:
            closing: set[str] = set()
            for backend in backends_of(route):
                for pod, port in self._endpoints(services.get(backend.service), backend.port):
                    closing |= self._excluding_gateway(pod, "ingress", [port])
            if closing:
                yield (
                    f"{route['kind']} {key_of(route)} has backends that don't admit the gateway, which their own node no longer exempts: "
                    f"add an ingress rule from {GATEWAY_PEER} to NetworkPolicy {some(closing)}"
                )

    def _closed_clients(self) -> Iterator[str]:
        served = {text for node in self._gateway_nodes for text in annotation_of(node, SERVED_PORTS).split(",") if text.isdecimal()}
        ports = [Port("TCP", int(text)) for text in served]
        for name in sorted({name for pod in self.pods for name in self._excluding_gateway(pod, "egress", ports)}):
            yield f"if the pods of NetworkPolicy {name} call an Ingress or Gateway, add an egress rule to {GATEWAY_PEER}"

    def _cluster_denials(self) -> Iterator[str]:
        for policy in _enforced(self.cluster_policies):
            for direction, side in SIDES.items():
                matching = (rule for rule in _rules(policy, direction) if any(map(self._is_new_cluster_peer, rule.get(side) or ())))
                first = next((rule for rule in matching if rule["action"] == "Deny" or not rule.get("protocols")), None)
                if first and first["action"] == "Deny":
                    yield (
                        f"ClusterNetworkPolicy {key_of(policy).name} will deny {direction} {side} the gateway: "
                        f"if its pods need that, put a Pass for the namespace {NAMESPACE} before the Deny"
                    )

    def _admitted_as_nodes(self) -> Iterator[str]:
        exposed = defaultdict[str, set[str]](set)
        for service in filter(_is_exposed, self.services):
            for pod, port in self._endpoints(service):
                for policy in self._isolating(pod, "ingress"):
                    if any(_has_port(rule, port) and self._is_for_nodes(rule.get("from")) for rule in _rules(policy, "ingress")):
                        exposed[str(key_of(policy))].add(key_of(service).name)
        for name, services in sorted(exposed.items()):
            yield (
                f"NetworkPolicy {name} admits nodes by an ipBlock, but pods will keep their own addresses: "
                f"if pods call {some(services)} at a node port or external address, admit them by a selector"
            )

    def _sent_to_node_ports(self) -> Iterator[str]:
        listed = [(str(key_of(service)), port) for service in self.services for port in service["spec"].get("ports") or ()]
        node_ports = {Port(port["protocol"], port["nodePort"]): name for name, port in listed if port.get("nodePort")}
        advice = "but a node port will count as the Service's pods: if its pods call one of {}, allow those pods and their target port"
        for policy in _enforced(self.policies):
            rules = [rule for rule in _rules(policy, "egress") if self._is_for_nodes(rule.get("to"), ports=rule.get("ports"))]
            if services := {name for rule in rules for port, name in node_ports.items() if _has_port(rule, port)}:
                yield f"NetworkPolicy {key_of(policy)} allows egress to nodes by an ipBlock, {advice.format(some(services))}"
        for policy in _enforced(self.cluster_policies):
            rules = [rule for rule in _rules(policy, "egress") if rule["action"] != "Deny" and any(map(self._has_nodes, rule["to"]))]
            if services := {name for rule in rules for port, name in node_ports.items() if _has_cluster_port(rule, port)}:
                yield f"ClusterNetworkPolicy {key_of(policy).name} allows egress to nodes, {advice.format(some(services))}"

    def _excluding_gateway(self, pod: Object, direction: str, ports: Sequence[Port]) -> set[str]:
        """Return the policies that isolate a pod, unless they allow one of some ports for the gateway of its own node."""
        node = self._gateways_by_name.get(pod["spec"].get("nodeName", ""))
        if node is None:
            return set()
        isolating = self._isolating(pod, direction)
        for rule in (rule for policy in isolating for rule in _rules(policy, direction)):
            listed = rule.get(SIDES[direction])
            if any(_has_port(rule, port) for port in ports) and (not listed or any(self._is_gateway(peer, node) for peer in listed)):
                return set()
        return {str(key_of(policy)) for policy in isolating}

    def _is_gateway(self, peer: Object, node: Object) -> bool:
        if "ipBlock" in peer:
            return _holds(peer["ipBlock"], [*_addresses([node]), *_pod_addresses([node])])
        return "namespaceSelector" in peer and self._selects_gateway(peer)

    def _is_new_cluster_peer(self, peer: Object) -> bool:
        """Whether a peer matches the gateway by something other than its node's address."""
        if "namespaces" in peer:
            return self._selects_gateway({"namespaceSelector": peer["namespaces"]})
        if "pods" in peer:
            return self._selects_gateway(peer["pods"])
        has_pods = any(_holds({"cidr": cidr}, self._pod_addresses) for cidr in peer.get("networks") or ())
        return has_pods and not self._has_nodes(peer)

    def _selects_gateway(self, peer: Object) -> bool:
        return _matches(peer.get("namespaceSelector"), self._namespace_labels) and _matches(peer.get("podSelector"), POD_LABELS)

    def _has_nodes(self, peer: Object) -> bool:
        return "nodes" in peer or any(_holds({"cidr": cidr}, self._node_addresses) for cidr in peer.get("networks") or ())

    def _is_for_nodes(self, listed: Sequence[Object] | None, ports: object = None) -> bool:
        """Whether ipBlocks hold nodes but no pods. With ports, holding pods does not help, because the target port is another."""
        blocks = [peer["ipBlock"] for peer in listed or () if "ipBlock" in peer]
        covers_pods = not ports and any(_holds(block, self._pod_addresses) for block in blocks)
        return not covers_pods and any(_holds(block, self._node_addresses) for block in blocks)

    def _isolating(self, pod: Object, direction: str) -> list[Object]:
        if pod["spec"].get("hostNetwork"):
            return []
        policies = (policy for policy in self._policies[key_of(pod).namespace] if direction.title() in policy["spec"]["policyTypes"])
        return [policy for policy in policies if _matches(policy["spec"].get("podSelector"), labels_of(pod))]

    def _endpoints(self, service: Object | None, wanted: int | str | None = None) -> Iterator[tuple[Object, Port]]:
        """Yield the pods and target ports of one port of a Service, or of all."""
        if not service or not service["spec"].get("selector"):
            return
        ports = [port for port in service["spec"].get("ports") or () if wanted in (None, port["port"], port.get("name"))]
        for pod in self._pods[key_of(service).namespace]:
            if service["spec"]["selector"].items() <= labels_of(pod).items():
                yield from ((pod, _target_port(pod, port)) for port in ports)

    @cached_property
    def _gateway_nodes(self) -> list[Object]:
        return [node for node in self.nodes if annotation_of(node, SERVED_PORTS)]

    @cached_property
    def _gateways_by_name(self) -> dict[str, Object]:
        return {key_of(node).name: node for node in self._gateway_nodes}

    @cached_property
    def _namespace_labels(self) -> Mapping[str, str]:
        return next((labels_of(namespace) for namespace in self.namespaces if key_of(namespace).name == NAMESPACE), {})

    @cached_property
    def _node_addresses(self) -> list[str]:
        return _addresses(self.nodes)

    @cached_property
    def _pod_addresses(self) -> list[str]:
        return _pod_addresses(self.nodes)

    @cached_property
    def _pods(self) -> defaultdict[str, list[Object]]:
        return _by_namespace(self.pods)

    @cached_property
    def _policies(self) -> defaultdict[str, list[Object]]:
        return _by_namespace(_enforced(self.policies))


def _by_namespace(objects: Iterable[Object]) -> defaultdict[str, list[Object]]:
    groups = defaultdict[str, list[Object]](list)
    for obj in objects:
        groups[key_of(obj).namespace].append(obj)
    return groups


def _enforced(policies: Iterable[Object]) -> list[Object]:
    return [policy for policy in policies if annotation_of(policy, AUDIT) != "true"]


def _rules(policy: Object, direction: str) -> Sequence[Object]:
    return policy["spec"].get(direction) or ()


def _is_exposed(service: Object) -> bool:
    return service["spec"].get("type") in ("NodePort", "LoadBalancer") or bool(service["spec"].get("externalIPs"))


def _addresses(nodes: Iterable[Object]) -> list[str]:
    read = (peers.read(node).peer for node in nodes)
    return [address for node in read for address in (*node.addresses, *node.external_addresses)]


def _pod_addresses(nodes: Iterable[Object]) -> list[str]:
    """Return one address of each pod range."""
    return [str(network[-1]) for node in nodes for network in map(parse_network, peers.read(node).peer.pod_cidrs) if network]


def _holds(block: Object, addresses: Iterable[str]) -> bool:
    """Whether an ipBlock has one of some addresses."""
    whole = parse_network(block["cidr"])
    excepted = [network for network in map(parse_network, block.get("except") or ()) if network]
    inside = (address for address in map(ip_address, addresses) if whole and address in whole)
    return any(all(address not in network for network in excepted) for address in inside)


def _matches(selector: Object | None, labels: Mapping[str, str]) -> bool:
    try:
        return from_label_selector(selector or {}).matches(labels)
    except ValueError:  # such a rule fails closed in every release
        return False


def _target_port(pod: Object, service_port: Object) -> Port:
    protocol, target = service_port["protocol"], service_port["targetPort"]
    for port in (port for container in pod["spec"]["containers"] for port in container.get("ports") or ()):
        if port["protocol"] == protocol and target in (port["containerPort"], port.get("name")):
            return Port(protocol, port["containerPort"], port.get("name", ""))
    return Port(protocol, target) if isinstance(target, int) else Port(protocol, 0, target)


def _has_port(rule: Object, port: Port) -> bool:
    for entry in rule.get("ports") or ():
        first = entry.get("port", port.number)
        is_listed = first == port.name if isinstance(first, str) else first <= port.number <= entry.get("endPort", first)
        if is_listed and entry["protocol"] == port.protocol:
            return True
    return not rule.get("ports")


def _has_cluster_port(rule: Object, port: Port) -> bool:
    for entry in rule.get("protocols") or ():
        wanted = entry.get(port.protocol.lower(), {}).get("destinationPort", {})
        bounds = wanted.get("range")
        if wanted.get("number") == port.number or (bounds and bounds["start"] <= port.number <= bounds["end"]):
            return True
    return not rule.get("protocols")
