"""Turns what users name as source, destination and port into probes."""

import re
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import ip_address
from typing import NamedTuple

from moorings_core.client.tracing.inventory import external_addresses
from moorings_labs import endpoints, name_grammar
from moorings_labs.endpoints import BadEndpoint, Endpoint, NoSuchEndpoint
from moorings_labs.lab import Lab, LabError

from .probe import PROTOCOLS, Probe

MIN_SIZE = 80
MAX_SIZE = 65000
MAX_TIMEOUT = 60


class BadProbe(LabError):
    """No such packet can be sent."""

    exit_code = 2


class PortSpec(NamedTuple):
    """A protocol and its port; "" and 0 leave them to the destination."""

    protocol: str = ""
    number: int = 0

    def __str__(self) -> str:
        return f"{self.protocol}/{self.number}" if self.number else self.protocol


@dataclass(frozen=True, slots=True)
class Destination:
    """A device, pod, Service or address. external: a Service's addresses for sources outside the cluster."""

    name: str
    addresses: tuple[str, ...]
    ports: tuple[PortSpec, ...] = (PortSpec("icmp"),)
    external: tuple[str, ...] = ()

    def probe(self, source: Endpoint, port: PortSpec, size: int, family: int | None) -> Probe:
        """Return the probe for a source. Raises BadProbe."""
        if source.kind in ("machine", "switch"):
            raise BadProbe(f"{source} cannot be a source: choose a pod, node, host or router")
        addresses = self.external if self.external and source.kind in ("host", "router") else self.addresses
        own_families = {ip_address(address).version for address in source.addresses}
        candidates = [address for address in addresses if family in (None, ip_address(address).version)]
        if not candidates:
            raise BadProbe(f"{self.name} has no {f'IPv{family} ' if family else ''}address")
        address = max(candidates, key=lambda address: ip_address(address).version in own_families)
        port = self._complete(port)
        return Probe(port.protocol, address, port.number, size)

    def _complete(self, port: PortSpec) -> PortSpec:
        for own_port in self.ports:
            if port.protocol in ("", own_port.protocol) and port.number in (0, own_port.number):
                return own_port
        if port.protocol != "icmp" and not port.number:
            raise BadProbe(f"{port.protocol or 'tcp'} to {self.name} needs a port")
        return PortSpec(port.protocol or "tcp", port.number)


def check_limits(size: int, family: int | None, timeout: float) -> None:
    """Raise BadProbe for an option that is out of range."""
    if size and not MIN_SIZE <= size <= MAX_SIZE:
        raise BadProbe(f"size {size}: expected {MIN_SIZE} to {MAX_SIZE} bytes, including the IP header")
    if family not in (None, 4, 6):
        raise BadProbe(f"family {family!r}: expected 4 or 6")
    if not 0 < timeout <= MAX_TIMEOUT:
        raise BadProbe(f"timeout {timeout}: expected more than 0 and at most {MAX_TIMEOUT} seconds")


def parse_port(port: str | int) -> PortSpec:
    """Read `80`, `udp/53`, `53/UDP`, `udp` or `icmp`. Raises BadProbe."""
    words = str(port).lower().split("/") if port != "" else []
    protocol = next((word for word in words if word in PROTOCOLS), "")
    number = next((int(word) for word in words if re.fullmatch("[0-9]{1,5}", word)), 0)
    if len(words) != bool(protocol) + bool(number) or number > 65535 or (number and protocol == "icmp"):
        raise BadProbe(f"{str(port)[:40]!r}: expected a port from 1 to 65535, tcp/PORT, udp/PORT or icmp")
    return PortSpec(protocol, number)


def split_port(text: str) -> tuple[str, str]:
    """Split NAME[:PORT]; an IPv6 address with a port is in brackets."""
    match = re.fullmatch(r"\[(.+)\](?::(.+))?", text) or re.fullmatch(r"([^:]+):([^:]+)", text)
    return (match[1], match[2] or "") if match else (text, "")


def resolve_all(lab: Lab, text: str, namespace: str) -> list[Destination]:
    """Return what a text means; a bare name is a Service if it is no device or pod. Raises NoSuchEndpoint, BadEndpoint, LabError."""
    with suppress(ValueError):
        address = ip_address(text)
        if address.is_multicast or address.is_unspecified or "%" in text or getattr(address, "ipv4_mapped", None):
            raise BadEndpoint(f"{text}: expected a plain unicast address")
        return [Destination(text, (str(address),))]
    reference = name_grammar.parse(text, namespace)
    if reference and reference.kind == "svc":
        return [_service(lab, reference.name, reference.namespace)]
    try:
        return [Destination(str(endpoint), endpoint.addresses) for endpoint in endpoints.resolve_all(lab, text, namespace)]
    except NoSuchEndpoint:
        with suppress(NoSuchEndpoint):
            return [_service(lab, text, namespace)]
        raise


def _service(lab: Lab, name: str, namespace: str) -> Destination:
    service = endpoints.object_of(lab, name_grammar.Reference(namespace, "svc", name))
    spec = service["spec"]
    addresses = tuple(address for address in spec.get("clusterIPs", ()) if address != "None")
    if not addresses:
        raise BadEndpoint(f"Service {namespace}/{name} has no cluster IP: name its pods, or an address")
    ports = tuple(PortSpec(port["protocol"].lower(), port["port"]) for port in spec["ports"] if port["protocol"] != "SCTP")
    return Destination(f"{namespace}/svc/{name}", addresses, ports, external_addresses(service))
