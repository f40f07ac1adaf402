"""Judges all hosts together before any is changed: whose they are, whether they are distinct, and whether the servers are the same."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence

from moorings_core.config.machines_checks import server_count
from moorings_core.ports.cluster import ClusterConfig

from .cluster_text import has_own_etcd
from .etcd import lost_members
from .host_checks import Finding, check_host
from .hosts import Host, by_name, servers_of
from .membership import ROOT
from .node_addresses import NoAddress, choose_addresses

FIXED_SERVERS = "the servers of a cluster can't be added, removed or replaced by its file"


def preflight(config: ClusterConfig, hosts: Sequence[Host], uid: str) -> list[Finding]:
    """Return all findings, each with its host, and set the hosts' addresses. uid: the cluster's, "" for a new one."""
    findings = []
    for host in hosts:
        ownership = foreign_reason(config, host, uid)
        of_host = [Finding(ownership)] if ownership else [*_identity(host), *check_host(config, host), *_addresses(config, host, hosts)]
        findings += [Finding(f"{host.target.title}: {finding.text}", finding.is_error) for finding in of_host]
    findings += _duplicates(hosts)
    return findings if any(finding.is_error for finding in findings) else [*findings, *_servers(config, hosts)]


def cluster_uid(config: ClusterConfig, hosts: Sequence[Host]) -> str:
    """Return the UID of the cluster that the hosts belong to, "" if there is none yet. A server's word counts first."""
    memberships = (host.facts.membership for host in (*servers_of(hosts), *hosts))
    return next((membership.uid for membership in memberships if membership and membership.cluster == config.name), "")


def foreign_reason(config: ClusterConfig, host: Host, uid: str) -> str:
    """Return why a host has an installation that is not this cluster's, "" if it has none."""
    facts = host.facts
    if facts.membership is None:
        is_restored = bool(uid) and facts.stored_cluster == uid
        if (facts.units or facts.data) and not is_restored:
            return "it has a moorings installation or data that `moorings cluster create` did not create: `moorings uninstall` removes it"
    elif (facts.membership.cluster, facts.membership.uid) != (config.name, uid):
        other = f"{facts.membership.cluster} ({facts.membership.uid})"
        advice = f"check metadata.name, or remove it from that cluster; if that is gone, run `moorings uninstall && rm -r {ROOT}` on it"
        return f"it belongs to another cluster, {other}: {advice}"
    return ""


def _identity(host: Host) -> Iterator[Finding]:
    facts = host.facts
    if facts.membership and facts.membership.name != host.name and facts.units:
        yield Finding(f"it is installed as {facts.membership.name}: to rename it, remove it from the file, apply, and add it again")
    if "server" in facts.units and not host.is_server:
        yield Finding(f"it is a server, and {FIXED_SERVERS}: give it its role back")
    if "agent" in facts.units and not host.is_node:
        yield Finding("it is a node, and that role can't be removed on its own: keep the role, and give it a taint to keep pods away")


def _addresses(config: ClusterConfig, host: Host, hosts: Sequence[Host]) -> Iterator[Finding]:
    try:
        host.addresses = choose_addresses(config, host, hosts) if "ip" in host.facts.programs else ()
    except NoAddress as error:
        yield Finding(str(error))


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
                yield Finding(f"{', '.join(addresses)} have the same {kind}, {value}: {advice}")


def _servers(config: ClusterConfig, hosts: Sequence[Host]) -> Iterator[Finding]:
    """An empty server would start a new cluster, which the nodes would follow by stopping all pods."""
    servers = servers_of(hosts)
    recorded = next((host.facts.membership.servers for host in (*servers, *hosts) if host.facts.membership and host.facts.data), None)
    if recorded is None:
        return
    if len(recorded) != server_count(config.machines):
        yield Finding(f"the cluster was created with the servers {', '.join(recorded)}, and {FIXED_SERVERS}")
    elif len(servers) < len(recorded):
        return  # the others are machines that have yet to be started
    elif has_own_etcd(config) and (problem := _members_problem(config, servers, recorded)):
        yield Finding(problem)
    elif any("agent" in host.facts.data for host in hosts) and not any("server" in host.facts.data for host in servers):
        advice = "restore a backup there (see docs/guides/clusters.md), or delete the cluster and create it again"
        yield Finding(f"nodes have joined, but {servers[0].name} does not have the cluster's data: {advice}")


def _members_problem(config: ClusterConfig, servers: Sequence[Host], recorded: Mapping[str, str]) -> str:
    """A member without data is replaced, which takes a majority that has its data."""
    lost = by_name(lost_members(servers))
    if {host.name: host.server_address(config) for host in servers if host.facts.membership or host.name in lost} != recorded:
        members = ", ".join(f"{name} at {address}" for name, address in recorded.items())
        return f"the members of the cluster's etcd are {members}, and {FIXED_SERVERS}: give a new host the name and address of the lost one"
    if 2 * len(lost) > len(servers):
        return f"{', '.join(lost)} have lost the data of etcd, which leaves no majority: restore a backup (see docs/guides/clusters.md)"
    return ""
