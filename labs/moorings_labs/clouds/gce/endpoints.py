"""Groups of network endpoints, as GCE_VM_IP for the backends of passthrough load balancers."""

from __future__ import annotations

from . import listing
from .call import Call
from .cloud import VIEW, Cloud
from .documents import Json
from .errors import GceError, invalid
from .registry import ACTIONS, PREPARE, on


@on(PREPARE, "networkEndpointGroups")
def prepare_endpoints(cloud: Cloud, path: str, group: Json) -> None:
    group.setdefault("networkEndpointType", "GCE_VM_IP_PORT")
    group.setdefault("network", cloud.links.url("global/networks/default"))
    group.update(_endpoints=[])


@on(VIEW, "networkEndpointGroups")
def endpoints_view(cloud: Cloud, path: str, group: Json) -> Json:
    return {"size": len(group["_endpoints"])}


def complete(cloud: Cloud, group: Json, endpoint: Json) -> Json:
    """Return an endpoint with its address, and with its port where the type has one."""
    port = {"port": endpoint.get("port") or group.get("defaultPort", 0)} if group["networkEndpointType"] == "GCE_VM_IP_PORT" else {}
    if endpoint.get("port") and not port:
        raise invalid("resource.networkEndpoints.port", endpoint["port"], f"{group['networkEndpointType']} has no ports.")
    if not endpoint.get("instance"):
        return endpoint | port
    link = endpoint["instance"] if "/" in endpoint["instance"] else f"{'/'.join(zone_of(group))}/instances/{endpoint['instance']}"
    _, instance = cloud.require_link(link)
    address = endpoint.get("ipAddress") or instance["networkInterfaces"][0]["networkIP"]
    return {"instance": instance["selfLink"], "ipAddress": address} | port


def zone_of(group: Json) -> list[str]:
    return str(group["zone"]).split("/")[-2:]


def edit(cloud: Cloud, call: Call, adding: bool) -> Json:
    """Add or remove endpoints."""
    group = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    endpoints = [complete(cloud, group, endpoint) for endpoint in call.body.get("networkEndpoints", ())]
    missing = [] if adding else [endpoint for endpoint in endpoints if endpoint not in group["_endpoints"]]
    if missing:
        raise GceError(400, "invalid", f"The network endpoint {missing[0]} is not in the group.")

    def effect() -> None:
        present = cloud.require(call.path)
        others = [endpoint for endpoint in present["_endpoints"] if endpoint not in endpoints]
        cloud.put(call.path, present | {"_endpoints": others + endpoints if adding else others})

    return cloud.operations.start(call, effect)


@on(ACTIONS, "networkEndpointGroups.attachNetworkEndpoints")
def attach(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, adding=True)


@on(ACTIONS, "networkEndpointGroups.detachNetworkEndpoints")
def detach(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, adding=False)


@on(ACTIONS, "networkEndpointGroups.listNetworkEndpoints")
def list_endpoints(cloud: Cloud, call: Call) -> Json:
    items = [{"networkEndpoint": endpoint} for endpoint in cloud.require(call.path)["_endpoints"]]
    return listing.envelope(cloud, call, call.path, "") | ({"items": items} if items else {})
