"""The rules for `server.address`, the address that the servers share. Pure."""

from collections.abc import Iterator
from ipaddress import ip_address, ip_network

from moorings_core.ports.cluster import ClusterConfig

from .backends import installed
from .cidr_checks import announced_ranges
from .parameters import Problem

PATH = "server.address"
HEARTBEAT_PORT = 7947
"""Not that of metal's speakers, which may run on the same hosts"""


def problems(config: ClusterConfig) -> Iterator[Problem]:
    """Yield why the servers could not hold the address."""
    if not config.server.address:
        return
    address = ip_address(config.server.address)
    if config.cloud.backend in installed("provisioner"):
        advice = "leave it out, and add the name of a load balancer of your own to server.certificateNames"
        yield Problem(PATH, f"in the cloud {config.cloud.backend}, machines can't claim an address themselves: {advice}")
    ranges = {
        "network.podCIDRs": map(ip_network, config.network.pod_cidrs),
        "services.CIDRs": map(ip_network, config.services.cidrs),
        "the addresses of load balancers": announced_ranges(config),
    }
    for name, networks in ranges.items():
        if any(address in network for network in networks):
            yield Problem(PATH, f"{address} is in {name}: choose a free address of the servers' subnet")
    if any(str(address) in (host.address, *host.node_ip) for host in config.machines.hosts):
        yield Problem(PATH, f"{address} belongs to one of machines.hosts: choose a free address of the servers' subnet")
