"""Restarts the server, the agent or containerd of a lab's node."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable

from moorings_core import patience

from .lab import LabTimeout
from .layout import Layout
from .node import node_processes

POLL_SECONDS = 0.05
GRACE_SECONDS = 15.0
"""A program whose event loop is blocked never handles SIGTERM."""


async def restart(layout: Layout, node: str, program: str, timeout: float, is_ready: Callable[[], bool] = lambda: True) -> None:
    """End a program, and wait until the node's PID 1 has started it again and `is_ready` holds. Raises LabTimeout."""
    pid = node_processes.program_of(layout, node, program)
    await _end(layout, node, program, pid)
    try:
        async with patience.timeout(timeout):
            while node_processes.program_of(layout, node, program) in (0, pid) or not is_ready():
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise LabTimeout(f"{node}: its {program} has not restarted after {timeout:g}s. Next: moorings logs {layout.name}/{node}") from None


async def _end(layout: Layout, node: str, program: str, pid: int) -> None:
    node_processes.send(pid, signal.SIGTERM)
    grace = patience.Deadline(GRACE_SECONDS)
    while pid and node_processes.program_of(layout, node, program) == pid:
        if grace.has_passed:
            node_processes.send(pid, signal.SIGKILL)
            return
        await asyncio.sleep(POLL_SECONDS)
