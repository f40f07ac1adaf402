"""Brings the processes of a running lab to the installed code, as part of `up`. Pods, containerd and the nodes' PID 1 keep running."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say, step
from moorings_core.clusters.restarts import code_stamp
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.kubernetes.store import active_store
from moorings_labs import platform_record, program_restart
from moorings_labs.access.port_publishing import FORWARDER
from moorings_labs.lab import Lab, LabError
from moorings_labs.layout import DAEMON, Layout
from moorings_labs.links.shaper import Shaper
from moorings_labs.node import interpreter, node_processes
from moorings_labs.node.node_files import NodePlan

from . import agent_upgrade, api_readiness, running_release

DAEMONS = (platform_record.DAEMON, DAEMON, FORWARDER)
POLL_SECONDS = 0.1
START_SECONDS = 20.0
"""A program that has neither a stamp nor a port after this time is broken, and no longer starting"""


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

    Each is well before the next one ends, also if an earlier call restarted it: otherwise every repetition would spread broken code
    to one more node. Servers are first, since an agent may need rights or kinds that earlier ones lack.
    """
    stamp = code_stamp.installed()
    name = lab.state.name
    programs = [Program(plan, "server") for plan in plans if plan.is_server] + [Program(plan, "agent") for plan in plans if plan.is_node]
    await _wait_until_started(programs)
    outdated = [program for program in programs if program.stamp != stamp]
    if any(program.name == "server" and _has_store_in_memory(lab, program.plan) for program in outdated):
        advice = f"To start again with an empty store: `moorings down {name}`, then the `moorings up` that created the lab"
        raise _left_behind(outdated, "the store is in memory, so a restart of the server loses all objects", advice)
    first_agent = next((program for program in outdated if program.name == "agent"), None)
    current = [program for program in programs if program not in outdated]
    for position, program in enumerate(outdated):
        if program is first_agent:  # the first check could not read the agents' release if no server answered
            await api_readiness.wait(lab, [], timeout)
            await asyncio.to_thread(running_release.require_supported, lab)
        try:
            await asyncio.to_thread(interpreter.adopt, program.plan, program.name, stamp)
        except interpreter.OtherInstallation as error:
            advice = f"To restart them with their pods: `moorings node poweroff {name}/NODE` for each, then `moorings up {name}`"
            raise _left_behind(outdated[position:], str(error), advice) from error
        if servers := _nodes_of(current, "server"):
            await api_readiness.wait(lab, servers, timeout)
        if program.name == "agent":
            await agent_upgrade.require_no_worse(lab, _nodes_of(current, "agent"), _nodes_of(outdated[position:], "agent"), timeout)
        with step(f"{program.node}: restarting the {program.name} with the installed code"):
            await _restart(lab, program, timeout)


async def _wait_until_started(programs: Sequence[Program]) -> None:
    """A program gets its stamp after its imports."""
    deadline = patience.Deadline(START_SECONDS)
    for program in programs:
        async for _ in Attempts(deadline, POLL_SECONDS):
            if program.stamp or program.is_listening():
                break


def _has_store_in_memory(lab: Lab, server: NodePlan) -> bool:
    return active_store.load(server.root / "server", lab.config.server.store).backend == "memory"


def _nodes_of(programs: Sequence[Program], name: str) -> list[str]:
    return [program.node for program in programs if program.name == name]


def _left_behind(programs: Sequence[Program], reason: str, advice: str) -> LabError:
    nodes = ", ".join(dict.fromkeys(program.node for program in programs))
    return LabError(f"other code keeps running on {nodes}: {reason}\n{advice}")


async def _restart(lab: Lab, program: Program, timeout: float) -> None:
    if program.name == "server":
        await program_restart.restart(lab.layout, program.node, program.name, timeout, program.is_listening)
        await api_readiness.wait(lab, [program.node], timeout)
    else:
        restart = asyncio.create_task(_restart_agent(lab, program, timeout))
        try:
            await asyncio.shield(restart)
        except asyncio.CancelledError:
            say(f"waiting for the agent of {program.node}, so that its pods are not evicted; interrupt again to stop at once")
            with suppress(LabError):
                await restart
            raise


async def _restart_agent(lab: Lab, program: Program, timeout: float) -> None:
    async with agent_upgrade.supervised(lab, program.node, timeout):
        await program_restart.restart(lab.layout, program.node, program.name, timeout, program.is_listening)
