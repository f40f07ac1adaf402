"""Informer transforms of the DNS server: trim Services and EndpointSlices to the fields that `service_records` reads. Pure."""

from __future__ import annotations

from collections.abc import Callable

from moorings_core.ports.dns import MANAGED_BY, SERVICE_NAME, SLICE_CONTROLLER
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of

SPEC = ("type", "externalName", "clusterIP", "clusterIPs")
PORT = ("name", "port", "protocol")


def trim_service(service: Object) -> Object:
    """Trim a Service. A headless one keeps its selector while the controller follows it."""
    spec = {k: v for k, v in service["spec"].items() if k in SPEC and v}
    if spec.get("clusterIP") == "None" and service["spec"].get("selector") and not is_deleting(service):
        spec["selector"] = service["spec"]["selector"]
    return {"metadata": _identity(service), "spec": spec | {"ports": _ports(service["spec"])}}


def trim_slice(whole: str) -> Callable[[Object], Object]:
    """Return a function that trims a slice, except the one of the given name: this node's own, which is compared and written."""

    def kept(piece: Object) -> Object:
        if name_of(piece) == whole:
            return piece
        labels = labels_of(piece)
        name = labels.get(SERVICE_NAME)
        manager = {MANAGED_BY: SLICE_CONTROLLER} if labels.get(MANAGED_BY) == SLICE_CONTROLLER else {}
        metadata = _identity(piece) | ({"labels": {SERVICE_NAME: name} | manager} if name else {})
        endpoints = [_endpoint(endpoint) for endpoint in piece.get("endpoints") or ()]
        return {"metadata": metadata, "addressType": piece.get("addressType"), "ports": _ports(piece), "endpoints": endpoints}

    return kept


def cluster_ips(service: Object) -> list[str]:
    """Return a Service's ClusterIPs; a headless one has none."""
    spec = service["spec"]
    return [ip for ip in spec.get("clusterIPs") or [spec.get("clusterIP")] if ip and ip != "None"]


def service_of(piece: Object) -> list[str]:
    """Return NAMESPACE/NAME of a slice's Service, if it names one."""
    metadata = piece["metadata"]
    name = (metadata.get("labels") or {}).get(SERVICE_NAME)
    return [f"{metadata['namespace']}/{name}"] if name else []


def endpoint_addresses(piece: Object) -> set[str]:
    """Return all addresses in a slice."""
    return {address for endpoint in piece.get("endpoints") or () for address in endpoint.get("addresses") or ()}


def _endpoint(endpoint: Object) -> Object:
    kept: Object = {"addresses": endpoint.get("addresses") or []}
    if endpoint.get("hostname"):
        kept["hostname"] = endpoint["hostname"]
    if (endpoint.get("conditions") or {}).get("ready") is False:
        kept["conditions"] = {"ready": False}
    return kept


def _ports(holder: Object) -> list[Object]:
    return [{k: port[k] for k in PORT if port.get(k)} for port in holder.get("ports") or ()]


def _identity(obj: Object) -> Object:
    metadata = obj["metadata"]
    return {"name": metadata["name"], "namespace": metadata.get("namespace", ""), "resourceVersion": metadata.get("resourceVersion", "")}
