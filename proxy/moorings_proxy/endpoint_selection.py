"""Endpoint selection: which endpoints this node uses for each Service, by traffic policies, topology hints and conditions. Pure.

Source: Service and EndpointSlice API (traffic policies, KEP-1669 terminating endpoints, KEP-2433 and KEP-3015 hints).
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import groupby
from socket import AF_INET, AF_INET6, inet_ntop, inet_pton
from typing import Any, NamedTuple

from moorings_core.base.addresses import parse_address
from moorings_core.base.component_helpers.source_ranges import requested_ranges
from moorings_core.ports.objects import Object, labels_of, name_of, status_of
from moorings_core.ports.proxy import PROBE_PROXY, PROXY_NAME, SKIPPED_BY, Endpoint, NodeEndpoints, ServiceEntry, ServicePort

from .source_ranges import source_ranges

SERVICE_NAME = "kubernetes.io/service-name"
HEADLESS = "service.kubernetes.io/headless"
"""Label of slices that are for DNS alone, whatever Service they belong to. Source: upstream cmd/kube-proxy/app/server.go"""
ZONE = "topology.kubernetes.io/zone"
TRIGGERED = "endpoints.kubernetes.io/last-change-trigger-time"
MAX_PORT = 65535
"""The API accepts any number as the port of an EndpointSlice"""
AFFINITY_DEFAULT = 10800
PACKED = "packed"
"""Of a slice as it is kept: lists of a state's parts and, at the end, the addresses that have it, separated by blanks."""
NODE_NAMES = "nodeNames"
"""Of a slice as it is kept: the node of each of those addresses, separated by blanks."""
PORT = ("name", "protocol", "port", "nodePort")
SPEC = (
    "type", "clusterIP", "clusterIPs", "externalIPs", "ports", "sessionAffinity", "sessionAffinityConfig", "loadBalancerSourceRanges",
    "internalTrafficPolicy", "externalTrafficPolicy", "healthCheckNodePort",
)  # fmt: skip
DEFAULTS = {
    "type": "ClusterIP", "sessionAffinity": "None", "internalTrafficPolicy": "Cluster", "externalTrafficPolicy": "Cluster",
}  # fmt: skip


class NodeTopology(NamedTuple):
    """Where the proxy runs: the node's name, its zone ("" when it has none), its addresses."""

    node: str
    zone: str = ""
    addresses: tuple[str, ...] = ()


class EndpointState(NamedTuple):
    """Conditions and topology hints of an endpoint, and whether it is on this node."""

    local: bool
    ready: bool
    serving: bool
    terminating: bool
    zones: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()


class Candidate(NamedTuple):
    """An endpoint that may be chosen. node: "" if its slice names none."""

    endpoint: Endpoint
    state: EndpointState
    node: str = ""


def trim_service(service: Object, backend: str = "") -> Object:
    """Return what a proxy keeps of a Service: what `service_entry` reads. backend: the proxy's name, if an agent runs it."""
    metadata, spec = service["metadata"], {k: v for k, v in service["spec"].items() if k in SPEC and v and DEFAULTS.get(k) != v}
    if spec.get("ports"):
        spec["ports"] = _lean(spec["ports"])
    if spec.get("clusterIPs"):
        spec.pop("clusterIP", None)
    kept: Object = {"metadata": _identity(metadata), "spec": spec}
    if ranges := requested_ranges(service):
        spec["loadBalancerSourceRanges"] = ranges
    if ranges or "externalIPs" in spec:
        kept["metadata"]["uid"] = metadata.get("uid", "")  # `kubectl describe` finds Events by it
    if "externalIPs" in spec:
        kept["metadata"]["creationTimestamp"] = metadata.get("creationTimestamp", "")
    if _is_ignored(metadata, backend):
        kept["metadata"]["labels"] = {PROXY_NAME: metadata["labels"].get(PROXY_NAME, PROBE_PROXY)}
    ingress = (status_of(service).get("loadBalancer") or {}).get("ingress")
    return kept | ({"status": {"loadBalancer": {"ingress": ingress}}} if ingress else {})


def _is_ignored(metadata: Object, backend: str) -> bool:
    """Whether a Service is another proxy's. The labels of a swap's probe count only in kube-system, where tenants can't write."""
    labels = metadata.get("labels") or {}
    if not backend or metadata.get("namespace") != "kube-system":
        return PROXY_NAME in labels
    return bool(labels.get(SKIPPED_BY) == backend or labels.get(PROXY_NAME, PROBE_PROXY) != PROBE_PROXY)


