"""Judges all hosts together before any is changed: whose they are, and whether they are fit and distinct."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from ipaddress import IPv4Interface, IPv6Interface, ip_address

from moorings_core.config import installation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.findings import Finding

from .host_checks import check_host, obstacle
from .hosts import Host, servers_of
from .membership import ROOT

STORE_ADVICE = f"choose another host, or stop that server and move {installation.SERVER_DATA} away"
Interface = IPv4Interface | IPv6Interface
LOCAL_LINKS = re.compile(r"lo$|docker|br-[0-9a-f]{12}$|virbr|lx[cd]br|podman|cni|flannel|cali|cilium|tunl|vxlan\.|kube-|moorings")
"""The links that container and VM software makes for use inside of one host"""


def preflight(config: ClusterConfig, hosts: Sequence[Host], uid: str) -> list[Finding]:
    """Return all findings, each with its host, and set the hosts' addresses. uid: the cluster's, "" for a new one."""
    findings = []
    for host in hosts:
        ownership = foreign_reason(config, host, uid)
        of_host = [obstacle(ownership)] if ownership else [*_identity(host), *check_host(config, host), *_addresses(config, host, hosts)]
        findings += [replace(finding, text=f"{host.target.title}: {finding.text}") for finding in of_host]
    return [*findings, *_duplicates(hosts)]


def cluster_uid(config: ClusterConfig, hosts: Sequence[Host]) -> str:
    """Return the UID of the cluster that the hosts belong to, "" if there is none yet. A server's word counts first."""
    memberships = (host.facts.membership for host in (*servers_of(hosts), *hosts))
    recorded = [membership.uid for membership in memberships if membership and membership.cluster == config.name]
    restored = [host.facts.stored_cluster for host in servers_of(hosts) if not (host.facts.membership or host.facts.units)]
    return next(filter(None, (*recorded, *restored)), "")


def foreign_reason(config: ClusterConfig, host: Host, uid: str) -> str:
    """Return why a host has an installation that is not this cluster's, "" if it has none."""
    facts = host.facts
    if facts.membership is None:
        is_restored = bool(uid) and facts.stored_cluster == uid
        if "server" in facts.data and not is_restored:
            return f"it has a server's data that `moorings cluster create` did not create: {STORE_ADVICE}"
        if (facts.units or facts.data) and not is_restored:
            return "it has a moorings installation or data that `moorings cluster create` did not create: `moorings uninstall` removes it"
    elif (facts.membership.cluster, facts.membership.uid) != (config.name, uid):
        other = f"{facts.membership.cluster} ({facts.membership.uid})"
        advice = f"check metadata.name, or remove it from that cluster; if that is gone, run `moorings uninstall && rm -r {ROOT}` on it"
        if "server" in facts.data:
            advice = "check metadata.name, or choose another host, because this one holds that cluster's store"
        return f"it belongs to another cluster, {other}: {advice}"
    return ""


def _identity(host: Host) -> Iterator[Finding]:
    facts = host.facts
    if facts.membership and facts.membership.name != host.name and facts.units:
        yield obstacle(f"it is installed as {facts.membership.name}: to rename it, remove it from the file, apply, and add it again")
    if "agent" in facts.units and not host.is_node:
        yield obstacle("it is a node, and that role can't be removed on its own: keep the role, and give it a taint to keep pods away")


class NoAddress(Exception):
    """A host's address can't be chosen; the text says what to do."""


def choose_addresses(config: ClusterConfig, host: Host, hosts: Sequence[Host]) -> tuple[str, ...]:
    """Return the addresses by which other hosts reach a host: one of each family that the cluster uses, IPv4 first. Pure.

    It does not guess where a host has several networks. Raises NoAddress.
    """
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


def _addresses(config: ClusterConfig, host: Host, hosts: Sequence[Host]) -> Iterator[Finding]:
    try:
        host.addresses = choose_addresses(config, host, hosts) if "ip" in host.facts.programs else ()
    except NoAddress as error:
        yield obstacle(str(error))


def _duplicates(hosts: Sequence[Host]) -> Iterator[Finding]:
    cloned = "they are one host, or clones: on a clone run `rm /etc/machine-id && systemd-machine-id-setup`"
    keys: dict[str, tuple[Callable[[Host], Sequence[str]], str]] = {
        "name": (lambda host: [host.name], "give each a `name` in the file"),
        "machine ID": (lambda host: [host.facts.machine_id], cloned),
        "address": (lambda host: host.addresses, "set the nodeIP of each"),
    }
    for kind, (values_of, advice) in keys.items():
        owners = defaultdict(list)
        for host in hosts:
            for value in filter(None, values_of(host)):
                owners[value].append(host.target.address)
        for value, addresses in owners.items():
            if len(addresses) > 1:
                yield obstacle(f"{', '.join(addresses)} have the same {kind}, {value}: {advice}")
