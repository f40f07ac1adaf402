"""Removes the nodes that have left the file: their pods move away, then the machine or the installation goes, then the Node."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from moorings_core.client import drain
from moorings_core.client.http import HttpClient
from moorings_core.component_helpers.node_conditions import is_ready
from moorings_core.operations.nodes import node_removal
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object
from moorings_core.terminal.progress import say

from . import host_setup
from .errors import Refused
from .growth import Growth
from .hosts import Host, Target
from .inventory import update_inventory
from .nodes import read_nodes
from .parallel import for_all
from .session import Session


def leaving_names(growth: Growth) -> list[str]:
    """Return the nodes and machines that the file no longer has. Nodes that were joined by hand are not among them."""
    staying = {*(host.name for host in growth.hosts), *growth.absent, *(launch.name for launch in growth.pools.launches)}
    return sorted({*growth.inventory, *(machine.name for machine in growth.pools.surplus)} - staying)


class Shrinking:
    """`inspect` checks that all can be removed, `run` removes them."""

    def __init__(self, session: Session, growth: Growth, client: HttpClient) -> None:
        self._session = session
        self._growth = growth
        self._client = client
        self.names = leaving_names(growth)
        self._nodes: dict[str, Object] = {}
        self._hosts: dict[str, Host] = {}

    async def inspect(self) -> None:
        """Changes nothing. Raises DrainRefused if pods or data would be lost, and Refused for a running node that can't be reached."""
        self._nodes = await read_nodes(self._client)
        for name in self.names:
            for loss in (await drain.checked_plan(self._client, name, force=self._session.options.force)).losses:
                say(f"warning: removing {name} loses {loss}")
        if self._session.cloud is None:
            await self._reach([Target(self._growth.inventory[name].address, name) for name in self.names])

    async def run(self) -> None:
        """All are cordoned first, so that no pod moves to another one of them. Raises StepFailed."""
        cordoned = [name for name in self.names if await drain.cordon(self._client, name)]
        try:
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
            if self._is_running(name):
                raise Refused(f"{name} runs, but can't be uninstalled ({reason}): correct that, or switch it off. Nothing was changed")
            say(f"warning: {name} is removed from the cluster only ({reason}): if it comes back, run `moorings uninstall` on it")

    def _is_running(self, name: str) -> bool:
        return name in self._nodes and is_ready(self._nodes[name])

    async def _remove(self, name: str) -> None:
        options = self._session.options
        cloud = self._session.cloud
        host = self._hosts.get(name)
        has_agent = "agent" in host.facts.active if host else cloud is not None and name in cloud.machines
        await drain.drain(
            self._client, name, options.timeout, running=has_agent and self._is_running(name), force=options.force, report=say
        )
        if cloud and name in cloud.machines:
            await cloud.delete_machine(cloud.machines[name])
        elif host:
            await host_setup.uninstall(host, delete_data=False)
        await node_removal.delete_node(self._client, name, options.timeout)
        await update_inventory(self._client, {name: None})