def trim_slice(piece: Object, node: str) -> Object:
    """Return what a proxy on a node keeps of an EndpointSlice, fit for JSON: one text of addresses for all of one state in a row."""
    metadata = piece["metadata"]
    endpoints = list(_endpoints_of(piece, node))
    runs = groupby(endpoints, key=lambda each: each[1])
    labels = metadata.get("labels") or {}
    name = "" if HEADLESS in labels else labels.get(SERVICE_NAME)
    triggered = (metadata.get("annotations") or {}).get(TRIGGERED)
    return {
        "metadata": _identity(metadata) | ({TRIGGERED: triggered} if triggered else {}),
        "service": f"{metadata['namespace']}/{name}" if name else "",
        "addressType": piece.get("addressType"),
        "ports": _lean(piece.get("ports") or []),
        PACKED: [[*_plain(state), " ".join(address for address, _, _ in run)] for state, run in runs],
        NODE_NAMES: " ".join(name for _, _, name in endpoints),
    }


def _identity(metadata: Object) -> Object:
    return {"name": metadata["name"], "namespace": metadata.get("namespace", ""), "resourceVersion": metadata.get("resourceVersion", "")}


def _lean(ports: Sequence[Object]) -> Sequence[Object]:
    """Return ports without the fields that say nothing."""
    return [{k: v for k, v in port.items() if k in PORT and v} for port in ports]


def _plain(state: EndpointState) -> Iterator[bool | list[str]]:
    return (sorted(part) if isinstance(part, frozenset) else part for part in state)


def service_entry(service: Object, slices: Iterable[Object], place: NodeTopology) -> ServiceEntry | None:
    """Return what a node serves for a Service, None when nothing: headless, ExternalName, or another proxy's."""
    spec = service["spec"]
    cluster_ips = tuple(spec.get("clusterIPs") or filter(None, [spec.get("clusterIP")]))
    labels = labels_of(service)
    if spec.get("type") == "ExternalName" or not cluster_ips or cluster_ips[0] == "None" or PROXY_NAME in labels:
        return None
    slices = sorted(slices, key=lambda s: name_of(s))
    ports = tuple(_port(port, slices, place, is_by_node=is_by_node(service, port)) for port in spec.get("ports") or ())
    balanced = _load_balancer_ips(service)
    affinity = spec.get("sessionAffinity") == "ClientIP"
    config = (spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}
    return ServiceEntry(
        ports=ports,
        cluster_ips=canonical(cluster_ips),
        external_ips=canonical(spec.get("externalIPs") or ()),
        load_balancer_ips=balanced,
        source_ranges=source_ranges(service, balanced, place.addresses),
        internal_local=spec.get("internalTrafficPolicy") == "Local",
        external_local=spec.get("externalTrafficPolicy") == "Local",
        affinity=int(config.get("timeoutSeconds") or AFFINITY_DEFAULT) if affinity else 0,
        health_port=int(spec.get("healthCheckNodePort") or 0),
        local_ready=len(local_ready(slices, place)) if spec.get("healthCheckNodePort") else 0,
    )


def is_by_node(service: Object, port: Object) -> bool:
    """Whether a port has a NodePort at which each node serves only its own endpoints."""
    return service["spec"].get("externalTrafficPolicy") == "Local" and bool(port.get("nodePort"))


def canonical(addresses: Iterable[str]) -> tuple[str, ...]:
    """Return addresses as the kernel writes them, without invalid ones: older API servers accept forms such as 010.0.0.1."""
    return tuple(filter(None, map(_canonical, addresses)))


def _canonical(address: str) -> str:
    family = AF_INET6 if ":" in address and "." not in address else AF_INET
    try:
        return inet_ntop(family, inet_pton(family, address))  # several times faster than parse_address
    except (OSError, ValueError):
        return str(parse_address(address) or "")


def local_ready(slices: Iterable[Object], place: NodeTopology) -> set[str]:
    """Return the addresses of endpoints that are ready, and not terminating, on this node."""
    return {address for piece in slices for address, state, _ in _endpoints_of(piece, place.node) if state.local and state.ready}


def _load_balancer_ips(service: Object) -> tuple[str, ...]:
    if service["spec"].get("type") != "LoadBalancer":
        return ()
    ingress = (status_of(service).get("loadBalancer") or {}).get("ingress") or ()
    return canonical(i["ip"] for i in ingress if i.get("ip") and i.get("ipMode", "VIP") == "VIP")


def _port(port: Object, slices: Sequence[Object], place: NodeTopology, *, is_by_node: bool) -> ServicePort:
    every = list(candidates(port, slices, place))
    protocol = port.get("protocol") or "TCP"
    chosen = _endpoints(_by_family(every, lambda some: _near([c for c in some if c.state.ready], place) or _last(some)))
    chosen_here = local_choice([c for c in every if c.state.local])
    return ServicePort(
        protocol=protocol,
        port=int(port["port"]),
        node_port=int(port.get("nodePort") or 0),
        endpoints=chosen,
        local_endpoints=chosen_here,
        draining_endpoints=() if protocol == "TCP" else _draining(every, {*chosen, *chosen_here}),
        node_endpoints=_by_node(every) if is_by_node else (),
    )


