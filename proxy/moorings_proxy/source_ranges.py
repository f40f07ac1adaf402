"""Which clients may use a Service's load balancer addresses. Ranges that can't be enforced close them."""

from collections.abc import Sequence
from ipaddress import ip_address, ip_network

from moorings_core.base.component_helpers.source_ranges import requested_ranges, source_networks
from moorings_core.ports.objects import Object

MAX_ELEMENTS = 1000
"""Ranges times ports of one Service: the kernel needs quadratic time to delete them, while all other Services wait"""
NOBODY = {4: "0.0.0.0/32", 6: "::/128"}
"""By IP version, a range that no client is in"""


def source_ranges(service: Object, balanced: Sequence[str], node_addresses: Sequence[str]) -> tuple[str, ...]:
    """Return `ServiceEntry.source_ranges`, in which an IP family without a range is open. balanced: the load balancer's addresses.

    Where a load balancer's address is an address of the node, the node's own packets to it come from it: a range with the node covers it.
    """
    if ranges_problem(service):
        return tuple(NOBODY.values())
    ranges = source_networks(service) if service["spec"].get("type") == "LoadBalancer" else []
    open_versions = {network.version for network in ranges if network.prefixlen == 0}
    limits = [network for network in ranges if network.version not in open_versions]
    if not limits:
        return ()
    frontends = [ip_network(address) for address in balanced]
    own = [ip_address(address) for address in node_addresses]
    node_versions = {network.version for network in limits if any(address in network for address in own)}
    limits += [frontend for frontend in frontends if frontend.version in node_versions]
    closed_versions = {frontend.version for frontend in frontends} - {network.version for network in ranges}
    return (*map(str, limits), *(NOBODY[version] for version in closed_versions))


def ranges_problem(service: Object) -> str:
    """Return why a Service's ranges can't be enforced, or an empty string."""
    if service["spec"].get("type") != "LoadBalancer":
        return ""
    texts = requested_ranges(service)
    ports = len(service["spec"].get("ports") or ())
    if len(texts) * ports > MAX_ELEMENTS:
        return f"{len(texts)} ranges times {ports} ports exceed the limit of {MAX_ELEMENTS}"
    try:
        source_networks(service)
    except ValueError as error:
        return str(error)
    return ""
