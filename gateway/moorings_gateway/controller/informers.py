"""The controller's informers: what it keeps of each kind, and its indexes."""

import sys
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from moorings_core.base.addresses import parse_address
from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NAMESPACES, NODES, ROLE_BINDINGS, SECRETS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.gateway import NAMESPACE, Parameters, selects
from moorings_core.ports.objects import Object, Resource, namespace_of, spec_of, status_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_gateway import resources as own

from .backends import policy_targets
from .classes import IS_DEFAULT
from .ingress_hosts import domains_of, host_settings, hosts_of
from .listeners import parent_of
from .load_balancer import MANAGED_BY
from .node_access import NODE_USER
from .ownership import OWNER
from .provenance import is_genuine

PAGE = 200
OWNED = (SECRETS, CONFIG_MAPS, SERVICES, ENDPOINT_SLICES, own.ROLES, ROLE_BINDINGS)
WITH_STATUS = (own.INGRESSES, own.GATEWAY_CLASSES, own.GATEWAYS, own.LISTENER_SETS, own.BACKEND_TLS_POLICIES, *own.ROUTES)
"""Kinds whose status the controller writes"""
METADATA = ("name", "namespace", "uid", "resourceVersion", "generation", "creationTimestamp")
DATA = ("tls.crt", "tls.key", "ca.crt", "auth")
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
INDEXES: Mapping[Resource, Mapping[str, Callable[[Object], Iterable[str]]]] = {
    **{each: {"owner": lambda obj: filter(None, [obj["metadata"]["annotations"].get(OWNER)])} for each in OWNED},
    own.REFERENCE_GRANTS: {"namespace": lambda obj: [namespace_of(obj)]},
    own.LISTENER_SETS: {"parent": lambda obj: [str(parent_of(obj))]},
    own.BACKEND_TLS_POLICIES: {"target": lambda obj: set(policy_targets(obj))},
    own.INGRESSES: {"host": hosts_of, "domain": domains_of, "setting": lambda obj: set(host_settings(obj))},
    own.INGRESS_CLASSES: {"default": lambda obj: [obj["metadata"]["annotations"].get(IS_DEFAULT, "")]},
    NODES: {"selected": lambda obj: ["true"] * obj["selected"]},
}


def informers(client: Client, parameters: Parameters, standby: Parameters | None = None) -> dict[Resource, Informer]:
    """Return an informer for each kind that reconcilers read or own."""
    scopes: dict[Resource, Any] = {
        ENDPOINT_SLICES: {"labels": "=".join(MANAGED_BY)},
        own.ROLES: {"namespace": NAMESPACE},
        ROLE_BINDINGS: {"namespace": NAMESPACE},
    }
    found = {NODES: Informer(client, NODES, labels=REAL_NODES, transform=partial(_node, parameters, standby), page=PAGE)}
    for resource in (*OWNED, *WITH_STATUS, NAMESPACES, own.REFERENCE_GRANTS, own.INGRESS_CLASSES):
        found[resource] = Informer(client, resource, transform=partial(_trimmed, resource), page=PAGE, **scopes.get(resource, {}))
    for resource, indexes in INDEXES.items():
        for name, function in indexes.items():
            found[resource].add_index(name, function)
    found[SERVICES].add_index("owned", lambda obj: ["true"] * (OWNER in obj["metadata"]["annotations"]))
    return found


def essence(resource: Resource, obj: Object | None) -> object:
    """Return what other objects' reconcilers depend on: the statuses that the controller writes are not part of it."""
    if obj is None:
        return None
    return {**obj, "metadata": {**obj["metadata"], "resourceVersion": ""}, **({"status": None} if resource in WITH_STATUS else {})}


def _trimmed(resource: Resource, obj: Object) -> Object:
    given = obj["metadata"]
    annotations = {name: value for name, value in (given.get("annotations") or {}).items() if name != LAST_APPLIED}
    if OWNER in annotations and not is_genuine(resource, obj):
        del annotations[OWNER]
    metadata = {name: given[name] for name in METADATA if name in given} | {"annotations": annotations}
    kept: Object = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata}
    if resource == NAMESPACES:
        metadata["labels"] = given.get("labels") or {}
    elif resource in (SECRETS, CONFIG_MAPS):
        kept["data"] = {name: value for name, value in (obj.get("data") or {}).items() if name in DATA}
    elif resource == ENDPOINT_SLICES:
        kept["nodes"] = {sys.intern(each.get("nodeName") or "") for each in obj.get("endpoints") or ()}
    elif resource == ROLE_BINDINGS:
        kept["nodes"] = {each["name"].removeprefix(NODE_USER) for each in obj.get("subjects") or ()}
    else:
        kept |= {"spec": spec_of(obj), "status": status_of(obj)}
    return kept


def _node(parameters: Parameters, standby: Parameters | None, node: Object) -> Object:
    """A node serves while its agent restarts or is not ready; only one that is not heard of is left out."""
    metadata = node["metadata"]
    labels = metadata.get("labels") or {}
    addresses = [address for address in internal_ips(node) if _is_endpoint(address)]
    return {
        "metadata": {"name": metadata["name"], "resourceVersion": metadata["resourceVersion"]},
        "selected": selects(parameters, labels) or (standby is not None and selects(standby, labels)),
        "active": selects(parameters, labels),
        "reachable": own.is_reachable(node),
        "ports": own.served_ports(node),
        "IPv4": next((each for each in addresses if ":" not in each), ""),
        "IPv6": next((each for each in addresses if ":" in each), ""),
    }


def _is_endpoint(text: str) -> bool:
    """A node writes its own addresses. One that the API refuses in an EndpointSlice would block the slice of all nodes in its shard."""
    address = parse_address(text)
    if address is None or str(address) != text:
        return False
    return not (address.is_loopback or address.is_link_local or address.is_multicast or address.is_unspecified)
