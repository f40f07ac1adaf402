"""Names as a source resolves them. The machine's own resolver is never asked.

    a pod             its hosts file, devices of the lab, then its resolver with its search list
    a node with pods  the same, and before its resolver SERVICE[.NAMESPACE[.svc...]]: the cluster IP
    other devices     likewise, but a Service means its load balancer address

Source: hosts(5), resolv.conf(5).
"""

from __future__ import annotations

import re
from contextlib import suppress
from ipaddress import ip_address

import dns.exception
import dns.resolver

from moorings_core.base.polling import Attempts
from moorings_core.client import resources
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.objects import name_of
from moorings_labs import endpoints, name_grammar
from moorings_labs.access import api_objects
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import Lab

from .errors import UnknownName

SERVICE = re.compile(r"(?P<name>[a-z0-9-]+)(\.(?P<namespace>[a-z0-9-]+)(\.svc(\..*)?)?)?")
DNS_SECONDS = 5.0
POLL_SECONDS = 0.1


def address_of(lab: Lab, source: Endpoint, name: str, namespace: str = "default", *, version: int = 0, wait: float = 0.0) -> str:
    """Return the first address of a name, or of KIND/NAME. Raises UnknownName, LabError.

    version: 4 or 6; by default either. wait: seconds for a load balancer to get its address.
    """
    with suppress(ValueError):
        return str(ip_address(name))
    reference = name_grammar.parse(name, namespace)
    if reference and reference.kind == "svc":
        endpoints.object_of(lab, reference)
        sender = endpoints.resolve(lab, source.node)
        addresses = _of_service(lab, sender, reference.name, reference.namespace, wait)
    elif reference:
        addresses = list(endpoints.resolve(lab, name, namespace).addresses)
    else:
        addresses = (
            _in_hosts_file(source, name)
            or [address for device in endpoints.devices(lab) if device.name == name for address in device.addresses]
            or _of_service(lab, source, name, namespace, wait)
            or [record.to_text() for record in look_up(source, name, _record_types(source, version))]
        )
    for address in addresses:
        if version in (0, ip_address(address).version):
            return address
    raise UnknownName(f"{name} has no IPv{version} address, only {', '.join(addresses)}")


def resolver_of(source: Endpoint) -> dns.resolver.Resolver:
    """Return a source's resolver, for use in its network namespace. Raises UnknownName."""
    if source.resolv_conf is not None:
        with suppress(dns.exception.DNSException, ValueError):
            return dns.resolver.Resolver(str(source.resolv_conf))
    raise UnknownName(f"{source} has no DNS server: give an address")


def look_up(source: Endpoint, name: str, record_types: list[str]) -> dns.resolver.Answer:
    """Return the answer for the first type of record that a name has. Raises UnknownName."""
    resolver = resolver_of(source)

    def ask() -> dns.resolver.Answer:
        for record_type in record_types[:-1]:
            with suppress(dns.resolver.NoAnswer):
                return resolver.resolve(name, record_type, search=True, lifetime=DNS_SECONDS)
        return resolver.resolve(name, record_types[-1], search=True, lifetime=DNS_SECONDS)

    try:
        return call_in(source.netns, ask)
    except dns.exception.DNSException as error:
        cause = "does not answer" if isinstance(error, dns.exception.Timeout) else f"says: {error}"
        raise UnknownName(f"{source} cannot resolve {name!r}; see `kubectl get services -A`. Its DNS server {cause}") from None


def _record_types(source: Endpoint, version: int) -> list[str]:
    versions = {version} if version else {ip_address(address).version for address in source.addresses}
    return ["A" if number == 4 else "AAAA" for number in sorted(versions or {4})]


def _in_hosts_file(source: Endpoint, name: str) -> list[str]:
    if source.hosts_file is None or not source.hosts_file.is_file():
        return []
    entries = (line.partition("#")[0].lower().split() for line in source.hosts_file.read_text(errors="replace").splitlines())
    return [words[0] for words in entries if name.lower() in words[1:]]


def _of_service(lab: Lab, source: Endpoint, name: str, namespace: str, wait: float) -> list[str]:
    match = SERVICE.fullmatch(name)
    if source.kind == "pod" or match is None:
        return []
    has_proxy = any(node.name == source.name and "node" in node.roles for node in lab.config.lab.nodes)
    for _ in Attempts(wait, POLL_SECONDS):
        services = api_objects.list_of(lab, resources.SERVICES, match["namespace"] or namespace)
        service = next((service for service in services if name_of(service) == match["name"]), None)
        if service is None:
            return []
        spec = service["spec"]
        if has_proxy and spec.get("clusterIP", "None") != "None":
            return list(spec["clusterIPs"])
        if spec["type"] != "LoadBalancer":
            raise UnknownName(f"Service {name} has no address that {source} can reach: give it type LoadBalancer, or send from a pod")
        ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
        if addresses := [entry["ip"] for entry in ingress if "ip" in entry]:
            return addresses
    raise UnknownName(f"Service {name} has no load balancer address yet. Does the lab have `cloud: {{backend: metal}}`?")
