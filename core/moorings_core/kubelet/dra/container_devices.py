"""Which prepared devices belong to which container of a pod. Pure.

Source: upstream's pkg/kubelet/cm/dra/manager.go, GetResources and UpdateAllocatedResourcesStatus.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from moorings_core.component_helpers.pod_claims import claim_names, extended_claim
from moorings_core.ports.objects import Object

from .checkpoint import ClaimState, Device


def devices_of(pod: Object, container: Object, claims: Mapping[str, ClaimState]) -> dict[str, list[Device]]:
    """Return a container's devices by the names that allocatedResourcesStatus has for its claims. claims: the pod's, by name."""
    return {
        shown: [device for device in claims[name].devices or () if _serves(device, request)]
        for shown, name, request in _uses(pod, container)
        if name in claims
    }


def cdi_devices(devices: Mapping[str, list[Device]]) -> tuple[str, ...]:
    """Return the CDI names of a container's devices, each once."""
    return tuple(dict.fromkeys(name for listed in devices.values() for device in listed for name in device.cdi_ids))


def resource_statuses(devices: Mapping[str, list[Device]], health: Callable[[Device], Object]) -> list[Object]:
    """Return the allocatedResourcesStatus of a container."""
    return [{"name": name, "resources": _resources(listed, health)} for name, listed in devices.items() if listed]


def _uses(pod: Object, container: Object) -> Iterator[tuple[str, str, str]]:
    """Yield (name in the status, claim, request or "") for what a container asks for."""
    names, extended, resources = claim_names(pod), extended_claim(pod), container.get("resources") or {}
    for use in resources.get("claims") or ():
        request = use.get("request") or ""
        yield f"claim:{use['name']}" + (f"/{request}" if request else ""), names.get(use["name"]) or "", request
    for mapping in extended.get("requestMappings") or ():
        if mapping["containerName"] == container["name"] and (resources.get("requests") or {}).get(mapping["resourceName"], "0") != "0":
            yield f"claim:{extended['resourceClaimName']}/{mapping['requestName']}", extended["resourceClaimName"], mapping["requestName"]


def _serves(device: Device, request: str) -> bool:
    """A driver may name a subrequest, REQUEST/SUBREQUEST, where a container names the request."""
    return not request or not device.requests or any(request in (each, each.partition("/")[0]) for each in device.requests)


def _resources(devices: list[Device], health: Callable[[Device], Object]) -> list[Object]:
    """The API takes each resourceID once. Of devices that share one, an unhealthy one is shown."""
    found: dict[str, Object] = {}
    for device in devices:
        identity, reported = next(iter(device.cdi_ids), f"{device.driver}/{device.pool}/{device.name}"), health(device)
        if identity not in found or reported["health"] == "Unhealthy":
            found[identity] = {"resourceID": identity, **reported}
    return list(found.values())
