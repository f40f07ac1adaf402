"""Runs what protects a node's pods while its agent can't start their backends yet.

An entry point of the group moorings.safeguard is `async hold(run)`, with the agent's directory for this boot. It runs until cancelled.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base.entry_points import entry_points
from moorings_core.base.log import get_logger
from moorings_core.swaps.node_loop import cancel_tasks

log = get_logger(__name__)
GROUP = "moorings.safeguard"
DELAY_SECONDS = 0.5
"""A usual start is over sooner, and does not pay for them"""


@asynccontextmanager
async def held(run: Path) -> AsyncIterator[None]:
    """Run all safeguards during a block."""
    task = asyncio.create_task(_hold(run))
    try:
        yield
    finally:
        await cancel_tasks([task])


async def _hold(run: Path) -> None:
    await asyncio.sleep(DELAY_SECONDS)
    try:
        async with asyncio.TaskGroup() as tasks:
            for entry in entry_points(GROUP).values():
                tasks.create_task(entry.load()(run))
    except Exception:  # they must not keep the agent from starting
        log.exception("protecting the node's pods during the start failed")
