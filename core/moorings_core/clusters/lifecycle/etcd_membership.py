"""Founds the cluster's etcd, and adds and removes its members one at a time.

A new member is a learner until it has caught up, so an interruption never costs the quorum.
Source: etcd's "Runtime reconfiguration" and "Learner".
"""

import inspect
import json
import shlex
from collections.abc import Sequence
from functools import partial

from moorings_core.base.addresses import url_host
from moorings_core.base.terminal.progress import step
from moorings_core.ports.cluster import ClusterConfig

from . import etcd, etcd_members, scripts, server_data
from .cluster_text import ETCD_CLIENT_PORT, ETCD_PKI
from .host_facts import read_facts
from .hosts import Host, by_name
from .parallel import for_all
from .ssh import ScriptFailed

CHANGE_SECONDS = 120
PROBE_SECONDS = 5


class Members:
    """The members of one cluster's etcd. All methods raise MooringsError."""

    def __init__(self, config: ClusterConfig, uid: str) -> None:
        self._config = config
        self._uid = uid

    async def found(self, hosts: Sequence[Host]) -> None:
        """Start a new etcd on these hosts, or what is missing of it, and wait until all members serve."""
        peers = {host.name: self._url(host) for host in hosts}
        flags = {host.name: etcd.member_flags(host.name, self._address(host), peers, self._uid) for host in hosts}
        founders = [host for host in hosts if "etcd" in host.facts.finished]
        if not all(scripts.was_installed(host, "etcd", flags[host.name]) for host in founders):
            await for_all("stopping an etcd with other members", by_name(founders), server_data.set_aside)
        authority = await etcd.authority_of(min(hosts, key=lambda host: "etcd" not in host.facts.units))
        pending = by_name(host for host in hosts if not scripts.is_finished(host, "etcd", flags[host.name]))
        await for_all("starting etcd", pending, lambda host: etcd.install(host, self._address(host), flags[host.name], authority))
        await for_all("waiting for etcd", by_name(hosts), self._await_member)

    async def has_quorum(self, hosts: Sequence[Host]) -> bool:
        """Whether one of these members answers a linearizable read."""
        try:
            return bool(hosts) and bool(await self._call(hosts, "list", seconds=PROBE_SECONDS))
        except ScriptFailed:
            return False

    async def extend(self, with_data: Sequence[Host], wanted: Sequence[Host]) -> None:
        """Make the wanted hosts members. Members without a host that has their data go first, because they count for the quorum."""
        voters = await self._call(with_data, "list")
        kept = [host for host in with_data if voters.get(self._url(host))]
        for url in sorted(voters.keys() - set(map(self._url, kept))):
            with step(f"removing the lost member {url} from etcd"):
                await self._call(kept, "remove", url)
        for host in wanted:
            if host in kept:
                await self._call([host], "list")
            else:
                await for_all("adding a member to etcd", by_name([host]), partial(self._join, kept))
                kept.append(host)

    async def remove(self, host: Host, staying: Sequence[Host]) -> None:
        """Remove a member and its data, and wait until the others have a leader."""
        await self._call(staying, "remove", self._url(host))
        await server_data.delete_member(host)
        await self._call(staying, "list")

    async def _join(self, members: Sequence[Host], host: Host) -> None:
        await server_data.delete_member(host)
        authority = await etcd.authority_of(members[0])
        await self._call(members, "add", self._url(host))
        peers = {member.name: self._url(member) for member in (*members, host)}
        flags = [*etcd.member_flags(host.name, self._address(host), peers, self._uid), "--initial-cluster-state=existing"]
        await etcd.install(host, self._address(host), flags, authority)
        await self._call(members, "promote", self._url(host))
        await self._await_member(host)

    async def _await_member(self, host: Host) -> None:
        await self._call([host], "list")
        host.facts = await read_facts(host.connection)

    async def _call(self, members: Sequence[Host], verb: str, url: str = "", seconds: float = CHANGE_SECONDS) -> dict[str, bool]:
        """Run `etcd_members` on the first of some members. Return by peer URL whether each member votes."""
        caller = members[0]
        assert caller.facts.platform
        python = [caller.facts.pythons[caller.facts.platform.python], "-Ic", inspect.getsource(etcd_members)]
        endpoints = [f"{url_host(self._address(host))}:{ETCD_CLIENT_PORT}" for host in members]
        script = shlex.join([*python, str(seconds), ETCD_PKI, verb, url, *endpoints]) + "\n"
        run = caller.connection.read if verb == "list" else caller.connection.change
        return dict(json.loads(await run(script)))

    def _address(self, host: Host) -> str:
        return host.server_address(self._config)

    def _url(self, host: Host) -> str:
        return etcd.peer_url(self._address(host))
