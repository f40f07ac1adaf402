"""Reads the cloud, the hosts and the cluster for a command, and judges them."""

from collections.abc import Sequence

from moorings_core.base.threads import in_thread
from moorings_core.client.drain import read_placement
from moorings_core.client.http import HttpClient
from moorings_core.clusters.install.install_wait import NotReady
from moorings_core.ports.machines import SERVER

from . import server_guards
from .api_access import ApiAccess
from .cloud_access import CloudAccess
from .errors import restore_command
from .etcd import is_own_etcd
from .etcd_membership import Members
from .hosts import Host, Target, by_name, newest_roster
from .inventory import Entry, read_inventory
from .nodes import read_nodes, require_free_names
from .pools import PoolPlan
from .server_set import ServerSet
from .session import Session, Survey
from .ssh import ScriptFailed

DAMAGED_SECONDS = 15.0
"""How long a restore waits for a server that may never answer"""


class Census:
    """What exists of a cluster. While `access.is_missing`, only the cloud is known. api, client: None while no server runs."""

    def __init__(self, session: Session, *, is_restore: bool) -> None:
        self._session = session
        self._is_restore = is_restore
        self._survey = Survey()
        self._unlisted = Survey()
        self._has_quorum = False
        self.access = CloudAccess(session)
        self.pools = PoolPlan()
        self.hosts: list[Host] = []
        """Those of the file that were reached"""
        self.outsiders: list[Host] = []
        """Those that have left the file: surplus machines, and former servers"""
        self.unreachable: list[tuple[Target, str]] = []
        self.servers = ServerSet.of(session.config, "", (), ())
        self.inventory: dict[str, Entry] = {}
        self.api: ApiAccess | None = None
        self.client: HttpClient | None = None

    async def inspect(self) -> None:
        """Read everything, and run the preflight. Raises MooringsError."""
        session = self._session
        self._forget_api()
        self._survey = await self.access.survey()
        if self.access.is_missing:
            return
        if session.cloud is None:
            self._unlisted = await self._survey_former_servers()
        await self._sort()
        # Only the API tells which machines are surplus, and one that is unfit and has never joined must be able to leave.
        self._require_fit([host for host in self.hosts if host.is_installed or not self.pools.surplus])
        await self._open_api()
        if session.cloud and self.client and self.pools.surplus:
            session.cloud.placement = await read_placement(self.client, list(session.cloud.machines))
            await self._sort()
        if session.cloud:
            is_new = not any(host.is_installed for host in self.hosts)
            awaited = [target for target, _ in self.unreachable if is_new or not self._may_be_absent(target)]
            await self._add([target for target in awaited if session.cloud.is_unseen(target.name)])
        self._judge()
        if self.client and not self._is_restore:
            await server_guards.require_lost_are_off(self.client, self.servers)
            require_free_names(self.hosts, await read_nodes(self.client), self.inventory)

    @property
    def absent(self) -> set[str]:
        """The names of the file's nodes that can't be reached. Those that only their hosts tell are known once the API answers."""
        return {name for target, _ in self.unreachable if (name := self.name_of(target))}

    def name_of(self, target: Target) -> str:
        """Return the name of a host that can't be reached, or "" if that is not known."""
        return self._name_in_inventory(target) or target.name

    @property
    def leaving(self) -> list[str]:
        """The nodes and machines that the file no longer has. Nodes that were joined by hand are not among them."""
        staying = {*by_name(self.hosts), *self.absent, *(launch.name for launch in self.pools.launches)}
        return sorted({*self.inventory, *(machine.name for machine in self.pools.surplus)} - staying)

    def _forget_api(self) -> None:
        self.api = None
        self.client = None

    async def _add(self, targets: Sequence[Target]) -> None:
        """Wait for machines that may be booting, and run the preflight on all hosts."""
        survey = await self._session.survey(targets, is_patient=True)
        others = [(target, reason) for target, reason in self._survey.unreachable if target not in targets]
        self._survey = Survey([*self._survey.hosts, *survey.hosts], [*others, *survey.unreachable])
        self._divide()
        self._require_fit(self.hosts)

    async def _sort(self) -> None:
        if cloud := self._session.cloud:
            holders = {host.name for host in self._survey.hosts if host.holds_store}
            cloud.idle_servers = {name for name, machine in cloud.machines.items() if SERVER in machine.roles} - holders
            self.pools = await in_thread(cloud.plan)
        self._divide()

    def _divide(self) -> None:
        """Tell the file's hosts from the others."""
        session = self._session
        surplus = {machine.name for machine in self.pools.surplus}
        self.hosts = [host for host in self._survey.hosts if host.name not in surplus]
        self.unreachable = [(target, reason) for target, reason in self._survey.unreachable if target.name not in surplus]
        self.outsiders = []
        for host in (*self._survey.hosts, *self._unlisted.hosts):
            membership = host.facts.membership
            if host not in self.hosts and membership and (membership.uid, membership.name) == (session.uid, host.name):
                host.addresses = tuple(membership.addresses)
                self.outsiders.append(host)
        self.servers = ServerSet.of(session.config, session.uid, self.hosts, self.outsiders, is_restore=self._is_restore)

    def _require_fit(self, hosts: Sequence[Host]) -> None:
        self._session.require_fit(hosts, () if self._session.cloud else self._missed())

    def _judge(self) -> None:
        self._session.require_fit((), self._missed())
        if not self._is_restore:
            surplus = {machine.name for machine in self.pools.surplus if SERVER in machine.roles}
            unseen = sorted(surplus - by_name(self._survey.hosts).keys())
            cloud = self._session.cloud
            if cloud and cloud.exists:
                unseen += [f"a machine in {zone}" for zone in cloud.unreachable_zones]
            server_guards.require_store(self.servers, self._survey.hosts, unseen, self._session.file.path, has_quorum=self._has_quorum)

    def _missed(self) -> list[tuple[Target, str]]:
        """Return the unreachable targets without which the command can't go on."""
        session = self._session
        advice = server_guards.unreachable_advice(session.file.path, is_in_cloud=bool(session.cloud))
        missed = [(target, reason) for target, reason in self.unreachable if not self._may_be_absent(target)]
        return [(target, f"{reason}\n{advice}" if SERVER in target.roles else reason) for target, reason in missed]

    def _may_be_absent(self, target: Target) -> bool:
        """One broken node should not keep a cluster from changing, or its server from starting."""
        if SERVER in target.roles:
            return False
        if self._is_restore:
            return True
        if self.client:
            return bool(self._name_in_inventory(target))
        return bool(self.servers.holders) or any("agent" in host.facts.data for host in self.hosts)

    def _name_in_inventory(self, target: Target) -> str:
        return next((name for name, entry in self.inventory.items() if name == target.name or entry.address == target.address), "")

    async def _survey_former_servers(self) -> Survey:
        session = self._session
        roster = newest_roster(self._survey.hosts, session.uid)
        names = by_name(self._survey.hosts)
        addresses = {target.address for target in session.listed_targets()}
        targets = [Target(roster.logins.get(name, address), name) for name, address in roster.servers.items() if name not in names]
        return await session.survey([target for target in targets if target.address not in addresses])

    async def _open_api(self) -> None:
        """Without a quorum of etcd no server answers."""
        session = self._session
        servers = ServerSet.of(session.config, session.uid, self.hosts, self.outsiders)
        if is_own_etcd(servers.store):
            active = [host for host in servers.members if "etcd" in host.facts.active]
            self._has_quorum = servers.is_majority(active) or await Members(session.config, session.uid).has_quorum(active)
            if not self._has_quorum:
                return
        server = next((host for host in servers.holders if host.runs_server), None)
        if server is None:
            return
        try:
            self.api, self.client = await session.open_api(server, DAMAGED_SECONDS if self._is_restore else None)
        except (NotReady, ScriptFailed) as error:
            if self._is_restore:
                return
            advice = f"If its store is damaged, {restore_command(session.file.path)} restores the cluster"
            if len(servers.holders) > 1:
                advice = server_guards.unreachable_advice(session.file.path, is_in_cloud=bool(session.cloud))
            raise NotReady(f"{error}\n{advice}") from None
        self.inventory = await read_inventory(self.client)
