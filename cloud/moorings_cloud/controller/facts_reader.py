"""Reads the cloud's facts before their time when something is missing from them, such as an address that was reserved a moment ago."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

from .context import Cloud


class FactsReader:
    """take: is given what was read."""

    def __init__(self, cloud: Cloud, take: Callable[[Any], None]) -> None:
        self._cloud = cloud
        self._take = take
        self._reading = asyncio.Lock()
        self._read_at = 0.0

    async def read(self, since: float) -> None:
        """Return once a read has ended that began after `since` (of time.monotonic). Those who wait share one. Raises CloudError."""
        async with self._reading:
            if self._read_at <= since:
                begun = time.monotonic()
                self._take(await self._cloud.stacks.call(self._cloud.provider.read_facts))
                self._read_at = begun
