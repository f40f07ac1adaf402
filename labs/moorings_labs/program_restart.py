"""Restarts the server, the agent or containerd of a lab's node."""

import signal
from collections.abc import Callable

from moorings_core.base import patience
from moorings_core.base.polling import Attempts, poll_async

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
    async for _ in Attempts(patience.Deadline(timeout), POLL_SECONDS):
        if node_processes.program_of(layout, node, program) not in (0, pid) and is_ready():
            return
    raise LabTimeout(f"{node}: its {program} has not restarted after {timeout:g}s. Next: moorings logs {layout.name}/{node}")


async def _end(layout: Layout, node: str, program: str, pid: int) -> None:
    node_processes.send(pid, signal.SIGTERM)
    grace = patience.Deadline(GRACE_SECONDS)
    if pid and not await poll_async(lambda: node_processes.program_of(layout, node, program) != pid, grace, POLL_SECONDS):
        node_processes.send(pid, signal.SIGKILL)
