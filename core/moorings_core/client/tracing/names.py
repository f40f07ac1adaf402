"""Turns what users name as source and destination into parties and addresses. Pure."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from moorings_core.base.addresses import family_of, parse_address
from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.objects import Key, Object, key_of, labels_of

from .inventory import Inventory, Party, Untraceable, cluster_ips, container_ports, external_addresses, valid_addresses

POD = re.compile(r"(?:(?P<namespace>[^/]+)/)??(?:pods?/)?(?P<name>[^/]+)")
SERVICE = re.compile(r"(?:(?:(?P<namespace>[^/]+)/)?(?:svc|services?)/)?(?P<name>[^/]+)")
LAST_PORT = 65535
ICMP = "ICMP"


class Destination(NamedTuple):
    """What a source connects to."""

    address: str
    protocol: str
    port: int


def sources(inventory: Inventory, text: str, namespace: str = "default") -> list[Party]:
    """Return a pod, a node, an address's owner, `gateway/NODE`, or for `gateway` that of each node. Raises Untraceable."""
    if party := _party(inventory, text, namespace):
        return [party]
    if text == "gateway" and (nodes := list(filter(inventory.gateway_ports, inventory.nodes))):
        return list(map(inventory.gateway, nodes))
    raise Untraceable(f"{text}: neither a pod with an address (in namespace {namespace}), a node, a running gateway nor an IP address")


def destinations(inventory: Inventory, source: Party, text: str, protocol: str, port: str, namespace: str) -> list[Destination]:
    """Return one destination, or each endpoint of a headless Service. Raises Untraceable.

    The port is a number or a name. An empty port or protocol is the Service's; otherwise it is TCP with a port and ICMP without.
    """
    if port.isdecimal() and not (len(port) <= 5 and 0 < int(port) <= LAST_PORT):
        raise Untraceable(f"{port}: expected a port from 1 to {LAST_PORT}")
    if party := _party(inventory, text, namespace):
        protocol = protocol or ("TCP" if port else ICMP)
        return [Destination(reachable_address(source, party.addresses), protocol, _pod_port(inventory, party, protocol, port))]
    key = _key(SERVICE, text, namespace)
    if key not in inventory.services:
        raise Untraceable(f"{text}: neither a pod with an address or a Service (in namespace {namespace}), a node nor an IP address")
    return _of_service(inventory, source, inventory.services[key], protocol, port)


def reachable_address(source: Party, addresses: Sequence[str]) -> str:
    """Return the first address of an IP family that the source has, else the first."""
    families = set(map(family_of, source.addresses))
    return max(addresses, key=lambda address: family_of(address) in families)


def _key(pattern: re.Pattern[str], text: str, namespace: str) -> Key:
    match = pattern.fullmatch(text)
    return Key(match["namespace"] or namespace, match["name"]) if match else Key("", "")


def _party(inventory: Inventory, text: str, namespace: str) -> Party | None:
    """NAMESPACE/NAME of a pod goes first, since a namespace may be called `node` or `svc`."""
    if address := parse_address(text):
        return inventory.owner(str(address))
    prefix, _, name = text.rpartition("/")
    for key in (Key(prefix, name), _key(POD, text, namespace)):
        if key in inventory.pods:
            return inventory.pod(key)
    if not inventory.node(name).addresses:
        return None
    if prefix == "gateway":
        return inventory.gateway(name)
    return inventory.node(name) if prefix in ("", "node") else None


def _pod_port(inventory: Inventory, party: Party, protocol: str, port: str) -> int:
    if protocol == ICMP:
        return 0
    if not port:
        raise Untraceable(f"{protocol} to {party.name} needs a port")
    if port.isdecimal():
        return int(port)
    for entry in container_ports(inventory.pods[party.pod], protocol) if party.pod else ():
        if entry.get("name") == port:
            return int(entry["containerPort"])
    raise Untraceable(f"{port}: the target has no {protocol} port of that name")


def _of_service(inventory: Inventory, source: Party, service: Object, protocol: str, port: str) -> list[Destination]:
    if alias := service["spec"].get("externalName"):
        raise Untraceable(f"Service {key_of(service)} is an alias of {alias}: trace the address of that name")
    protocol, number = _service_port(service, protocol, port)
    addresses = cluster_ips(service)
    if not addresses:
        return [Destination(address, protocol, number) for address in _headless_addresses(inventory, source, key_of(service))]
    if source.kind == "outside":
        addresses = external_addresses(service) or addresses
    return [Destination(reachable_address(source, addresses), protocol, number)]


def _service_port(service: Object, protocol: str, port: str) -> tuple[str, int]:
    for entry in service["spec"].get("ports") or ():
        if protocol in ("", entry["protocol"]) and port in ("", entry.get("name"), str(entry["port"])):
            return entry["protocol"], entry["port"]
    if not port.isdecimal():
        raise Untraceable(f"Service {key_of(service)} has no such port: `kubectl describe service` lists its ports")
    return protocol or "TCP", int(port)


def _headless_addresses(inventory: Inventory, source: Party, service: Key) -> list[str]:
    slices = (piece for piece in inventory.slices if (key_of(piece).namespace, labels_of(piece).get(SERVICE_NAME)) == service)
    endpoints = (endpoint for piece in slices for endpoint in piece.get("endpoints") or ())
    ready = valid_addresses(endpoint["addresses"][0] for endpoint in endpoints if endpoint.get("conditions", {}).get("ready", True))
    if not ready:
        raise Untraceable(f"the headless Service {service} has no ready endpoint")
    family = family_of(reachable_address(source, ready))
    return sorted({address for address in ready if family_of(address) == family})
