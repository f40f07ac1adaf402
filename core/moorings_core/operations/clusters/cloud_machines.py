"""The machines of a file's pools, through the cloud's provisioner, whose calls run in threads."""

from __future__ import annotations

import uuid
from collections.abc import Collection, Sequence
from functools import partial
from pathlib import Path

from moorings_core import atomic_files
from moorings_core.component_helpers.node_removal import Placement
from moorings_core.config import backends
from moorings_core.polling import Attempts
from moorings_core.ports.machines import SERVER, PoolConfig
from moorings_core.ports.provisioning import (
    DEFAULT_USER,
    ClusterSettings,
    ComparesMachines,
    Machine,
    MachineState,
    ProvisionerBackend,
    ProvisioningContext,
    ZoneExhausted,
)
from moorings_core.terminal.progress import say
from moorings_core.threads import in_thread

from .cluster_text import ClusterFile
from .errors import Refused, StepFailed
from .hosts import Target
from .local_files import LocalFiles, public_key
from .parallel import for_all
from .pools import Launch, PoolPlan, labels_of_pool, plan_pools
from .ssh import Connection, ScriptFailed, SshClient, Unreachable, path_option

POLL_SECONDS = 2.0
AWAIT_CLOUD_INIT = "if command -v cloud-init; then cloud-init status --wait || true; fi\n"
"""It may still be creating users and changing apt's sources when sshd first answers"""


class CloudMachines:
    """exists: whether the cloud has anything of the cluster. Otherwise uid is a new one."""

    def __init__(self, file: ClusterFile) -> None:
        """Reads the cloud, and blocks. Raises MooringsError."""
        self._file = file
        self._backend: ProvisionerBackend = backends.registered("provisioner", file.config.cloud.backend)
        uid = self._backend.find_cluster(file.config)
        self.exists = bool(uid)
        self.uid = uid or str(uuid.uuid4())
        self.files = LocalFiles(file.config.name, self.uid)
        self._user = file.ssh.user or DEFAULT_USER
        self._identity = Path(file.ssh.identity_file or self.files.key)
        self.provisioner = self._backend.create(ProvisioningContext(file.config, self.uid, self._user))
        self.machines = {machine.name: machine for machine in self.provisioner.machines()}
        self._launched: set[str] = set()
        self.placement = Placement((), (), ())
        """Decides which machines of a shrinking pool go"""

    def plan(self) -> PoolPlan:
        """Blocks. Raises MooringsError."""
        config = self._file.config
        zones = () if all(pool.zones for pool in config.machines.pools) else self.provisioner.default_zones()
        return plan_pools(config.name, config.machines.pools, list(self.machines.values()), zones, self.placement)

    def deviations(self, pool: PoolConfig) -> dict[str, list[str]]:
        """Return what each machine of a pool has in place of the pool's values. Blocks. Raises MooringsError."""
        known = self.provisioner.deviations(pool) if isinstance(self.provisioner, ComparesMachines) else {}
        found = {}
        for machine in self.machines.values():
            if machine.pool == pool.name and machine.state != MachineState.DELETING:
                found[machine.name] = list(known.get(machine.name, ()))
                if pool.zones and machine.zone not in pool.zones:
                    found[machine.name].append(f"the zone {machine.zone}")
        return found

    def require_key(self) -> None:
        """Raise Refused if there are machines, and the key that they accept is not here."""
        if self.machines and not self._identity.exists():
            advice = "copy it from the machine that created the cluster, or name your copy in machines.ssh.identityFile"
            raise Refused(f"the cluster exists, but its SSH key {self._identity} does not: {advice}")

    async def ensure_infrastructure(self) -> ClusterSettings:
        """Create the SSH key, and all that machines need. Raises MooringsError."""
        if not self._file.ssh.identity_file:
            self.files.create_key()
        context = ProvisioningContext(self._file.config, self.uid, self._user, public_key(self._identity))
        self.provisioner = await in_thread(partial(self._backend.create, context))
        return await in_thread(self.provisioner.ensure_infrastructure)

    async def launch(self, plan: PoolPlan, joined: Collection[str] = ()) -> list[Target]:
        """Create and start the plan's machines, and return those that run. Raises StepFailed.

        joined: the cluster's nodes. A spot machine among them may stay stopped, because it comes back by itself.
        """
        await self.delete("waiting for machines that are being deleted", plan.dying)
        await for_all("creating machines", {launch.name: launch for launch in plan.launches}, partial(self._launch, joined))
        return [self.target(self.machines[launch.name]) for launch in plan.launches if launch.name in self._launched]

    async def delete(self, title: str, machines: Sequence[Machine]) -> None:
        """Delete machines. Raises StepFailed."""
        await for_all(title, {machine.name: machine for machine in machines}, self.delete_machine)

    async def delete_machine(self, machine: Machine) -> None:
        """Delete one. Raises MooringsError."""
        self.files.known_hosts(machine.name).unlink(missing_ok=True)
        await in_thread(partial(self.provisioner.delete_machine, machine))

    def target(self, machine: Machine) -> Target:
        """Return a machine of one of the file's pools as a host."""
        pool = next(pool for pool in self._file.config.machines.pools if pool.name == machine.pool)
        labels = labels_of_pool(pool)
        address = machine.external_address or machine.internal_address
        return Target(address, machine.name, pool.roles, (machine.internal_address,), labels, pool.taints, pool.name, machine.provider_id)

    async def connect(self, ssh: SshClient, target: Target, seconds: float) -> Connection:
        """Log in to a machine. One that is new, or was just started, has some seconds to boot. Raises Unreachable."""
        remembered = self.files.known_hosts(target.name)
        is_booting = target.name in self._launched or not remembered.exists()
        async for _ in Attempts(seconds if is_booting else 0, POLL_SECONDS):
            try:
                return await self._login(ssh, target, remembered, is_booting=is_booting)
            except (Unreachable, ScriptFailed) as error:
                failure = error
        raise Unreachable(f"{failure}. Check that machines.allowFrom has your address, and the machine's console") from failure

    async def _login(self, ssh: SshClient, target: Target, remembered: Path, *, is_booting: bool) -> Connection:
        """A console's output does not keep the keys for ever, so those of the last login stand in."""
        keys = await in_thread(partial(self.provisioner.host_keys, self.machines[target.name]))
        if not keys and not remembered.exists():
            raise Unreachable("the cloud has not published its SSH host keys")
        lines = "".join(f"{target.name} {key}\n" for key in keys).encode() or remembered.read_bytes()
        known_hosts = ssh.directory / f"{target.name}.keys"
        known_hosts.write_bytes(lines)
        options = ["-l", self._user, path_option("IdentityFile", self._identity), "-oIdentitiesOnly=yes", "-oCheckHostIP=no"]
        options += [path_option("UserKnownHostsFile", known_hosts), "-oGlobalKnownHostsFile=/dev/null", f"-oHostKeyAlias={target.name}"]
        connection = await ssh.connect(target.address, options)
        if is_booting:
            await connection.read(AWAIT_CLOUD_INIT)
        atomic_files.write(remembered, lines)
        return connection

    async def _launch(self, joined: Collection[str], launch: Launch) -> None:
        if launch.existing is None:
            self.files.known_hosts(launch.name).unlink(missing_ok=True)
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
