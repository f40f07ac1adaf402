"""Brings the servers from what they are to what the file says. Every step starts from what hosts and etcd show, so any can be repeated.

New servers join before old ones leave. A store that only one server can use moves to etcd for that, and back when one server is left.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress

from moorings_core.base.component_helpers.node_removal import HOSTNAME
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import API_SERVER_LEASES, LEASES
from moorings_core.kubernetes.api.identity_lease import NAMESPACE, address_of
from moorings_core.ports.cluster import StoreConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import labels_of, name_of

from . import etcd, host_setup, server_data, store_moves
from .api_access import ApiAccess
from .cluster_text import has_own_etcd, store_on
from .errors import Refused
from .etcd_membership import Members
from .host_facts import read_facts
from .hosts import Host, by_name
from .parallel import for_all
from .server_set import ServerSet
from .servers import ServerInstaller
from .session import Session

Seed = Callable[[Host, str], Awaitable[None]]
"""Fills the store of the first server. It gets that host and the cluster file that it will run with"""


class ServerChange:
    """`extend` makes the file's servers run; `retire` removes the others, once no agent depends on them. Both raise MooringsError."""

    def __init__(self, session: Session, servers: ServerSet) -> None:
        self._session = session
        self._config = session.config
        self._servers = servers
        self._installer = ServerInstaller(session.config, session.uid, session.options.timeout, session.options.server_flags)
        self._members = Members(session.config, session.uid)

    async def extend(self, text: str, seed: Seed | None) -> tuple[ApiAccess, HttpClient]:
        """Return the API of the file's first server."""
        servers = self._servers
        first = await self._start_first(text, seed)
        api, client = await self._session.open_api(first)
        if len(servers.hosts) > 1 or servers.members:
            await store_moves.await_swaps(client)
            first.facts = await read_facts(first.connection)
        if list(servers.wanted) != [first] or etcd.is_own_etcd(servers.store):
            await self._installer.start_others(first, servers.wanted, await self._shared_store(client, first))
            api, client = await self._session.open_api(servers.wanted[0])
        if servers.store:
            await store_moves.note_store(client, servers.store)
        return api, client

    async def retire(self, client: HttpClient, listed: list[Host]) -> None:
        """listed: the file's hosts."""
        servers = self._servers

        async def retire(host: Host) -> None:
            await server_data.delete_server(host)
            if etcd.is_own_etcd(servers.store):
                await self._members.remove(host, servers.wanted)
            else:
                await server_data.delete_member(host)
            if host not in listed and not host.target.pool and "agent" not in host.facts.units:
                await host_setup.uninstall(host, delete_data=False)

        for host in servers.retiring:
            await for_all("retiring a server", by_name([host]), retire)
        await self._delete_other_leases(client)
        await host_setup.record_servers(self._config, listed, self._session.uid)
        if len(servers.wanted) == 1 and servers.members:
            await self._leave_etcd(client, servers.wanted[0])

    async def _start_first(self, text: str, seed: Seed | None) -> Host:
        servers = self._servers
        if servers.holders:
            await etcd.start_stopped(servers.members)
        elif has_own_etcd(self._config):
            await self._members.found(servers.wanted)
        first = next(iter(servers.holders), min(servers.wanted, key=lambda host: "server" not in host.facts.data))
        if seed:
            await seed(first, text)
            first.facts = await read_facts(first.connection)
        await self._installer.start_first(first, text)
        return first

    async def _shared_store(self, client: HttpClient, first: Host) -> StoreConfig:
        """Return the store for all servers, once it holds the cluster."""
        servers = self._servers
        in_use = servers.store
        if in_use is None:
            raise Refused(f"{first.name} has not recorded a durable store, so no other server can join it: see `moorings cluster status`")
        addresses = servers.addresses(servers.wanted).values()
        if etcd.is_own_etcd(in_use):
            await self._members.extend(servers.members, servers.wanted)
            return store_on(addresses, in_use.parameters)
        if in_use.backend == "etcd" and (len(servers.holders) > 1 or not has_own_etcd(self._config)):
            return in_use
        store = self._config.server.store
        if "endpoints" not in store.parameters:
            await for_all("deleting an unused etcd", by_name(servers.members), server_data.delete_member)
            await self._members.found([*servers.wanted, first] if first in servers.retiring else servers.wanted)
            store = store_on(addresses, store.parameters if has_own_etcd(self._config) else {})
        await store_moves.swap(client, first, store, self._session.options)
        return store

    async def _leave_etcd(self, client: HttpClient, server: Host) -> None:
        if etcd.is_own_etcd(self._servers.store):
            store = self._config.server.store
            await store_moves.swap(client, server, store, self._session.options)
        if self._servers.store and not etcd.is_own_etcd(self._servers.store):
            await self._installer.note_store(server, self._servers.store)
            await for_all("removing etcd", by_name([server]), server_data.delete_member)

    async def _delete_other_leases(self, client: HttpClient) -> None:
        """Those of lost servers would block store swaps, and show as faults. A server that runs writes its own again."""
        own = {(host.facts.hostname, host.server_address(self._config)) for host in self._servers.wanted}
        for lease in (await client.list(LEASES, NAMESPACE, labels=API_SERVER_LEASES)).items:
            if address_of(lease) and (labels_of(lease).get(HOSTNAME), address_of(lease)) not in own:
                with suppress(NotFound):
                    await client.delete(LEASES, name_of(lease), NAMESPACE)
