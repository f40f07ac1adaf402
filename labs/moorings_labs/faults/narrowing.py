"""Reads a fault's ports, and a peer that is given by addresses."""

import re
from collections.abc import Iterator
from ipaddress import ip_network

from moorings_core.client import resources
from moorings_core.ports.objects import Object
from moorings_labs import endpoints, name_grammar
from moorings_labs.access import api_snapshot
from moorings_labs.lab import Lab
from moorings_labs.name_grammar import Reference

from .processes import FaultError
from .records import FaultRecord

MAX_ITEMS = 16
MAX_PORT = 65535
PORT = re.compile(r"(?:(?P<protocol>tcp|udp|sctp)/)?(?P<first>[1-9][0-9]{0,4})(?:-(?P<last>[1-9][0-9]{0,4}))?")
ADDRESS_START = re.compile(r"[0-9]+\.[0-9]+\.[0-9]|[0-9a-fA-F]*:[0-9a-fA-F]*:")


def ranges_of(peer: str) -> tuple[str, ...]:
    """Return the ranges in a list of addresses and CIDRs; none if the text is a name. Raises FaultError."""
    if not ADDRESS_START.match(peer):
        return ()
    try:
        if "%" in peer:
            raise ValueError("it has a zone")
        networks = {ip_network(item) for item in _items("--peer", peer)}
    except ValueError as error:
        raise FaultError(f"--peer {peer[:60]!r}: expected addresses or ranges such as 192.0.2.0/24: {str(error)[:100]}") from None
    widest = (own for own in networks if not any(other.prefixlen < own.prefixlen and other.overlaps(own) for other in networks))
    return tuple(sorted(map(str, widest)))  # nft refuses a set whose ranges overlap


def endpoint_addresses(lab: Lab, service: Reference) -> tuple[str, ...]:
    """Return the addresses behind a Service without a selector. Raises FaultError, LabError."""
    members = [member for part in _slices(lab, service) if part["addressType"] != "FQDN" for member in part.get("endpoints") or ()]
    if not members:
        raise FaultError(f"{service} has neither a selector nor endpoints: give --peer its addresses")
    return tuple(sorted({str(ip_network(address)) for member in members for address in member["addresses"]}))


def service_of(text: str, namespace: str) -> Reference | None:
    """Return the Service that a target or peer names, if any."""
    reference = name_grammar.parse(text, namespace)
    return reference if reference and reference.kind == "svc" else None


def ports_of(lab: Lab, fault: FaultRecord) -> tuple[str, ...]:
    """Return a fault's ports as packets have them at the pods: a named Service's port is its target port. Raises FaultError, LabError."""
    if not fault.options.port:
        return ()
    services = filter(None, (service_of(text, fault.namespace) for text in (fault.target, fault.options.peer)))
    translations = [translation for service in services for translation in _translations(lab, service)]
    ports = []
    for item in _items("--port", fault.options.port.lower()):
        match = PORT.fullmatch(item)
        numbers = range(int(match["first"]), int(match["last"] or match["first"]) + 1) if match else range(0)
        if not match or not numbers or numbers[-1] > MAX_PORT:
            raise FaultError(f"--port {item[:40]!r}: expected a port from 1 to {MAX_PORT}, as in 5432, udp/53 or 8000-8099")
        behind = [f"{protocol}/{own}" for protocol, port, own in translations if port in numbers and match["protocol"] in (None, protocol)]
        ports += behind
        if len(numbers) > 1:
            ports.append(item)
        elif not behind:
            ports.append(item.partition("-")[0])
    return tuple(dict.fromkeys(ports))


def _translations(lab: Lab, service: Reference) -> Iterator[tuple[str, int, int]]:
    """Yield protocol, port and target port."""
    spec = endpoints.object_of(lab, service)["spec"]
    for port in spec.get("ports", ()):
        numbers = [port["targetPort"]]
        if isinstance(port["targetPort"], str) or not spec.get("selector"):
            published = (entry for part in _slices(lab, service) for entry in part.get("ports") or ())
            numbers = [entry["port"] for entry in published if entry.get("name", "") == port.get("name", "")]
        yield from ((port["protocol"].lower(), port["port"], number) for number in numbers)


def _slices(lab: Lab, service: Reference) -> list[Object]:
    return api_snapshot.list_of(lab, resources.ENDPOINT_SLICES, service.namespace, f"kubernetes.io/service-name={service.name}")


def _items(option: str, text: str) -> list[str]:
    items = [item.strip() for item in text.split(",")]
    if len(items) > MAX_ITEMS:
        raise FaultError(f"{option}: expected at most {MAX_ITEMS} items, got {len(items)}")
    return items
