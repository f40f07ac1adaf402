"""The Service of type LoadBalancer before each Gateway, and its EndpointSlices: the nodes whose data plane listens on its ports.

Its traffic policy is Local, so the data plane sees the clients' addresses.
"""

import hashlib
from collections.abc import Iterator, Sequence
from functools import partial

from moorings_core.base.component_helpers.source_ranges import requested_ranges, source_networks
from moorings_core.client.resources import ENDPOINT_SLICES, SECRETS, SERVICES
from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.objects import Key, Object, Resource, key_of, name_of, status_of, uid_of
from moorings_gateway.model import Frontend, is_udp
from moorings_gateway.resources import GROUP

from .ownership import OWNER, fragment_name, owner_of
from .view import Outcome, View

MAX_NAME = 63
DISCARD_PORT = 9
"""The target of a Service that only keeps its address; no node serves it"""
MANAGED_BY = "endpointslice.kubernetes.io/managed-by", "gateway.moorings.dev"


def service_key(gateway: Object) -> Key:
    """Return the key of a Gateway's Service. A Gateway's name may be longer than a Service's, and have dots."""
    namespace, name = key_of(gateway)
    plain = f"gateway-{name}"
    if len(plain) > MAX_NAME or "." in plain:
        plain = f"{plain.replace('.', '-')[: MAX_NAME - 9]}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"
    return Key(namespace, plain)


def gateway_service(gateway: Object, frontends: Sequence[Frontend]) -> Object:
    """Return the Service of a Gateway."""
    infrastructure, name = gateway["spec"].get("infrastructure") or {}, name_of(gateway)
    labels = {**infrastructure.get("labels", {}), f"{GROUP}/gateway-name": name[:MAX_NAME].rstrip("-.")}
    found = service(service_key(gateway), frontends, next(iter(requested_addresses(gateway)), ""))
    found["metadata"] |= {"labels": labels, "annotations": infrastructure.get("annotations", {}), "ownerReferences": [_owner(gateway)]}
    return found


def parked_service(view: View, gateway: Object) -> Iterator[tuple[Resource, Object]]:
    """Yield the Service of a Gateway that serves nothing now, if it has one: deleting it would give its address away."""
    if present := _own_service(view, service_key(gateway)):
        spec = service(key_of(present), (), present["spec"].get("loadBalancerIP", ""))["spec"]
        ports = ({field: port.get(field, "") for field in ("name", "protocol", "port")} for port in present["spec"]["ports"])
        spec["ports"] = [port | {"targetPort": DISCARD_PORT} for port in ports]
        yield SERVICES, gateway_service(gateway, ()) | {"spec": spec}


def restrict_sources(view: View, key: Key, frontends: Sequence[Frontend]) -> None:
    """Give frontends the source ranges of their Service, because clients can also reach them at the nodes' own addresses."""
    present = view.get(SERVICES, key)
    if present is None or not requested_ranges(present):
        return
    try:
        networks = source_networks(present)
    except ValueError:
        networks = []  # admits nobody
    for frontend in frontends:
        frontend["sourceRanges"] = list(map(str, networks))


def service(key: Key, frontends: Sequence[Frontend], address: str = "") -> Object:
    """Return a Service that leads to frontends."""
    ports = [
        {"name": f"{protocol.lower()}-{each['port']}", "protocol": protocol, "port": each["port"], "targetPort": each["nodePort"]}
        for each in frontends
        for protocol in ("UDP" if is_udp(each) else "TCP",)
    ]
    spec = {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "ipFamilyPolicy": "PreferDualStack", "ports": ports}
    return {"metadata": key._asdict(), "spec": spec | ({"loadBalancerIP": address} if address else {})}


def requested_addresses(gateway: Object) -> list[str]:
    """Return the addresses that a Gateway asks for by value."""
    return [each["value"] for each in gateway["spec"].get("addresses") or () if each.get("value")]


def addresses(view: View, key: Key) -> list[Object]:
    """Return the addresses of one of this controller's Services: each has `ip` or `hostname`."""
    found = _own_service(view, key)
    if found is None:
        return []
    given = (status_of(found).get("loadBalancer") or {}).get("ingress") or ()
    return [
        {field: each[field] for field in ("ip", "hostname") if each.get(field)} for each in given if each.get("ip") or each.get("hostname")
    ]


def reconcile_slices(shard: int, view: View, key: Key) -> Outcome:
    """Return one shard of the EndpointSlices of one of this controller's Services."""
    found, outcome = _own_service(view, key), Outcome()
    if found is None or (owner := owner_of(found)) is None:
        return outcome
    own_ports = view.node_ports.held_by(str(owner))
    view.get(SECRETS, Key(NAMESPACE, fragment_name(owner)))  # changes with the owner's ports
    for port in found["spec"].get("ports") or ():
        if port["targetPort"] not in own_ports:  # an edited Service must not lead to another namespace's Gateway
            continue
        for piece in _slices(view, found, port, shard):
            outcome.objects.append((ENDPOINT_SLICES, piece))
            outcome.counts.add((("served", key), port["targetPort"]))
    return outcome


def _own_service(view: View, key: Key) -> Object | None:
    found = view.get(SERVICES, key)
    return found if found is not None and OWNER in found["metadata"]["annotations"] else None


def _slice_key(service: Key, port: Object, family: str, shard: int) -> Key:
    return Key(service.namespace, f"{service.name}-{port['name']}-{family.lower()}-{shard}")


def _slices(view: View, found: Object, port: Object, shard: int) -> Iterator[Object]:
    labels = dict([(SERVICE_NAME, name_of(found)), MANAGED_BY])
    for family in found["spec"]["ipFamilies"]:
        key_of_shard = partial(_slice_key, key_of(found), port, family)
        endpoints = [
            {"addresses": [node[family]], "nodeName": name_of(node), "conditions": _conditions(node)}
            for node in view.shard(shard, ENDPOINT_SLICES, key_of_shard)
            if node[family] and port["targetPort"] in node["ports"]
        ]
        metadata = {**key_of_shard(shard)._asdict(), "labels": labels}
        ports = [{"name": port["name"], "protocol": port["protocol"], "port": port["targetPort"]}]
        if endpoints:
            yield {
                "metadata": {**metadata, "ownerReferences": [_owner(found)]},
                "addressType": family,
                "ports": ports,
                "endpoints": endpoints,
            }


def _conditions(node: Object) -> Object:
    """A node on standby or without heartbeats fails load balancers' health checks, but serves what still reaches it.

    Its data plane needs neither agent nor server, whose stall must not make service proxies refuse clients. Source: KEP-1669
    """
    return {"ready": True} if node["active"] and node["reachable"] else {"ready": False, "serving": True, "terminating": True}


def _owner(obj: Object) -> Object:
    about = {"apiVersion": obj["apiVersion"], "kind": obj["kind"], "name": name_of(obj), "uid": uid_of(obj)}
    return {**about, "controller": True}
