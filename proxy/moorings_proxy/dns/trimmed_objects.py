"""Informer transforms of the DNS server: trim Services and EndpointSlices to the fields that `service_records` reads. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeGuard, TypeVar, cast

from moorings_core.ports.dns import MANAGED_BY, SERVICE_NAME, SLICE_CONTROLLER
from moorings_core.ports.kinds import DiscoveryV1EndpointPort, Endpoint, EndpointSlice, ObjectMeta, Service, ServicePort, ServiceSpec
from moorings_core.ports.objects import is_deleting, labels_of, name_of, namespace_of

SPEC = ("type", "externalName", "clusterIP", "clusterIPs")
PORT = ("name", "port", "protocol")

Part = TypeVar("Part", "ServiceSpec", "ServicePort", "DiscoveryV1EndpointPort")
Source = Service | EndpointSlice
"""An object that records are computed from."""


def is_service(source: Source) -> TypeGuard[Service]:
    """Whether a trimmed object, which has no `kind`, is a Service."""
    return "spec" in source


def is_slice(source: Source) -> TypeGuard[EndpointSlice]:
    """Whether a trimmed object is an EndpointSlice."""
    return "spec" not in source


def trim_service(service: Service) -> Service:
    """Trim a Service. A headless one keeps its selector while the controller follows it."""
    whole = service["spec"]
    spec = _only(SPEC, whole)
    if spec.get("clusterIP") == "None" and whole.get("selector") and not is_deleting(service):
        spec["selector"] = whole["selector"]
    spec["ports"] = [_only(PORT, port) for port in whole.get("ports") or ()]
    return {"metadata": _identity(service), "spec": spec}


def trim_slice(whole: str) -> Callable[[EndpointSlice], EndpointSlice]:
    """Return a function that trims a slice, except the one of the given name: this node's own, which is compared and written."""

    def kept(piece: EndpointSlice) -> EndpointSlice:
        if name_of(piece) == whole:
            return piece
        labels = labels_of(piece)
        metadata = _identity(piece)
        if name := labels.get(SERVICE_NAME):
            manager = {MANAGED_BY: SLICE_CONTROLLER} if labels.get(MANAGED_BY) == SLICE_CONTROLLER else {}
            metadata["labels"] = {SERVICE_NAME: name} | manager
        ports = [_only(PORT, port) for port in piece.get("ports") or ()]
        endpoints = [_endpoint(endpoint) for endpoint in piece.get("endpoints") or ()]
        return {"metadata": metadata, "addressType": piece.get("addressType", ""), "ports": ports, "endpoints": endpoints}

    return kept


def cluster_ips(service: Service) -> list[str]:
    """Return a Service's ClusterIPs; a headless one has none."""
    spec = service["spec"]
    return [ip for ip in spec.get("clusterIPs") or [spec.get("clusterIP", "")] if ip and ip != "None"]


def service_of(piece: EndpointSlice) -> list[str]:
    """Return NAMESPACE/NAME of a slice's Service, if it names one."""
    name = labels_of(piece).get(SERVICE_NAME)
    return [f"{namespace_of(piece)}/{name}"] if name else []


def endpoint_addresses(piece: EndpointSlice) -> set[str]:
    """Return all addresses in a slice."""
    return {address for endpoint in piece.get("endpoints") or () for address in endpoint.get("addresses") or ()}


def _endpoint(endpoint: Endpoint) -> Endpoint:
    kept: Endpoint = {"addresses": endpoint.get("addresses") or []}
    if endpoint.get("hostname"):
        kept["hostname"] = endpoint["hostname"]
    if (endpoint.get("conditions") or {}).get("ready") is False:
        kept["conditions"] = {"ready": False}
    return kept


def _only(keys: Iterable[str], whole: Part) -> Part:
    return cast("Part", {key: value for key in keys if (value := whole.get(key))})


def _identity(source: Source) -> ObjectMeta:
    return {"name": name_of(source), "namespace": namespace_of(source), "resourceVersion": source["metadata"].get("resourceVersion", "")}
