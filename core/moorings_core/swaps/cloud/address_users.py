"""The objects that depend on a load balancer's address. Only reads."""

from collections.abc import Sequence

from moorings_core.client.cloud_view import addresses_of
from moorings_core.client.paging import all_of
from moorings_core.client.resources import ENDPOINT_SLICES, INGRESSES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Key, Resource, key_of, status_of
from moorings_core.swaps.outside.entrances import nodes_with_endpoints

GATEWAY_GROUP = "gateway.networking.k8s.io"
GATEWAYS = Resource(GATEWAY_GROUP, "v1", "gateways", "Gateway", True)


async def balanced_services(client: Client) -> dict[str, list[ObjectName]]:
    """Return the Services by their addresses. One with the policy Local has none to announce while it has no endpoint. Raises ApiError."""
    backed = nodes_with_endpoints(await all_of(client, ENDPOINT_SLICES))
    users: dict[str, list[ObjectName]] = {}
    for service in await all_of(client, SERVICES):
        if service["spec"].get("externalTrafficPolicy") != "Local" or key_of(service) in backed:
            for address in addresses_of(service):
                users.setdefault(address, []).append(ObjectName.of("Service", service, address))
    return users


async def with_routes(client: Client, names: Sequence[ObjectName]) -> list[ObjectName]:
    """Add the Ingresses and Gateways that have the addresses of the Services among some objects. Raises ApiError."""
    services = {Key(name.namespace, name.name) for name in names if name.kind == "Service"}
    if not services:
        return list(names)
    lost = {address for service in await all_of(client, SERVICES) if key_of(service) in services for address in addresses_of(service)}
    ingresses = [ingress for ingress in await all_of(client, INGRESSES) if lost.intersection(addresses_of(ingress))]
    gateways = [
        gateway
        for gateway in await all_of(client, GATEWAYS)
        if any(entry.get("value") in lost for entry in status_of(gateway).get("addresses") or ())
    ]
    routes = [*(("Ingress", ingress) for ingress in ingresses), *(("Gateway", gateway) for gateway in gateways)]
    return [*names, *(ObjectName.of(kind, obj, kind) for kind, obj in routes)]
