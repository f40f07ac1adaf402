"""Chooses the addresses by which hosts reach each other. Where a host has several networks it does not guess. Pure."""

from __future__ import annotations

import re
from collections.abc import Sequence
from ipaddress import IPv4Interface, IPv6Interface, ip_address

from moorings_core.ports.cluster import ClusterConfig

from .hosts import Host

Interface = IPv4Interface | IPv6Interface
LOCAL_LINKS = re.compile(r"lo$|docker|br-[0-9a-f]{12}$|virbr|lx[cd]br|podman|cni|flannel|cali|cilium|tunl|vxlan\.|kube-|moorings")
"""The links that container and VM software makes for use inside of one host"""


class NoAddress(Exception):
    """A host's address can't be chosen; the text says what to do."""


def choose_addresses(config: ClusterConfig, host: Host, hosts: Sequence[Host]) -> tuple[str, ...]:
    """Return a host's address of each family that the cluster uses, IPv4 first. Raises NoAddress."""
    own = {str(interface.ip) for interfaces in host.facts.addresses.values() for interface in interfaces}
    if foreign := [address for address in host.target.node_ip if address not in own]:
        raise NoAddress(f"nodeIP {foreign[0]} is not one of its addresses ({', '.join(sorted(own)) or 'it has none'}): correct the file")
    versions = {6 if ":" in cidr else 4 for cidr in (*config.network.pod_cidrs, *config.services.cidrs)}
    versions |= {ip_address(address).version for address in host.target.node_ip}
    return tuple(_choose(host, hosts, version) for version in sorted(versions))


def _choose(host: Host, hosts: Sequence[Host], version: int) -> str:
    candidates = _candidates(host, version)
    if not candidates:
        raise NoAddress(f"it has no IPv{version} address, which the cluster's ranges need: configure one, or change the ranges")
    if len(candidates) > 1:
        others = [{interface.network for interface in _candidates(other, version)} for other in hosts if other is not host]
        shared = [interface for interface in candidates if all(interface.network in networks for networks in others)]
        if len(shared) != 1:
            addresses = ", ".join(str(interface.ip) for interface in shared or candidates)
            raise NoAddress(f"it is on several networks: set its nodeIP to the address that other hosts should use ({addresses})")
        candidates = shared
    return str(candidates[0].ip)


def _candidates(host: Host, version: int) -> list[Interface]:
    """An address that is given, or that was chosen before, stands alone. Else each link offers its first one."""
    links = {link: [entry for entry in interfaces if entry.version == version] for link, interfaces in host.facts.addresses.items()}
    for settled in (host.target.node_ip, host.facts.membership.addresses if host.facts.membership else ()):
        if matches := [interface for interfaces in links.values() for interface in interfaces if str(interface.ip) in settled]:
            return matches[:1]
    return [interfaces[0] for link, interfaces in links.items() if interfaces and not LOCAL_LINKS.match(link)]
