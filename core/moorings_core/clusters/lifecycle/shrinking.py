"""Removes the nodes that have left the file: their pods move away, then the machine or the installation goes, then the Node."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client import drain
from moorings_core.clusters.nodes import node_removal
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object

from . import host_setup
from .errors import Refused
from .growth import Growth
from .hosts import Host, Target
from .inventory import update_inventory
from .liveness import is_alive
from .parallel import for_all
from .session import Session


class Shrinking:
    """`plan` says what the removals cost, and `run` makes them."""

    def __init__(self, session: Session, growth: Growth) -> None:
        assert growth.client
        self._session = session
        self._growth = growth
        self._client = growth.client
        self.names = growth.leaving
        self._nodes: dict[str, Object] = {}
        self._hosts: dict[str, Host] = {}

    async def plan(self) -> list[PlanStep]:
        """Return a step for each pool and each host. Changes nothing. Raises Refused for a running node that can't be reached."""
        if not self.names:
            return []
        cloud = self._session.cloud
        if cloud is None:
            await self._reach([Target(self._growth.inventory[name].address, name) for name in self.names])
        placement = await self._growth.placement()
        self._nodes = placement.nodes
        machines = cloud.machines if cloud else {}
        sizes = Counter(machine.pool for machine in machines.values())
        by_pool = defaultdict(list)
        steps = []
        for name in self.names:
            if name in machines:
                by_pool[machines[name].pool].append(name)
            else:
                steps.append(node_removal.removal_step(name, placement, self.names, self._session.options.waivers))
        for pool, names in by_pool.items():
            subject = "the machines" if len(names) > 1 else "the machine"
            deleted = Loss(LossKind.NODE, subject, [ObjectName("Node", "", name) for name in names])
            losses = [deleted, *placement.losses(names, self.names)]
            change = f"{sizes[pool]} -> {sizes[pool] - len(names)} machines"
            waivers = self._session.options.waivers
            notes = placement.budget_notes(names)
            steps.append(
                PlanStep(f"pool {pool}", change, Method.DRAIN, losses=losses, notes=notes, waivers=waivers, error=drain.DrainRefused)
            )
        return steps

    async def run(self) -> None:
        """Drain one node after the other, and delete none before all workloads run elsewhere. Raises DrainRefused, StepFailed."""
        if holders := [host.name for host in self._growth.servers.holders if host.name in self.names]:
            raise Refused(f"{holders[0]} still holds the cluster's store, and no node was removed: repeat this command")
        # All are cordoned first, so that no pod moves to another one of them.
        cordoned = [name for name in self.names if await drain.cordon(self._client, name)]
        try:
            for name in self.names:
                await self._drain(name)
            async with node_removal.confirmed_removal(self._client, self.names, self._session.options.timeout):
                await for_all("removing nodes", {name: name for name in self.names}, self._remove)
        finally:
            for name in cordoned:
                with suppress(NotFound):
                    await drain.uncordon(self._client, name)

    async def _reach(self, targets: Sequence[Target]) -> None:
        survey = await self._session.survey(targets)
        reasons = {target.name: reason for target, reason in survey.unreachable}
        for host in survey.hosts:
            membership = host.facts.membership
            if membership and (membership.uid, membership.name) == (self._session.uid, host.name):
                self._hosts[host.name] = host
            elif membership or host.facts.units:
                reasons[host.name] = f"{host.target.address} is another host now"
        for name, reason in reasons.items():
            if await is_alive(self._client, name, self._session.options.timeout):
                raise Refused(f"{name} runs, but can't be uninstalled ({reason}): correct that, or switch it off. Nothing was changed")
            say(f"warning: {name} is removed from the cluster only ({reason}): if it comes back, run `moorings uninstall` on it")

    def _is_running(self, name: str) -> bool:
        return name in self._nodes and is_ready(self._nodes[name])

    async def _drain(self, name: str) -> None:
        options = self._session.options
        cloud = self._session.cloud
        host = self._hosts.get(name)
        has_agent = "agent" in host.facts.active if host else cloud is not None and name in cloud.machines
        is_running = has_agent and self._is_running(name)
        if is_running:
            await self._growth.await_ceph(f"{name} was not drained")
        say(f"draining {name}")
        await drain.drain(self._client, name, options.timeout, running=is_running, force=False, report=say, waivers=options.waivers)

    async def _remove(self, name: str) -> None:
        options = self._session.options
        cloud = self._session.cloud
        host = self._hosts.get(name)
        if cloud and name in cloud.machines:
            await cloud.delete_machine(cloud.machines[name])
        elif host:
            await host_setup.uninstall(host, delete_data=False)
        await node_removal.delete_node(self._client, name, options.timeout)
        await update_inventory(self._client, {name: None})
