"""What has to happen through a cloud's API before SSH can tell anything: a firewall that admits the user, and servers that run."""

from collections.abc import Sequence

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.ports.machines import SERVER
from moorings_core.ports.provisioning import CloudResource, MachineState

from .infrastructure_steps import launch_step, resource_step
from .pools import Launch, PoolPlan
from .session import Session, Survey


class CloudAccess:
    """SSH is tried first: while it works, the firewall changes only with the rest of a plan, whose losses are then known."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._stopped: list[Launch] = []
        self._is_repaired = False
        self._has_warned = False
        self.infrastructure: Sequence[CloudResource] = ()
        self.is_missing = False

    async def survey(self) -> Survey:
        """Read the listed hosts, or all running machines, and set `is_missing`. Raises MooringsError."""
        session = self._session
        cloud = session.cloud
        if cloud is None:
            return await session.survey(session.listed_targets())
        pools = await in_thread(cloud.plan)
        if cloud.exists and cloud.unreachable_zones and not self._has_warned:
            self._has_warned = True
            advice = "as soon as it is back, `moorings apply` deletes those that were replaced"
            say(f"warning: the cloud can't list {', '.join(cloud.unreachable_zones)}, so any machines there count as lost; {advice}")
        self.infrastructure = await in_thread(cloud.provisioner.plan)
        self._stopped = [launch for launch in pools.launches if launch.existing and SERVER in launch.pool.roles]
        if self._stopped:
            self.is_missing = True
            return Survey()
        running = [machine for machine in cloud.machines.values() if machine.state == MachineState.RUNNING]
        survey = await session.survey(list(map(cloud.target, running)))
        is_locked_out = bool(self.infrastructure and running) and not survey.hosts and not self._is_repaired
        self.is_missing = is_locked_out or any(SERVER in machine.roles for machine in running if machine.name in cloud.logins.keyless)
        return survey

    def plan(self) -> list[PlanStep]:
        """Return the steps of `repair`."""
        assert self._session.cloud
        keys = [PlanStep(f"machine {name}", "add your SSH key", Method.LIVE) for name in sorted(self._session.cloud.logins.keyless)]
        rest = PlanStep("hosts", "inspected once SSH reaches the servers", Method.LATER)
        return [*map(resource_step, self.infrastructure), *map(launch_step, self._stopped), *keys, rest]

    async def repair(self) -> None:
        """Correct the infrastructure, and start the servers' machines. Raises MooringsError."""
        cloud = self._session.cloud
        assert cloud
        with step("network, firewall and identity"):
            await cloud.ensure_infrastructure()
        if self.infrastructure:
            cloud.logins.expect_change(cloud.machines)
        await cloud.launch(PoolPlan(launches=self._stopped))
        self._is_repaired = True
