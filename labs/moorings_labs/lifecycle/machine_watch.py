"""Ends a wait for servers or nodes that this machine will never let become Ready.

The trial of the rules would add a fifth to the time of a small lab's start, so it is made only once the nodes are late.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable
from contextlib import asynccontextmanager

from moorings_core.base.tasks import in_background
from moorings_core.clusters.trials import rules
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.access import reachability
from moorings_labs.lab import Lab, LabError
from moorings_labs.node import node_files, node_processes

LATE_SECONDS = 3.0


async def unless_refused(wait: Awaitable[None], config: ClusterConfig) -> None:
    """Await nodes. Raises LabError with the rule and the remedy if the kernel refuses their rules, and what the wait raises."""
    async with _in_background(wait) as waiting:
        await asyncio.wait([waiting], timeout=LATE_SECONDS)
        is_late = not waiting.done() or waiting.exception() is not None
        if is_late and (problem := await asyncio.to_thread(rules.problem, rules.trials_of(config))):
            raise LabError(problem)


async def unless_cut_off(wait: Awaitable[None], lab: Lab) -> None:
    """Await the API. Raises LabError if a server's node has ended, or the machine's firewall hides it, and what the wait raises."""
    async with _in_background(wait) as waiting:
        while not (await asyncio.wait([waiting], timeout=LATE_SECONDS))[0]:
            for server in lab.servers:
                if not node_processes.pid_of(lab.layout, server):
                    raise LabError(f"node {server} has ended; its last lines:\n{node_files.last_lines(lab.layout, server, 'init')}")
            await asyncio.to_thread(reachability.require_unfiltered, lab)


@asynccontextmanager
async def _in_background(wait: Awaitable[None]) -> AsyncIterator[asyncio.Future[None]]:
    """Run a wait beside a block. It is awaited at the block's end, or cancelled if the block raises."""
    async with in_background(wait) as waiting:
        yield waiting
        await waiting
