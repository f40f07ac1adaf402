"""Brings a cluster to at least what its file says: machines, servers, nodes. It removes nothing. `create` and `apply` share it."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from functools import partial

from moorings_core.client.drain import read_placement
from moorings_core.client.http import HttpClient
from moorings_core.component_helpers.node_removal import Placement
from moorings_core.config.machines_checks import server_count
from moorings_core.ports.machines import NODE, SERVER
from moorings_core.ports.provisioning import CloudResource, ClusterSettings
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.stored_file import read_file
from moorings_core.terminal.plans import Method, PlanStep
from moorings_core.terminal.progress import say, step
from moorings_core.threads import in_thread
from moorings_core.values.taints import parse_taint

from . import host_setup
from .api_access import ApiAccess
from .cloud_machines import CloudMachines
from .cluster_text import completed, has_own_etcd
from .errors import Refused
from .etcd import lost_members
from .host_checks import packages_for
from .hosts import Host, Target, servers_of
from .infrastructure_steps import access_steps, resource_step
from .inventory import Entry, read_inventory
from .nodes import NodeInstaller, entry_of, read_nodes, require_free_names
from .pools import Launch, PoolPlan, labels_of_pool
from .preflight import FIXED_SERVERS
from .releases import Bundles
from .restic_files import ResticFiles
from .servers import install_servers
from .session import Session, Survey


class Growth:
    """`inspect` reads and checks, `plan` describes, `run` changes.

    absent: the names of nodes that are in the file and the cluster, but can't be reached now. api, client: None while no server runs.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._bundles = Bundles(session.config, session.options.bundles, session.directory)
        self._restic = ResticFiles(session.file.restic_files, session.directory)
        self.pools = PoolPlan()
        self.hosts: list[Host] = []
        self.absent: set[str] = set()
        self.inventory: dict[str, Entry] = {}
        self.api: ApiAccess | None = None
        self.client: HttpClient | None = None
        self._infrastructure: Sequence[CloudResource] = ()

    async def inspect(self) -> None:
        """Read the cloud, the hosts and the cluster, and run the preflight. Changes nothing. Raises MooringsError."""
        session = self._session
        targets = session.listed_targets()
        if cloud := session.cloud:
            cloud.require_key()
            self.pools = await in_thread(cloud.plan)
            self._infrastructure = await in_thread(cloud.provisioner.plan)
            targets = list(map(cloud.target, self.pools.running))
        survey = await session.survey(targets)
        self.hosts = survey.hosts
        session.require_fit(self.hosts, [(target, reason) for target, reason in survey.unreachable if not self._may_be_absent(target)])
        self._require_same_servers()
        if server := self._running_server():
            self.api, self.client = await session.open_api(server)
            self.inventory = await read_inventory(self.client)
            if cloud and self.pools.surplus:
                survey = await self._choose_surplus(cloud, survey)
            require_free_names(self.hosts, await read_nodes(self.client), self.inventory)
        strangers = [(target, reason) for target, reason in survey.unreachable if not self._name_in_inventory(target)]
        session.require_fit((), strangers)
        for target, reason in survey.unreachable:
            self.absent.add(self._name_in_inventory(target))
            say(f"warning: {target.title} is left as it is: {reason}")

    @property
    def leaving(self) -> list[str]:
        """The nodes and machines that the file no longer has. Nodes that were joined by hand are not among them."""
        staying = {*(host.name for host in self.hosts), *self.absent, *(launch.name for launch in self.pools.launches)}
        return sorted({*self.inventory, *(machine.name for machine in self.pools.surplus)} - staying)

    async def plan(self) -> list[PlanStep]:
        """Return what `run` will do. Raises ApiError."""
        config = self._session.config
        steps = list(map(resource_step, self._infrastructure))
        if steps and self.client:
            stored = config_of(await read_file(self.client))
            steps += access_steps(stored.machines.allow_from, config.machines.allow_from)
        steps += map(_launch_step, self.pools.launches)
        for host in lost_members(servers_of(self.hosts)) if has_own_etcd(config) else ():
            steps.append(PlanStep(f"host {host.name}", "replace its member of etcd, which has no data", Method.CREATE))
        changed = []
        for host in self.hosts:
            if packages := packages_for(config, host):
                steps.append(PlanStep(f"host {host.name}", f"install {', '.join(packages)}", Method.CREATE))
            if missing := [role for role in host.units(config) if role not in host.facts.active or role not in host.facts.finished]:
                steps.append(PlanStep(f"host {host.name}", f"start {', '.join(missing)} at {', '.join(host.addresses)}", Method.CREATE))
            elif host.is_node and self.inventory.get(host.name) != entry_of(host.target):
                changed.append(host)
        if changed and self.client:
            steps += map(partial(self._update_step, await self.placement()), changed)
        return [*steps, *(PlanStep(f"host {host.name}", "copy restic", Method.CREATE) for host in self._restic.lacking(self.hosts))]

    async def deviations(self) -> list[PlanStep]:
        """Return the pools whose machines were created with another type, image, disk, price or zone. Raises MooringsError."""
        cloud = self._session.cloud
        if cloud is None:
            return []
        steps = []
        leaving = set(self.leaving)
        for pool in self._session.config.machines.pools:
            found = await in_thread(partial(cloud.deviations, pool))
            if notes := [f"{name} keeps {', '.join(found[name])}" for name in sorted(found.keys() - leaving) if found[name]]:
                advice = "change a server in the cloud itself" if SERVER in pool.roles else "rename the pool to replace its machines"
                steps.append(PlanStep(f"pool {pool.name}", "only new machines follow the file", Method.LATER, notes=[*notes, advice]))
        return steps

    async def placement(self) -> Placement:
        """Return where pods and volumes are, and count on the nodes that `run` adds or changes. Raises ApiError."""
        assert self.client
        placement = await read_placement(self.client, self.leaving)
        for launch in self.pools.launches:
            if NODE in launch.pool.roles:
                placement.expect(launch.name, labels_of_pool(launch.pool), list(map(parse_taint, launch.pool.taints)), launch.zones[0])
        for host in self.hosts:
            if host.is_node and self.inventory.get(host.name) != entry_of(host.target):
                placement.expect(host.name, host.target.labels, list(map(parse_taint, host.target.taints)))
        return placement

    def _update_step(self, placement: Placement, host: Host) -> PlanStep:
        previous = self.inventory.get(host.name) or entry_of(host.target)
        labels = {**dict.fromkeys(previous.labels), **host.target.labels}
        taints = [parse_taint(taint) for taint in host.target.taints if taint not in previous.taints]
        losses = placement.relabelling_losses(host.name, labels, taints)
        waivers = self._session.options.waivers
        method = Method.DRAIN if placement.pods_evicted_by(host.name, taints) else Method.LIVE
        return PlanStep(f"node {host.name}", "update its labels, taints or address", method, losses=losses, waivers=waivers)

    async def _choose_surplus(self, cloud: CloudMachines, survey: Survey) -> Survey:
        """Choose again which machines go, now that the cluster says what runs on them. Return the survey of those that stay."""
        cloud.placement = await self.placement()
        before = {machine.name for machine in self.pools.running}
        self.pools = await in_thread(cloud.plan)
        names = {machine.name for machine in self.pools.running}
        spared = await self._session.survey([cloud.target(cloud.machines[name]) for name in sorted(names - before)])
        self.hosts = [host for host in (*survey.hosts, *spared.hosts) if host.name in names]
        return Survey(self.hosts, [entry for entry in (*survey.unreachable, *spared.unreachable) if entry[0].name in names])

    async def text(self) -> str:
        """Return the cluster file as the running cluster should have it. Raises MooringsError."""
        cloud = self._session.cloud
        return self._completed(await in_thread(cloud.provisioner.settings) if cloud else ClusterSettings())

    async def run(self) -> tuple[ApiAccess, HttpClient]:
        """Follow the plan, and write the kubeconfig. Raises MooringsError."""
        session = self._session
        session.uid = session.uid or str(uuid.uuid4())
        settings = await self._create_machines()
        servers = servers_of(self.hosts)
        await host_setup.prepare(session.config, self.hosts, session.uid, self._bundles)
        await self._restic.copy(self.hosts)
        await install_servers(session.config, self._completed(settings), servers, session.uid, session.options.timeout)
        if self.api is None or self.client is None:
            self.api, self.client = await session.open_api(servers[0])
        self.api.write(session.files.kubeconfig, self.api.url)
        await NodeInstaller(self.client, session.config, self.hosts, session.options.timeout).run(session.options.waivers)
        if len({(host.facts.platform, host.facts.current) for host in self.hosts}) > len({host.facts.platform for host in self.hosts}):
            say(f"warning: the hosts run different releases; `moorings cluster upgrade -f {session.file.path}` brings all to this one")
        return self.api, self.client

    async def _create_machines(self) -> ClusterSettings:
        session = self._session
        if session.cloud is None:
            return ClusterSettings()
        with step("network, firewall and identity"):
            settings = await session.cloud.ensure_infrastructure()
        self.pools = await in_thread(session.cloud.plan)  # a new project tells its zones only now
        try:
            survey = await session.survey(await session.cloud.launch(self.pools, self.inventory))
            self.hosts += survey.hosts
            session.require_fit(self.hosts, survey.unreachable)
        except BaseException:
            say(
                "the resources created so far remain and are billed: repeat this command, or run `moorings cluster delete -f "
                f"{session.file.path}`"
            )
            raise
        return settings

    def _completed(self, settings: ClusterSettings) -> str:
        session = self._session
        addresses = [host.server_address(session.config) for host in servers_of(self.hosts)]
        addresses += [
            launch.existing.internal_address
            for launch in self.pools.launches
            if launch.existing and SERVER in launch.pool.roles and all(host.name != launch.name for host in self.hosts)
        ]
        return completed(session.file, addresses, settings)

    def _running_server(self) -> Host | None:
        """Without a quorum of etcd no server answers, until `run` has started the members."""
        config = self._session.config
        if has_own_etcd(config) and 2 * sum("etcd" in host.facts.active for host in self.hosts) <= server_count(config.machines):
            return None
        return next((host for host in servers_of(self.hosts) if "server" in host.facts.finished and "server" in host.facts.active), None)

    def _may_be_absent(self, target: Target) -> bool:
        """One broken node should not keep a running cluster from changing."""
        return SERVER not in target.roles and any("server" in host.facts.finished for host in self.hosts)

    def _name_in_inventory(self, target: Target) -> str:
        return next((name for name, entry in self.inventory.items() if name == target.name or entry.address == target.address), "")

    def _require_same_servers(self) -> None:
        """Decided before any machine is created. A server that is not in the file is never deleted, since it may hold the only data."""
        leaving = [machine.name for machine in self.pools.surplus if SERVER in machine.roles]
        coming = [launch.name for launch in self.pools.launches if SERVER in launch.pool.roles and not launch.existing]
        if leaving:
            raise Refused(f"the file no longer includes the server {leaving[0]}, and {FIXED_SERVERS}. Nothing was changed")
        if coming and any(host.facts.data for host in self.hosts):
            raise Refused(f"the cluster has no server {coming[0]}, and {FIXED_SERVERS}. Nothing was changed")


def _launch_step(launch: Launch) -> PlanStep:
    pool = launch.pool
    details = ", ".join(filter(None, (pool.type, launch.zones[0], "spot" if pool.spot else "")))
    verb = "start " if launch.existing else ""
    return PlanStep(f"machine {launch.name}", f"{verb}{' and '.join(pool.roles)} ({details})", Method.CREATE)
