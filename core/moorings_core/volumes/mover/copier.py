"""The copier process of a mover (`volumes.copier`), from the agent's side. It ends with the agent."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress

from moorings_core.base.limits import MAX_MOVER_MESSAGE_BYTES
from moorings_core.kernel.parent_death_signal import tied
from moorings_core.ports.objects import Object
from moorings_core.volumes.copier.errors import CopyFailed, CopyInterrupted, TargetFull, TargetTooSmall, TargetUnfit

ERRORS = {kind.__name__: kind for kind in (CopyFailed, CopyInterrupted, TargetFull, TargetTooSmall, TargetUnfit)}


class Copier:
    """A running copier. Calls raise CopyFailed, CopyInterrupted."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process

    def send(self, message: Object) -> None:
        """Give it an order."""
        assert self._process.stdin is not None
        if not self._process.stdin.is_closing():  # `answer` tells why it has ended
            self._process.stdin.write(json.dumps(message).encode() + b"\n")

    async def answer(self) -> Object:
        """Return what it says next."""
        assert self._process.stdout is not None
        line = await self._process.stdout.readline()
        if not line.endswith(b"\n"):
            raise CopyInterrupted(f"the copier exited with code {await self._process.wait()}")
        message: Object = json.loads(line)
        if "error" in message:
            raise ERRORS[message["kind"]](message["error"])
        return message

    async def round(self, order: Object, report: Callable[[Object], Awaitable[None]]) -> Object:
        """Have one round done, and return its figures."""
        self.send(order)
        while "progress" in (message := await self.answer()):
            await report(message["progress"])
        result: Object = message["result"]
        return result


@asynccontextmanager
async def copier(order: Object) -> AsyncIterator[Copier]:
    """Start a copier; after the block it has ended, and has no volume open."""
    command = tied([sys.executable, "-m", "moorings_core.volumes.copier"])
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, limit=MAX_MOVER_MESSAGE_BYTES)
    try:
        started = Copier(process)
        started.send(order)
        yield started
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()
