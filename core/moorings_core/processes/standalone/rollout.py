"""Waits for the chart's DaemonSets: a swap leaves out a node whose pod has not started yet."""

import asyncio
import time
from collections.abc import Collection

from moorings_core.client.resources import DAEMON_SETS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, status_of

STALL_SECONDS = 120.0
POLL_SECONDS = 0.5


async def wait_for_rollouts(client: Client, namespace: str, names: Collection[str]) -> None:
    """Return when they are complete or have stalled: a node may be down, or a swap may be the repair. Raises ApiError."""
    previous: object = None
    changed = time.monotonic()
    while time.monotonic() - changed < STALL_SECONDS:
        missing = [_missing(await client.get(DAEMON_SETS, name, namespace)) for name in names]
        if not any(missing):
            return
        if missing != previous:
            previous = missing
            changed = time.monotonic()
        await asyncio.sleep(POLL_SECONDS)


def _missing(daemon_set: Object) -> int:
    status = status_of(daemon_set)
    if status.get("observedGeneration") != daemon_set["metadata"]["generation"]:
        return -1
    return int(2 * status["desiredNumberScheduled"] - status.get("updatedNumberScheduled", 0) - status.get("numberReady", 0))
