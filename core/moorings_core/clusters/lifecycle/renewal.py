"""Brings the machines that differ from their pool in line with it, one at a time.

A server that needs only another type is restarted with it. Any other machine gets a successor, and is then drained and deleted. After an
interruption its pool has one machine too many, and shrinks as usual.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.component_helpers.workload_health import is_expected_to_run, owner_of
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.base.values.taints import parse_taint
from moorings_core.client import drain
from moorings_core.config.machines_checks import server_count
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.machines import NODE, SERVER

from . import server_health
from .account_review import renewal_steps
from .cloud_machines import CloudMachines, NotResized
from .errors import PreflightFailed, StepFailed, listing
from .growth import Growth
from .hosts import by_name
from .pools import labels_of_pool
from .session import Session
from .shrinking import Shrinking


class Renewal:
    """`plan` says what it costs, and `run` does it. The API may be on another machine afterwards."""

    def __init__(self, session: Session, cloud: CloudMachines) -> None:
        self._session = session
        self._cloud = cloud
        self._options = session.options
        self._resized: set[str] = set()
        self.names: list[str] = []

    async def plan(self, growth: Growth) -> list[PlanStep]:
        """Return a step for each machine. Changes nothing. Raises MooringsError."""
        cloud = self._cloud
        deviations = await in_thread(cloud.deviations)
        self.names = sorted(deviations.keys() - set(growth.leaving), key=lambda name: (SERVER not in cloud.machines[name].roles, name))
        if not self.names:
            return []
        self._resized = {name for name in self.names if await in_thread(partial(cloud.is_resizable, cloud.machines[name]))}
        replaced = [name for name in self.names if name not in self._resized]
        placement = await growth.placement()
        steps = {name: self._resize_step(name, placement, growth.leaving) for name in self._resized}
        for launch in (await in_thread(partial(cloud.plan, replaced))).launches:
            if NODE in launch.pool.roles:
                placement.expect(launch.name, labels_of_pool(launch.pool), list(map(parse_taint, launch.pool.taints)), launch.zones[0])
        steps |= {name: self._replacement_step(name, placement, [*growth.leaving, *replaced]) for name in replaced}
        renewals = [replace(steps[name], change=f"{steps[name].change}: it has {', '.join(deviations[name])}") for name in self.names]
        resized = [cloud.machines[name] for name in self.names if name in self._resized]
        return [*renewals, *await in_thread(partial(renewal_steps, cloud, resized, [cloud.machines[name] for name in replaced]))]

    async def run(self) -> None:
        """Stop at the first machine that fails. Raises MooringsError."""
        for name in self.names:
            renew = self._resize if name in self._resized else self._replace
            try:
                await renew(name)
            except PreflightFailed as error:  # it is no refusal, because machines may have been restarted or replaced by now
                raise StepFailed(listing(f"the renewal of {name} did not finish", error.problems)) from error

    def _replacement_step(self, name: str, placement: Placement, leaving: Sequence[str]) -> PlanStep:
        machine = [ObjectName("Node", "", name)]
        losses = [Loss(LossKind.NODE, "the machine", machine), *placement.losses([name], leaving)]
        if SERVER in self._cloud.machines[name].roles:
            losses.append(Loss(LossKind.ADDRESS, "the API on", machine, "copies of the kubeconfig may name it"))
        planned = PlanStep(f"machine {name}", "replace", Method.DRAIN, losses=losses, notes=placement.budget_notes([name]))
        return replace(planned, waivers=self._options.waivers, error=drain.DrainRefused)

    def _resize_step(self, name: str, placement: Placement, leaving: Sequence[str] = ()) -> PlanStep:
        """Pods that have no other place wait for the machine, which keeps its disks."""
        losses = placement.losses([name], leaving, for_good=False)
        notes = placement.budget_notes([name])
        method = Method.DRAIN
        of_jobs = placement.job_losses(placement.pods_on([name]))  # a restart ends their pods, as an eviction does
        if any(loss.waiver and loss not in of_jobs for loss in losses) or name not in placement.nodes:
            method = Method.RESTART
            losses = [loss for loss in losses if loss.waiver is Waiver.ALLOW_UNOWNED_PODS or loss in of_jobs]
            if pods := [ObjectName.of("Pod", pod) for pod in placement.pods_on([name]) if is_expected_to_run(pod)]:
                losses.append(Loss(LossKind.POD, "while it restarts, the pods", pods, waiver=Waiver.IGNORE_BUDGETS if notes else None))
            notes = []
        if server_count(self._session.config.machines) == 1:
            losses.append(Loss(LossKind.FUNCTION, "the API, while the only server restarts"))
        return PlanStep(f"machine {name}", "resize", method, losses=losses, notes=notes, waivers=self._options.waivers)

    async def _resize(self, name: str) -> None:
        options = self._options
        growth = await self._inspected()
        client = growth.client
        assert client
        placement = await growth.placement()
        planned = self._resize_step(name, placement)
        Plan(name, [planned]).require_possible(f"{name} was not resized")
        unowned = [pod for pod in placement.pods_on([name]) if is_expected_to_run(pod) and not owner_of(pod)]
        await drain.evict(client, unowned, options.timeout, say)  # the shutdown would end them, so they can't count as healthy
        await server_health.begin(client, options)
        if planned.method is Method.DRAIN:
            say(f"draining {name}")
            await server_health.cordon(client, name)
            try:
                await drain.drain(
                    client, name, options.timeout, running=True, force=False, report=say, waivers=options.waivers, for_good=False
                )
            except drain.DrainRefused:
                await server_health.uncordon(client)
                raise
        await by_name(growth.hosts)[name].connection.change("sync\n")  # a cloud cuts the power of a guest that is slow to shut down
        try:
            await self._restart_resized(name)
        except NotResized as error:
            say(f"warning: {error}")
            await self._resume(growth)
            raise
        await self._resume(growth)

    async def _restart_resized(self, name: str) -> None:
        cloud = self._cloud
        machine = cloud.machines[name]
        with step(f"stopping and resizing {name}"):
            await cloud.resize(machine)
        survey = await self._session.survey([cloud.target(cloud.machines[name])], is_patient=True)
        for _, reason in survey.unreachable:
            raise await cloud.undo_resize(machine, f"it does not boot: {reason}")

    async def _resume(self, growth: Growth) -> None:
        """Wait for the server, uncordon its node, and confirm the workloads' health."""
        await growth.inspect()
        await growth.run()

    async def _replace(self, name: str) -> None:
        say(f"replacing {name}")
        self._cloud.replaced = [name]
        growth = await self._inspected()
        await growth.run()
        deviations = await in_thread(self._cloud.deviations)
        if unfit := sorted(deviations.keys() - set(self.names)):
            raise StepFailed(f"{name} stays, because the new {unfit[0]} has {', '.join(deviations[unfit[0]])}: write that in its pool")
        shrinking = Shrinking(self._session, growth)
        Plan(name, await shrinking.plan()).require_possible(f"{name} stays beside its successor")
        await shrinking.run()
        self._cloud.replaced = []

    async def _inspected(self) -> Growth:
        growth = Growth(self._session, may_retire=True)
        await growth.inspect()
        if growth.client is None or not growth.servers.is_intact:
            raise StepFailed("a server has stopped: repeat this command")
        return growth
