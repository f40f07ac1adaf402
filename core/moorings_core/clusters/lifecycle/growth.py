"""Brings a cluster to at least what its file says: machines, servers, nodes. It removes no node and no machine."""

import uuid
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.base.values.taints import parse_taint
from moorings_core.client.http import HttpClient
from moorings_core.ports.machines import NODE, SERVER
from moorings_core.ports.provisioning import ClusterSettings
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.node_needs import placement_with_needs
from moorings_core.swaps.stored_file import read_file

from . import address_probe, host_setup, server_data, server_health
from .api_access import ApiAccess
from .backup_bucket import BackupBucket
from .backup_repository import connect_schedule
from .census import Census
from .ceph.census import CephCensus
from .ceph.growth import CephGrowth
from .ceph.redundancy import await_redundancy
from .cluster_text import completed
from .errors import Refused, StepFailed, listing
from .host_checks import packages_for
from .hosts import Host, by_name, servers_of
from .infrastructure_steps import access_steps, launch_step, resource_step
from .inventory import read_inventory
from .nodes import NodeInstaller, entry_of, label_patch
from .parallel import for_all
from .pools import labels_of_pool
from .restic_files import ResticFiles
from .server_change import Seed, ServerChange
from .session import Session


class Growth(Census):
    """`inspect` reads and checks, `plan` describes, `run` changes."""

    def __init__(self, session: Session, seed: Seed | None = None, *, may_retire: bool = False) -> None:
        """With a seed, the file's servers take the place of whichever the cluster had. may_retire: servers may leave."""
        super().__init__(session, is_restore=seed is not None)
        self._seed = seed
        self._may_retire = may_retire
        self._bundles = session.bundles
        schedule = session.config.server.cluster_backups
        self._restic = ResticFiles(session.file.restic_files, session.directory, on_servers=bool(schedule.to) or schedule.server_identity)
        self.bucket = BackupBucket(session.config, session.cloud.buckets if session.cloud else None)
        self.ceph = CephCensus(session, self)
        self.ceph_growth = CephGrowth(self.ceph)

    async def inspect(self) -> None:
        """Read the cloud, the hosts and the cluster, and run the preflight. Raises MooringsError."""
        await super().inspect()
        await address_probe.require_free(self._session.config.server.address, [*self.hosts, *self.outsiders])
        await self.ceph.inspect()
        has_served = any("server" in host.facts.finished for host in self.servers.holders)
        await self.bucket.inspect(self.client, is_new=self._is_restore or not has_served)
        leaving = sorted({*by_name(self.servers.retiring), *self.servers.lost} - set(self._new_servers))
        if leaving and not self._may_retire and self.client:
            raise Refused(f"the file no longer has the server {leaving[0]}: `moorings apply -f {self._session.file.path}` removes it")
        for target, reason in self.unreachable:
            say(f"warning: {target.title} is left as it is: {reason}")

    async def open_access(self) -> bool:
        """If the hosts could not be inspected, remove the cause and inspect them; return whether that was so. Raises MooringsError."""
        if not self.access.is_missing:
            return False
        await self.access.repair()
        await self.inspect()
        return True

    async def set_servers_aside(self) -> None:
        """Stop the server and etcd on every host that was reached, and move their data and logs away. Raises MooringsError."""
        await self.open_access()
        await self._set_aside([host for host in (*self.hosts, *self.outsiders) if host.is_server or host.has_server_parts])
        self._forget_api()

    @property
    def server_steps(self) -> list[PlanStep]:
        """The part of the plan that changes the servers of an existing cluster."""
        return self.servers.steps(self._new_servers)

    @property
    def changes_servers(self) -> bool:
        """Whether `run` may move the store, or change its endpoints."""
        return bool(self.server_steps or self._new_servers)

    @property
    def _new_servers(self) -> list[str]:
        return [launch.name for launch in self.pools.launches if SERVER in launch.pool.roles]

    async def plan(self) -> list[PlanStep]:
        """Return what `run` will do, as far as that is known. Raises ApiError."""
        if self.access.is_missing:
            return self.access.plan()
        config = self._session.config
        steps = list(map(resource_step, self.access.infrastructure))
        if steps and self.client:
            stored = config_of(await read_file(self.client))
            steps += access_steps(stored.machines.allow_from, config.machines.allow_from)
        steps += await self.bucket.plan()
        steps += map(launch_step, self.pools.launches)
        steps += () if self._seed else self.server_steps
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
        steps += await self.ceph_growth.plan(None if self._is_restore else self.client)
        return [*steps, *(PlanStep(f"host {host.name}", "copy restic", Method.CREATE) for host in self._restic.lacking(self.hosts))]

    async def placement(self) -> Placement:
        """Return where pods and volumes are, and count on the nodes that `run` adds or changes. Raises ApiError."""
        assert self.client
        placement = await placement_with_needs(self.client, self.leaving, self._session.config)
        for launch in self.pools.launches:
            if NODE in launch.pool.roles:
                placement.expect(launch.name, labels_of_pool(launch.pool), list(map(parse_taint, launch.pool.taints)), launch.zones[0])
        for host in self.hosts:
            if host.is_node and self.inventory.get(host.name) != entry_of(host.target):
                placement.expect(host.name, host.target.labels, list(map(parse_taint, host.target.taints)))
                placement.expect_labels(host.name, self._label_patch(host))
        return placement

    def _label_patch(self, host: Host) -> dict[str, str | None]:
        return label_patch(self.inventory.get(host.name), host.target)

    def _update_step(self, placement: Placement, host: Host) -> PlanStep:
        previous = self.inventory.get(host.name) or entry_of(host.target)
        taints = [parse_taint(taint) for taint in host.target.taints if taint not in previous.taints]
        losses = placement.relabelling_losses(host.name, self._label_patch(host), taints)
        waivers = self._session.options.waivers
        method = Method.DRAIN if placement.pods_evicted_by(host.name, taints) else Method.LIVE
        return PlanStep(f"node {host.name}", "update its labels, taints or address", method, losses=losses, waivers=waivers)

    async def text(self) -> str:
        """Return the cluster file as the running cluster should have it. Raises MooringsError."""
        cloud = self._session.cloud
        await self.bucket.inspect(self.client)
        return self._completed(await in_thread(cloud.provisioner.settings) if cloud else ClusterSettings())

    async def write_kubeconfig(self, *, has_settings: bool) -> None:
        """Write the workstation's kubeconfig. has_settings: the servers run with the file's. Raises StepFailed, OSError."""
        assert self.api
        try:
            await self.api.prefer_shared_address(self._session.config, is_due=has_settings)
        finally:
            self.api.write(self._session.files.kubeconfig, self.api.url)

    async def run(self) -> tuple[ApiAccess, HttpClient]:
        """Follow the plan, and write the kubeconfig. Raises MooringsError."""
        session = self._session
        options = session.options
        if await self.open_access():
            Plan(session.config.name, await self.plan()).require_possible("no host was changed")
        session.uid = session.uid or str(uuid.uuid4())
        if self.client and self.server_steps and self.servers.is_intact and not self._seed:
            await server_health.begin(self.client, options)
        settings = await self._create_machines()
        await self._set_aside(self.servers.stale)
        await host_setup.prepare(session.config, self.hosts, session.uid, self._bundles, self.servers)
        await self._restic.copy(self.hosts)
        await self.ceph_growth.run()
        change = ServerChange(session, self.servers)
        had_api = self.client is not None
        self.api, self.client = await change.extend(self._completed(settings), self._seed)
        await self.api.learn_servers(session.config, servers_of(self.hosts))
        await self.write_kubeconfig(has_settings=not had_api)
        await self.ceph_growth.connect(self.client)
        await server_health.uncordon(self.client)
        nodes = NodeInstaller(self.client, session.config, self.hosts, options.timeout, is_restore=self._is_restore)
        await nodes.run(options.waivers, self.await_ceph)
        if self.servers.retiring:
            await nodes.redirect_others(self.outsiders)
        await change.retire(self.client, self.hosts)
        self.inventory = await read_inventory(self.client)
        if missed := [f"{target.title}: {reason}" for target, reason in self._missed()]:
            raise StepFailed(listing("the servers run, but these hosts have not joined", missed))
        if not self._seed:
            await server_health.finish(self.client, options)
            await connect_schedule(session.file, self.client, self.bucket.url)
        if len({(host.facts.platform, host.facts.current) for host in self.hosts}) > len({host.facts.platform for host in self.hosts}):
            say(f"warning: the hosts run different releases; `moorings cluster upgrade -f {session.file.path}` brings all to this one")
        return self.api, self.client

    async def await_ceph(self, outcome: str) -> None:
        """Wait until the cluster's own Ceph, if it has one, could lose a host. outcome: begins the error. Raises StepFailed."""
        await await_redundancy(self._session, self.ceph.slots, outcome)

    async def _set_aside(self, hosts: Sequence[Host]) -> None:
        await for_all("stopping former servers", by_name(hosts), server_data.set_aside)
        self.servers = replace(self.servers, stale=())

    async def _create_machines(self) -> ClusterSettings:
        session = self._session
        if session.cloud is None:
            return ClusterSettings()
        with step("network, firewall and identity"):
            settings = await session.cloud.ensure_infrastructure()
            await self.bucket.ensure()
        self.pools = await in_thread(session.cloud.plan)  # a new project tells its zones only now
        try:
            is_urgent = self._is_restore or (self.client is None and bool(self.servers.holders))
            started = await session.cloud.launch(self.pools, self.inventory, is_urgent=is_urgent)
            await self._add(started)
            if not is_urgent:
                session.require_fit((), [(target, reason) for target, reason in self.unreachable if target in started])
            stopped = [
                launch.existing
                for launch in self.pools.launches
                if launch.existing and launch.name not in {*by_name(self.hosts), *self.absent}
            ]
            self.unreachable += [(session.cloud.target(machine), "it is stopped") for machine in stopped]
            self._judge()
        except BaseException:
            if not session.options.is_trial:
                deletion = f"moorings cluster delete -f {session.file.path}"
                say(f"the resources created so far remain and are billed: repeat this command, or run `{deletion}`")
            raise
        return settings

    def _completed(self, settings: ClusterSettings) -> str:
        session = self._session
        addresses = [host.server_address(session.config) for host in servers_of(self.hosts)]
        return self.ceph.completed(completed(session.file, addresses, settings, self.bucket.url))
