"""Brings the processes of a running lab to the installed code, as part of `up`. Pods, containerd and the nodes' PID 1 keep running."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from moorings_core import patience, release
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import LEASES, NODES
from moorings_core.component_helpers.node_conditions import is_ready
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.operations.status.cluster_findings import version_of
from moorings_core.ports.errors import ApiError
from moorings_core.restarts import code_stamp
from moorings_core.store import active_store
from moorings_core.terminal.progress import say, step
from moorings_labs import platform_record, program_restart
from moorings_labs.access.port_publishing import FORWARDER
from moorings_labs.lab import Lab, LabTimeout
from moorings_labs.layout import DAEMON, Layout
from moorings_labs.links.shaper import Shaper
from moorings_labs.node import interpreter, node_processes
from moorings_labs.node.node_files import NodePlan

from . import api_readiness

DAEMONS = (platform_record.DAEMON, DAEMON, FORWARDER)
NODE_LEASES = "kube-node-lease"
POLL_SECONDS = 0.1
START_SECONDS = 20.0
"""A program that has neither a stamp nor a port after this time is broken, and no longer starting"""
UNANSWERED = (ApiError, OSError, TimeoutError)


@dataclass(frozen=True, slots=True)
class Program:
    """The server or the agent of a node."""

    plan: NodePlan
    name: str

    @property
    def node(self) -> str:
        """The node's name."""
        return self.plan.node.name

    @property
    def stamp(self) -> str:
        """See `code_stamp.of_process`."""
        return code_stamp.of_process(node_processes.program_of(self.plan.layout, self.node, self.name))

    def is_listening(self) -> bool:
        """Whether it has opened its port."""
        port = self.plan.server_port if self.name == "server" else AGENT_PORT
        return node_processes.is_listening(self.plan.layout, self.node, self.name, port)


async def end_outdated_daemons(layout: Layout) -> None:
    """End the lab's own processes that run other code. The steps of `up` that need them start them again."""
    for name in DAEMONS:
        if code_stamp.is_outdated(node_processes.pid_of(layout, name)):
            await node_processes.kill(layout, name)
    shaper = Shaper(layout.run)
    if code_stamp.is_outdated(shaper.relay_pid()):
        await asyncio.to_thread(shaper.stop)


async def restart_outdated(lab: Lab, plans: Sequence[NodePlan], timeout: float) -> None:
    """Restart the servers, then the agents, of some running nodes that run other code. Raises LabError, LabTimeout, NodeError.

    Each is back before the next one ends. Servers are first, since an agent may need rights or kinds that earlier ones lack.
    """
    stamp = code_stamp.installed()
    programs = [Program(plan, "server") for plan in plans if plan.is_server] + [Program(plan, "agent") for plan in plans if plan.is_node]
    await _wait_until_started(programs)
    outdated = [program for program in programs if program.stamp != stamp]
    if any(program.name == "server" and _has_store_in_memory(lab, program.plan) for program in outdated):
        _warn(lab, outdated, "the store is in memory, so a restart of the server loses all objects")
        return
    for position, program in enumerate(outdated):
        try:
            await asyncio.to_thread(interpreter.adopt, program.plan, program.name, stamp)
        except interpreter.OtherInstallation as error:
            _warn(lab, outdated[position:], str(error))
            return
        with step(f"{program.node}: restarting the {program.name} with the installed code"):
            restart = _restart_server if program.name == "server" else _restart_agent
            await restart(lab, program, timeout)


async def _wait_until_started(programs: Sequence[Program]) -> None:
    """A program gets its stamp after its imports; one of an earlier release only opens its port."""
    with suppress(TimeoutError):
        async with patience.timeout(START_SECONDS):
            for program in programs:
                while not (program.stamp or program.is_listening()):
                    await asyncio.sleep(POLL_SECONDS)


def _has_store_in_memory(lab: Lab, server: NodePlan) -> bool:
    return active_store.load(server.root / "server", lab.config.server.store).backend == "memory"


def _warn(lab: Lab, left: Sequence[Program], reason: str) -> None:
    nodes = ", ".join(dict.fromkeys(program.node for program in left))
    say(f"warning: other code keeps running on {nodes}: {reason}")
    say(f"To restart them with their pods: `moorings node poweroff {lab.state.name}/NODE` for each, then `moorings up {lab.state.name}`")


async def _restart_server(lab: Lab, server: Program, timeout: float) -> None:
    await program_restart.restart(lab.layout, server.node, server.name, timeout, server.is_listening)
    await api_readiness.wait(lab, [server.node], timeout)


async def _restart_agent(lab: Lab, agent: Program, timeout: float) -> None:
    await api_readiness.wait(lab, [], timeout)
    client = HttpClient.from_kubeconfig(lab.layout.kubeconfig)
    renewal = asyncio.create_task(_renew_lease(client, agent.node, lab.config.timing.lease_renew))
    try:
        was_ready = any(map(is_ready, (await client.list(NODES, fields=f"metadata.name={agent.node}")).items))
        await program_restart.restart(lab.layout, agent.node, agent.name, timeout, agent.is_listening)
        await _wait_until_reported(client, agent.node, timeout, needs_ready=was_ready)
    finally:
        renewal.cancel()
        await asyncio.wait([renewal])
        await client.close()


async def _renew_lease(client: HttpClient, node: str, period: float) -> None:
    """Stand in for an agent: with the profile fast, a node that is silent during a slow restart would lose its pods."""
    while True:
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        with suppress(*UNANSWERED):
            await client.patch(LEASES, node, NODE_LEASES, {"spec": {"renewTime": now}})
        await asyncio.sleep(period)


async def _wait_until_reported(client: HttpClient, name: str, timeout: float, *, needs_ready: bool) -> None:
    try:
        async with patience.timeout(timeout):
            while True:
                with suppress(*UNANSWERED):
                    node = await client.get(NODES, name)
                    if version_of(node) == release.VERSION and (is_ready(node) or not needs_ready):
                        return
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise LabTimeout(f"node {name} is not Ready {timeout:g}s after the restart of its agent. Next: moorings logs {name}") from None
