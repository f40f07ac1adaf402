"""The machines of a file's pools, through the cloud's provisioner, whose calls run in threads."""

from __future__ import annotations

import uuid
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.config import backends
from moorings_core.ports.backend import require_base
from moorings_core.ports.buckets import Buckets
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SERVER, PoolConfig
from moorings_core.ports.provisioning import (
    ClusterSettings,
    Machine,
    MachineState,
    Provisioner,
    ProvisionerBackend,
    ProvisioningContext,
    ZoneExhausted,
)

from .cloud_logins import CloudLogins
from .cluster_text import ClusterFile
from .errors import NotCreated, Refused, StepFailed, restore_command
from .hosts import Target
from .local_files import LocalFiles
from .parallel import for_all
from .pools import Launch, PoolPlan, Unwanted, labels_of_pool, plan_pools
from .ssh import Connection, SshClient


class NotResized(StepFailed):
    """A resize has failed, and the machine runs with its former type."""


class CloudMachines:
    """exists: whether the cloud has anything of the cluster. Otherwise uid is a new one."""

    def __init__(self, file: ClusterFile, uid: str = "", *, dry_run: bool = False) -> None:
        """Reads the cloud, and blocks. uid: the one that the cluster must have. Raises MooringsError."""
        self._file = file
        self._backend: ProvisionerBackend = backends.registered("provisioner", file.config.cloud.backend)
        found = self._backend.find_cluster(file.config)
        if uid and found not in ("", uid):
            raise Refused(f"the cloud has another cluster named {file.config.name} ({found}, not {uid}): delete it, or use another project")
        self.exists = bool(found)
        self.uid = found or uid or str(uuid.uuid4())
        self.files = LocalFiles(file.config.name, self.uid)
        self.logins = CloudLogins(file.ssh, self.files, dry_run=dry_run)
        context = ProvisioningContext(file.config, self.uid, self.logins.user)
        self.provisioner: Provisioner = require_base(self._backend.create(context), Provisioner)
        self.machines = {machine.name: machine for machine in self.provisioner.machines()}
        self.unreachable_zones = tuple(self.provisioner.unreachable_zones())
        """Any machines there are missing in `machines`"""
        self._launched: set[str] = set()
        self.placement = Placement((), (), ())
        """Decides which machines of a shrinking pool go"""
        self.idle_servers: Collection[str] = ()
        self.replaced: Collection[str] = ()

    @property
    def buckets(self) -> Buckets | None:
        """Those for backups of the store, if the cloud has any."""
        return self.provisioner.buckets()

    def require_machines(self) -> None:
        """Raise NotCreated if the cluster is known to have none."""
        name = self._file.config.name
        if not self.exists:
            raise NotCreated.of(name, self._file.path)
        if not self.machines and not self.unreachable_zones:
            advice = f"{restore_command(self._file.path)} restores it, and `moorings cluster create` starts an empty one"
            raise NotCreated(f"the cluster {name} has no machines: {advice}")

    def provisioner_of(self, uid: str) -> Provisioner:
        """Return the provisioner of this cluster, or of an earlier one with its name. Raises MooringsError."""
        return self.provisioner if uid == self.uid else self._backend.create(ProvisioningContext(self._file.config, uid))

    def plan(self, replaced: Collection[str] = ()) -> PoolPlan:
        """replaced: further machines that get successors. Blocks. Raises MooringsError."""
        config = self._file.config
        zones = () if all(pool.zones for pool in config.machines.pools) else self.provisioner.default_zones()
        if not self.exists:
            zones = [zone for zone in zones if zone not in self.unreachable_zones] or zones
        unwanted = Unwanted([*self.replaced, *replaced], self.idle_servers, zones=self.unreachable_zones if self.exists else ())
        planner = partial(plan_pools, config.name, config.machines.pools, list(self.machines.values()), zones, self.placement)
        plan = planner(unwanted)
        return planner(replace(unwanted, deviating=self.deviations())) if plan.surplus else plan

    def deviations(self) -> dict[str, list[str]]:
        """Return the machines that differ from their pool, with what they have in place of its values. Blocks. Raises MooringsError."""
        found = {}
        for pool in self._file.config.machines.pools:
            known = self.provisioner.deviations(pool)
            for machine in self.machines.values():
                if machine.pool == pool.name and machine.state != MachineState.DELETING:
                    found[machine.name] = list(known.get(machine.name, ()))
                    if pool.zones and machine.zone not in pool.zones:
                        found[machine.name].append(f"the zone {machine.zone}")
        return {name: values for name, values in found.items() if values}

    def is_resizable(self, machine: Machine) -> bool:
        """Whether it is a server that needs nothing but another type, and can get that. Blocks. Raises MooringsError."""
        pool = self.pool_of(machine)
        if SERVER not in machine.roles or (pool.zones and machine.zone not in pool.zones):
            return False
        return self.provisioner.can_resize(machine, pool)

    async def stop(self, machine: Machine) -> None:
        """Stop a machine that has its pool's type. A provisioner offers that only as the first half of a resize. Raises MooringsError."""
        await in_thread(partial(self.provisioner.resize_machine, machine, self.pool_of(machine)))
        self.machines[machine.name] = replace(machine, state=MachineState.STOPPED)

    async def resize(self, machine: Machine) -> None:
        """Restart a machine with its pool's type. Raises NotResized if it runs with its former type again, else StepFailed."""
        try:
            await self._restart_as(machine, self.pool_of(machine))
        except MooringsError as error:
            raise await self.undo_resize(machine, str(error)) from error

    async def undo_resize(self, machine: Machine, reason: str) -> StepFailed:
        """Start a machine with the type that it had, and return the error that tells the user of the outcome."""
        failure = f"{machine.name} could not be resized: {reason.rstrip('.')}"
        if not machine.type:
            return StepFailed(f"{failure}. It may be stopped: write its former type in its pool, and repeat this command")
        former = replace(self.pool_of(machine), type=machine.type)
        try:
            with step(f"returning {machine.name} to the type {machine.type}"):
                types = {present.name: present.type for present in await in_thread(self.provisioner.machines)}
                await (self._start if types.get(machine.name) == machine.type else self._restart_as)(machine, former)
        except MooringsError as error:
            return StepFailed(f"{failure}. It does not start with its former type {machine.type} either: {error}. Repeat this command")
        return NotResized(f"{failure}. It runs with its former type {machine.type} again")

    async def _restart_as(self, machine: Machine, pool: PoolConfig) -> None:
        await in_thread(partial(self.provisioner.resize_machine, machine, pool))
        await self._start(machine, pool)

    async def _start(self, machine: Machine, pool: PoolConfig) -> None:
        self.logins.forget(machine.name, is_gone=False)
        self.machines[machine.name] = await in_thread(partial(self.provisioner.create_machine, machine.name, pool, machine.zone))
        self._launched.add(machine.name)

    async def ensure_infrastructure(self) -> ClusterSettings:
        """Create the SSH key, and all that machines need. Raises MooringsError."""
        context = ProvisioningContext(self._file.config, self.uid, self.logins.user, self.logins.public_key())
        self.provisioner = await in_thread(partial(self._backend.create, context))
        settings: ClusterSettings = await in_thread(self.provisioner.ensure_infrastructure)
        return settings

    async def launch(self, plan: PoolPlan, joined: Collection[str] = (), *, is_urgent: bool = False) -> list[Target]:
        """Create and start the plan's machines, and return those that run. Raises StepFailed.

        joined: the cluster's nodes. A spot machine among them may stay stopped, because it comes back by itself.
        is_urgent: no server runs, so any stopped node may.
        """
        await self.delete("waiting for machines that are being deleted", plan.dying)

        async def start(launch: Launch) -> None:
            try:
                await self._launch(joined, launch)
            except MooringsError as error:
                if not (is_urgent and launch.existing) or SERVER in launch.pool.roles:
                    raise
                say(f"warning: {launch.name} stays stopped: {error}")

        await for_all("creating machines", {launch.name: launch for launch in plan.launches}, start)
        return [self.target(self.machines[launch.name]) for launch in plan.launches if launch.name in self._launched]

    async def delete(self, title: str, machines: Sequence[Machine]) -> None:
        """Delete machines. Raises StepFailed."""
        await for_all(title, {machine.name: machine for machine in machines}, self.delete_machine)

    async def delete_machine(self, machine: Machine) -> None:
        """Delete one. Raises MooringsError."""
        self.logins.forget(machine.name, is_gone=True)
        await in_thread(partial(self.provisioner.delete_machine, machine))
        self.machines.pop(machine.name, None)

    def target(self, machine: Machine) -> Target:
        """Return a machine as a host."""
        pool = self.pool_of(machine)
        labels = labels_of_pool(pool)
        address = machine.external_address or machine.internal_address
        return Target(address, machine.name, pool.roles, (machine.internal_address,), labels, pool.taints, pool.name, machine.provider_id)

    def running_targets(self) -> list[Target]:
        """Return the machines that run, whether or not the file still has room for them."""
        return [self.target(machine) for machine in self.machines.values() if machine.state == MachineState.RUNNING]

    def is_unseen(self, name: str) -> bool:
        """Whether this workstation has neither logged in to a machine nor waited for it, so that it may still be booting."""
        return name not in self._launched and not self.files.known_hosts(name).exists()

    async def connect(self, ssh: SshClient, target: Target, seconds: float, *, is_patient: bool) -> Connection:
        """Log in to a machine. One that was just started has some seconds to boot. Raises MooringsError."""
        is_booting = is_patient or target.name in self._launched
        return await self.logins.connect(ssh, self.provisioner, self.machines[target.name], seconds if is_booting else 0)

    def pool_of(self, machine: Machine) -> PoolConfig:
        """Return a machine's pool, or one with only its name and roles if the file no longer has it."""
        pools = (pool for pool in self._file.config.machines.pools if pool.name == machine.pool)
        return next(pools, PoolConfig(machine.pool, roles=machine.roles))

    async def _launch(self, joined: Collection[str], launch: Launch) -> None:
        existing = launch.existing
        self.logins.forget(launch.name, is_gone=existing is None)
        if existing and existing.state == MachineState.STOPPED and await in_thread(partial(self.is_resizable, existing)):
            await self.resize(existing)  # the type that it has may be why it does not start
        reasons = []
        for zone in launch.zones:
            try:
                machine = await in_thread(partial(self.provisioner.create_machine, launch.name, launch.pool, zone))
            except ZoneExhausted as error:
                reasons.append(f"{zone}: {error}")
                continue
            if machine.state != MachineState.RUNNING or not machine.internal_address:
                raise StepFailed(f"it is {machine.state} right after its start, or has no address")
            self.machines[launch.name] = machine
            self._launched.add(launch.name)
            return
        if launch.existing and launch.name in joined and launch.pool.spot and SERVER not in launch.pool.roles:
            say(f"warning: {launch.name} stays stopped until its zone has spot capacity ({reasons[0]})")
            return
        raise StepFailed(f"no zone can provide it ({'; '.join(reasons)}): try later, or give the pool other zones or another type")
