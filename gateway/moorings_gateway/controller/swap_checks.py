"""What a swap asks about the controller. It is read from the API, because the controller may run in another server."""

import base64
from collections.abc import Sequence

from moorings_core.base.addresses import parse_address
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.values.names import label_key
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SECRETS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.gateway import INGRESS_SERVICE, NAMESPACE, Parameters, selects
from moorings_core.ports.objects import Object, annotations_of, key_of, labels_of, name_of, status_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_gateway import model
from moorings_gateway.parameters import port_range
from moorings_gateway.resources import FRAGMENT, served_ports

from . import pem
from .load_balancer import MANAGED_BY
from .ownership import NODE_PORTS, PARAMETERS, digest_of, owner_of
from .provenance import is_genuine
from .shard_work import SLICES

DESCRIBE = f"kubectl describe service -n {NAMESPACE} {INGRESS_SERVICE}"


async def refusal(client: Client, parameters: Parameters, present: Parameters) -> str:
    """Return why the cluster can't be served with some parameters, "" if it can."""
    if parameters.get("nodeSelector") and not _serving([node async for node in pages_of(client, NODES, labels=REAL_NODES)], parameters):
        return "gateway.parameters.nodeSelector matches no Ready node: set its labels with `kubectl label node` first"
    for name in parameters.get("serviceAnnotations") or ():
        if complaint := label_key(str(name).lower()):
            return f"gateway.parameters.serviceAnnotations: {name!r}: {complaint}"
    secret = parameters.get("defaultCertificate")
    if secret and secret != present.get("defaultCertificate") and (problem := await _certificate_problem(client, secret)):
        return f"gateway.parameters.defaultCertificate: Secret {secret}: {problem}"
    ports = port_range(parameters)
    if ports != port_range(present) and len(ports) < (needed := await _frontend_count(client)):
        return f"gateway.parameters.nodePorts has {len(ports)} ports, and Ingresses and Gateways use {needed}: choose a larger range"
    return ""


async def awaited(client: Client, parameters: Parameters, nodes: Sequence[Object]) -> str:
    """Return what is missing until traffic is led as some parameters say, "" if nothing is."""
    services = (await client.list(SERVICES, NAMESPACE, fields=f"metadata.name={INGRESS_SERVICE}")).items
    if not services or annotations_of(services[0]).get(PARAMETERS) != digest_of(dict(parameters)):
        return "the gateway's controller to apply the parameters (see the server's log)"
    addresses = [parse_address(entry.get("ip", "")) for entry in (status_of(services[0]).get("loadBalancer") or {}).get("ingress") or ()]
    if (address := parameters.get("address")) and parse_address(address) not in addresses:
        return f"the load balancer to get the address {address} (see `{DESCRIBE}`)"
    return await _unrouted(client, parameters, nodes, services[0])


async def _unrouted(client: Client, parameters: Parameters, nodes: Sequence[Object], service: Object) -> str:
    unselected = {name_of(node) for node in nodes if not selects(parameters, labels_of(node))}
    listed = set()
    async for piece in pages_of(client, ENDPOINT_SLICES, labels="=".join(MANAGED_BY)):
        owner = owner_of(piece) if piece["metadata"].get("annotations") else None
        if owner is None or owner.reconciler != SLICES or not is_genuine(ENDPOINT_SLICES, piece):
            continue
        ready = {endpoint.get("nodeName") for endpoint in piece.get("endpoints") or () if endpoint.get("conditions", {}).get("ready")}
        numbers = [port.get("port") for port in piece.get("ports") or ()]
        if ready & unselected or any(number not in port_range(parameters) for number in numbers):
            return f"the EndpointSlice {key_of(piece)} to leave the former nodes and ports"
        if owner.key == key_of(service):
            listed |= {(name, number) for name in ready for number in numbers}
    for node in filter(served_ports, _serving(nodes, parameters)):
        if any((name_of(node), port["targetPort"]) not in listed for port in service["spec"]["ports"]):
            return f"{name_of(node)} to become an endpoint (see `{DESCRIBE}`)"
    return ""


def _serving(nodes: Sequence[Object], parameters: Parameters) -> list[Object]:
    return [node for node in nodes if is_ready(node) and selects(parameters, labels_of(node))]


async def _certificate_problem(client: Client, secret: str) -> str:
    namespace, name = secret.split("/")
    try:
        data = (await client.get(SECRETS, name, namespace)).get("data") or {}
        pem.key_pair(base64.b64decode(data.get("tls.crt", "")), base64.b64decode(data.get("tls.key", "")))
    except NotFound:
        return "it does not exist; create it first"
    except ValueError as error:
        return str(error)
    return ""


async def _frontend_count(client: Client) -> int:
    count = 0
    async for secret in pages_of(client, SECRETS, NAMESPACE, fields=f"type={FRAGMENT}"):
        if NODE_PORTS in annotations_of(secret):
            count += len(model.decode(secret)["frontends"])
    return count
