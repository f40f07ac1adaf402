"""Image puller: limits how many pulls run at once, reports their progress, and ends those for which no data arrives any more."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager, nullcontext

from moorings_core.backoff import Backoff
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.runtime import Credentials, Download, Runtime, RuntimeFailure

LOOK_SECONDS = 5.0
REPORT_FIRST, REPORT_MOST = 10.0, 120.0
"""Seconds between two reports, twice as many each time: an object may have only so many events"""
STALL_SECONDS = 600.0
"""So long nothing may arrive: a runtime reports no progress while it unpacks"""


class ImagePuller:
    """The pulls of one node."""

    def __init__(self, runtime: Runtime, config: KubeletConfig) -> None:
        most = 1 if config.serialize_image_pulls else config.max_parallel_image_pulls
        self._runtime, self._running = runtime, 0
        self._turn: AbstractAsyncContextManager[None] = asyncio.Semaphore(most) if most else nullcontext()

    async def pull(self, name: str, credentials: Credentials | None, report: Callable[[str], None]) -> None:
        """Pull an image when it is its turn; report gets a text about the progress. Raises RuntimeFailure."""
        async with self._turn:
            pulling = asyncio.create_task(self._runtime.pull(name, credentials) if credentials else self._runtime.pull(name))
            self._running += 1
            try:
                await self._follow(pulling, report)
                await pulling
            finally:
                self._running -= 1
                pulling.cancel()
                await asyncio.gather(pulling, return_exceptions=True)

    async def _follow(self, pulling: asyncio.Task[str], report: Callable[[str], None]) -> None:
        """Return when a pull has ended, or the runtime can't tell of its progress: the kubelet has no deadline either."""
        moved = reported = time.monotonic()
        known: Mapping[str, Download] = {}
        pause = REPORT_FIRST
        while not (await asyncio.wait([pulling], timeout=LOOK_SECONDS))[0]:
            try:
                downloads, now = await self._runtime.downloads(), time.monotonic()
            except RuntimeFailure:
                continue
            if downloads is None:
                return
            moved, known = (moved if downloads == known else now), downloads
            if now - moved >= STALL_SECONDS:
                raise RuntimeFailure("DEADLINE_EXCEEDED", f"no data has arrived for {STALL_SECONDS:g}s")
            if downloads and now - reported >= pause:
                report(progress(downloads, self._running))
                reported = now
                pause = Backoff(REPORT_FIRST, REPORT_MOST).after(pause)


def progress(downloads: Mapping[str, Download], pulls: int) -> str:
    """Return how far the unfinished layers are; a runtime does not say which image they are for. Pure."""
    received, size = (sum(part) / (1 << 20) for part in zip(*downloads.values(), strict=True))
    shared = f", for the node's {pulls} pulls together" if pulls > 1 else ""
    return f"{received:.1f} of {size:.1f} MiB of {len(downloads)} unfinished layer{'s' * (len(downloads) > 1)}{shared}"