def _by_node(every: Iterable[Candidate]) -> tuple[NodeEndpoints, ...]:
    nodes = defaultdict[str, list[Candidate]](list)
    for candidate in filter(is_on_another_node, every):
        nodes[candidate.node].append(candidate)
    return tuple(NodeEndpoints(node, chosen) for node in sorted(nodes) if (chosen := local_choice(nodes[node])))


def is_on_another_node(candidate: Candidate) -> bool:
    """Whether an endpoint names a node, and not this one."""
    return bool(candidate.node) and not candidate.state.local


def local_choice(local: Sequence[Candidate]) -> tuple[Endpoint, ...]:
    """Return those of one node's endpoints that serve the traffic policy Local."""
    return _endpoints(_by_family(local, lambda some: [c for c in some if c.state.ready] or _last(some)))


def _draining(every: Iterable[Candidate], chosen: Collection[Endpoint]) -> tuple[Endpoint, ...]:
    """Return the endpoints that keep their flows though new ones go elsewhere.

    Source: upstream pkg/proxy/conntrack/cleanup.go: flows stay with every serving endpoint, whatever traffic policies, topology and
    termination say about new ones.
    """
    return _endpoints([c for c in every if c.state.serving and c.endpoint not in chosen])


def candidates(port: Object, slices: Sequence[Object], place: NodeTopology) -> Iterable[Candidate]:
    """Return each endpoint once; of two at one address one may be a pod that ends while its address has a new pod: that counts."""
    found: dict[tuple[str, int], Candidate] = {}
    for piece in slices:
        number = _target(piece, port)
        if number is None or piece.get("addressType") == "FQDN":
            continue
        for address, state, node in _endpoints_of(piece, place.node):
            if (address, number) not in found or not state.terminating:
                found[address, number] = Candidate(Endpoint(address, number, state.local), state, node)
    return found.values()


def _endpoints_of(piece: Object, node: str) -> Iterator[tuple[str, EndpointState, str]]:
    """Yield the address, state and node of each endpoint of a slice, as the API has it or as it is kept."""
    if PACKED in piece:
        names = iter(piece[NODE_NAMES].split(" "))
        for local, ready, serving, terminating, zones, nodes, addresses in piece[PACKED]:
            state = EndpointState(local, ready, serving, terminating, frozenset(zones), frozenset(nodes))
            yield from ((address, state, next(names)) for address in addresses.split())
        return
    for endpoint in piece.get("endpoints") or ():
        for address in canonical((endpoint.get("addresses") or ())[:1]):
            yield address, _state(endpoint, node), endpoint.get("nodeName") or ""


def _target(piece: Object, port: Object) -> int | None:
    """Return the number that a slice gives a service port, found by name and protocol."""
    wanted = (port.get("name") or "", port.get("protocol") or "TCP")
    for given in piece.get("ports") or ():
        if (given.get("name") or "", given.get("protocol") or "TCP") == wanted and 0 < (given.get("port") or 0) <= MAX_PORT:
            return int(given["port"])
    return None


def _state(endpoint: Object, node: str) -> EndpointState:
    conditions: dict[str, Any] = endpoint.get("conditions") or {}
    ready, serving = conditions.get("ready") is not False, conditions.get("serving") is not False
    local, terminating = endpoint.get("nodeName") == node, bool(conditions.get("terminating"))
    hints = endpoint.get("hints")
    if not hints:
        return EndpointState(local, ready, serving, terminating)
    zones = frozenset(zone["name"] for zone in hints.get("forZones") or ())
    nodes = frozenset(each["name"] for each in hints.get("forNodes") or ())
    return EndpointState(local, ready, serving, terminating, zones, nodes)


def _by_family(some: Sequence[Candidate], choose: Callable[[list[Candidate]], list[Candidate]]) -> list[Candidate]:
    """Decide for each address family alone: terminating endpoints of one don't stand in while the other has ready ones."""
    four = [c for c in some if ":" not in c.endpoint.address]
    six = [c for c in some if ":" in c.endpoint.address]
    return choose(four) + choose(six)


def _last(some: Sequence[Candidate]) -> list[Candidate]:
    """Without a ready endpoint those that still serve while they terminate are better than none."""
    return [c for c in some if c.state.serving and c.state.terminating]


def _near(ready: list[Candidate], place: NodeTopology) -> list[Candidate]:
    """Follow topology hints only when every endpoint has one and this place is among them."""
    if ready and all(c.state.nodes for c in ready) and (mine := [c for c in ready if place.node in c.state.nodes]):
        return mine
    if ready and place.zone and all(c.state.zones for c in ready) and (mine := [c for c in ready if place.zone in c.state.zones]):
        return mine
    return ready


def _endpoints(some: Sequence[Candidate]) -> tuple[Endpoint, ...]:
    return tuple(sorted(c.endpoint for c in some))
