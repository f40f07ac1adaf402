"""Reports the node's BGP sessions that are down, whichever component has asked for them."""

import asyncio
from functools import partial
from pathlib import Path

from moorings_core.base.monitoring.problem_watch import watch

from .daemon import Bird

INTERVAL_SECONDS = 10.0


async def watch_sessions(directory: Path) -> None:
    """Watch the bird that has its files in a directory, until cancelled."""
    await watch("bgp", partial(_problem, Bird(directory)), INTERVAL_SECONDS)


async def _problem(bird: Bird) -> str:
    if routers := await asyncio.to_thread(bird.routers_without_session):
        return f"no session with {', '.join(routers)}: check the router, the path to its TCP port 179, the AS numbers and the password"
    return ""
