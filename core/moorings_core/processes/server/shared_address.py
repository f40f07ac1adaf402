"""Runs the election for `server.address` in a thread: a busy API would delay its heartbeats, and every move resets connections.

The entry point `metal` of the group moorings.announcer is `async hold(address, own, is_ready)`.
"""

import asyncio
import threading
import time
from collections.abc import Callable

from moorings_core.base.entry_points import entry_points
from moorings_core.ports.errors import MooringsError

GROUP = "moorings.announcer"
LOOK_SECONDS = 0.25
STALL_SECONDS = 4.0
"""For how long the API may be unready or stalled before its server gives the address up. An election in etcd is shorter"""


async def share_address(address: str, advertise: str, bind: str, is_ready: Callable[[], bool]) -> None:
    """Serve until cancelled. Raises MooringsError, OSError."""
    if bind not in ("", "0.0.0.0", "::"):
        raise MooringsError(f"this server listens only on {bind}, so it can't answer at server.address: start it without --bind")
    entry = entry_points(GROUP).get("metal")
    if entry is None:
        raise MooringsError(f"the entry point 'metal' of {GROUP} is missing: install moorings again")
    ready_at = float("-inf")
    has_ended = threading.Event()

    async def hold() -> None:
        holding = asyncio.create_task(entry.load()(address, advertise, lambda: time.monotonic() - ready_at < STALL_SECONDS))
        while not has_ended.is_set():
            if (await asyncio.wait([holding], timeout=LOOK_SECONDS))[0]:
                holding.result()

    thread = asyncio.ensure_future(asyncio.to_thread(lambda: asyncio.run(hold())))
    try:
        while not (await asyncio.wait([thread], timeout=LOOK_SECONDS))[0]:
            if is_ready():
                ready_at = time.monotonic()
        thread.result()
    finally:
        has_ended.set()
        await asyncio.wait([thread])  # it tells the others, who then need not wait for its silence
