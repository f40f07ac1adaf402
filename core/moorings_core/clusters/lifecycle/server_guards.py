"""Refuses to change servers unless the store is safe. An empty server would start a new cluster, and nodes would stop all pods."""

from collections.abc import Collection, Sequence
from pathlib import Path

from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.config import installation
from moorings_core.kubernetes.api.endpoint_reconciler import SERVICE, SERVICE_NAMESPACE
from moorings_core.ports.client import Client

from .errors import Refused, restore_command
from .etcd import is_own_etcd
from .hosts import Host, by_name
from .server_set import ServerSet


def require_store(servers: ServerSet, hosts: Sequence[Host], unseen: Collection[str], file: Path, *, has_quorum: bool) -> None:
    """Raise Refused unless the cluster is new, or its store is there once. unseen: former servers that could not be read. Pure."""
    advice = f"{restore_command(file)} restores the cluster"
    if not servers.holders and unseen:
        names = ", ".join(unseen)
        raise Refused(f"{names} may hold the cluster's only data, and can't be reached: start it. If it is lost, {advice}")
    if not servers.holders and any("agent" in host.facts.data for host in hosts):
        raise Refused(f"nodes have joined, but no server has the cluster's data: {advice}")
    if servers.is_split:
        remedy = f"on those whose store is outdated, stop moorings-server and move {installation.SERVER_DATA} away"
        raise Refused(f"{', '.join(by_name(servers.holders))} have separate stores of this cluster: {remedy}")
    if is_own_etcd(servers.store) and not has_quorum and not servers.is_majority(servers.members):
        names = ", ".join(sorted(servers.roster.servers.keys() - by_name(servers.members).keys()))
        raise Refused(f"etcd has no majority without the data of {names}: bring them back. If they are lost, {advice}")


async def require_lost_are_off(client: Client, servers: ServerSet) -> None:
    """Raise Refused if a server is to leave that SSH does not reach, but that still serves. Raises ApiError."""
    reached = servers.addresses([host for host in servers.hosts if host.holds_store])
    endpoints = (await client.get(ENDPOINT_SLICES, SERVICE, SERVICE_NAMESPACE)).get("endpoints") or ()
    serving = {endpoint["addresses"][0] for endpoint in endpoints} - set(servers.addresses(servers.hosts).values())
    for name, address in servers.roster.servers.items():
        if address in serving and name not in reached:
            advice = "switch it off, or first apply a file that lists it with an address that works"
            raise Refused(f"the server {name} runs at {address}, but SSH does not reach it: {advice}. Nothing was changed")


def unreachable_advice(file: Path, *, is_in_cloud: bool) -> str:
    """Return what to do about a server of the file that does not answer."""
    removal = "delete its machine" if is_in_cloud else "list another host in its place"
    return f"If this server is lost, {removal}. Then apply the file, or without a majority of the servers run {restore_command(file)}"
