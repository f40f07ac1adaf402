"""The ways by which clients outside the cluster reach its workloads. Only reads."""

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.client import resources
from moorings_core.client.cloud_view import addresses_of
from moorings_core.client.paging import all_of
from moorings_core.ports import gateway
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, labels_of, name_of, owner_references_of, status_of

HTTP_PORT = 80
HTTPS_PORT = 443
INGRESS_SERVICE = Key(gateway.NAMESPACE, gateway.INGRESS_SERVICE)
LOAD_BALANCER = "load balancer"
NODE_PORT = "node port"
HOST_PORT = "host port"
ROUTE = "route"


@dataclass(frozen=True, slots=True)
class Entrance:
    """An address and a TCP port. owners: the object that has it, and that object's owners. host, path: those of an Ingress' route."""

    kind: str
    owners: Sequence[ObjectName]
    address: str
    port: int
    host: str = ""
    path: str = ""

    @property
    def subject(self) -> str:
        """What it is, whatever its address. Short, because a BackendSwap stores it."""
        text = repr((self.kind, self.owners[0], self.port, self.host, self.path))
        return hashlib.blake2s(text.encode(), digest_size=5).hexdigest()

    @property
    def keeps_address(self) -> bool:
        """Whether clients rely on its address. A node's address comes and goes with the pods there."""
        return self.kind in (LOAD_BALANCER, ROUTE)

    def __str__(self) -> str:
        owner = self.owners[0]
        route = f" for {self.host}{self.path}" if self.kind == ROUTE else ""
        return f"{owner.kind} {owner} at {self.address} port {self.port}{route}"


async def read_entrances(client: Client) -> list[Entrance]:
    """Return those that have a Ready pod behind them, and all routes of Ingresses. Raises ApiError."""
    nodes = {name_of(node): node for node in await all_of(client, resources.NODES) if is_ready(node)}
    backing = nodes_with_endpoints(await all_of(client, resources.ENDPOINT_SLICES))
    entrances: list[Entrance] = []
    for service in await all_of(client, resources.SERVICES):
        if key_of(service) in backing and key_of(service) != INGRESS_SERVICE and not is_deleting(service):
            entrances += _of_service(service, [nodes[name] for name in sorted(backing[key_of(service)] & nodes.keys())])
    for ingress in await all_of(client, resources.INGRESSES):
        entrances += _of_ingress(ingress)
    for pod in await all_of(client, resources.PODS):
        if is_ready(pod) and not is_deleting(pod) and pod["spec"].get("nodeName") in nodes:
            entrances += _of_pod(pod)
    return entrances


def given_up(losses: Iterable[Loss]) -> set[ObjectName]:
    """Return the objects whose addresses or routes a plan gives up, without details."""
    return {name.identity for loss in losses if loss.kind in (LossKind.ADDRESS, LossKind.ROUTE) for name in loss.objects}


def host_ports_of(pod: Object) -> list[Object]:
    """Return the ports of a pod that its node forwards to it."""
    containers = () if pod["spec"].get("hostNetwork") else pod["spec"]["containers"]
    return [port for container in containers for port in container.get("ports") or () if port.get("hostPort")]


def nodes_with_endpoints(slices: Iterable[Object]) -> dict[Key, set[str]]:
    """Return the Services that have a ready endpoint, with the nodes of those endpoints."""
    nodes = defaultdict(set)
    for piece in slices:
        service = Key(key_of(piece).namespace, labels_of(piece).get(SERVICE_NAME, ""))
        for endpoint in piece.get("endpoints") or ():
            if (endpoint.get("conditions") or {}).get("ready", True):
                nodes[service].add(endpoint.get("nodeName", ""))
    return nodes


def _of_service(service: Object, backing_nodes: Sequence[Object]) -> Iterator[Entrance]:
    owners = _owners("Service", service)
    for port in filter(_is_tcp, service["spec"].get("ports") or ()):
        for address in addresses_of(service):
            yield Entrance(LOAD_BALANCER, owners, address, port["port"])
        if service["spec"].get("type") == "NodePort" and port.get("nodePort") and backing_nodes:
            yield from (Entrance(NODE_PORT, owners, address, port["nodePort"]) for address in internal_ips(backing_nodes[0]))


def _of_ingress(ingress: Object) -> Iterator[Entrance]:
    owners = _owners("Ingress", ingress)
    with_tls = {host for tls in ingress["spec"].get("tls") or () for host in tls.get("hosts") or ()}
    for host, path in _routes_of(ingress):
        for address in addresses_of(ingress):
            port = HTTPS_PORT if host in with_tls else HTTP_PORT
            yield Entrance(ROUTE, owners, address, port, host.replace("*", "probe"), path)


def _routes_of(ingress: Object) -> Collection[tuple[str, str]]:
    rules = ingress["spec"].get("rules") or ()
    routes = [(rule.get("host", ""), path.get("path") or "/") for rule in rules for path in (rule.get("http") or {}).get("paths") or ()]
    return routes or [("", "/")]


def _of_pod(pod: Object) -> Iterator[Entrance]:
    for port in filter(_is_tcp, host_ports_of(pod)):
        chosen = port.get("hostIP", "")
        if chosen in ("", "0.0.0.0", "::") and (address := status_of(pod).get("hostIP")):
            yield Entrance(HOST_PORT, _owners("Pod", pod), address, port["hostPort"])


def _owners(kind: str, obj: Object) -> list[ObjectName]:
    namespace = key_of(obj).namespace
    return [ObjectName.of(kind, obj), *(ObjectName(owner["kind"], namespace, owner["name"]) for owner in owner_references_of(obj))]


def _is_tcp(port: Object) -> bool:
    return bool(port.get("protocol", "TCP") == "TCP")
