"""The backend `external`: runs the program of any CSI driver alongside the agent, and registers it there.

    storage: [{name: other, backend: external, parameters: {driver: NAME, command: [PROGRAM, "{socket}", ...], attach: true}}]

In the command {socket}, {node} and {root} (a directory of the node's own) are filled in. The program is started again when it ends,
and ends with the agent, however that does.
"""

from __future__ import annotations

import asyncio
import errno
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from moorings_core.base.polling import Attempts
from moorings_core.kernel import parent_death_signal
from moorings_core.ports.node import NodeContext

from .errors import StorageError
from .registration import registered
from .server import STOP_GRACE

SOCKET_SECONDS = 30.0
POLL_SECONDS = 0.05


@dataclass(frozen=True, slots=True)
class ExternalDriver:
    """A driver's program as a NodeComponent."""

    driver: str
    command: Sequence[str]
    socket: Path
    registry: Path

    async def run(self) -> None:
        """Run the program and tell the agent of it, until cancelled. Raises StorageError when it ends or never serves."""
        self.socket.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        self.socket.unlink(missing_ok=True)
        try:
            process = await start(self.command)
        except OSError as error:
            raise StorageError(f"driver {self.driver}: {self.command[0]}: {error.strerror}") from error
        try:
            await self._wait_for_socket(process)
            async with registered(self.driver, self.socket, self.registry):
                code = await process.wait()
            raise StorageError(f"driver {self.driver} exited with {code}")
        finally:
            await end(process)

    async def _wait_for_socket(self, process: asyncio.subprocess.Process) -> None:
        async for _ in Attempts(SOCKET_SECONDS, POLL_SECONDS):
            if self.socket.exists():
                return
            if process.returncode is not None:
                raise StorageError(f"driver {self.driver} exited with {process.returncode} before it listened on {self.socket}")
        raise StorageError(f"driver {self.driver} is not listening on {self.socket} after {SOCKET_SECONDS:g} s")


async def start(command: Sequence[str]) -> asyncio.subprocess.Process:
    """Start a program that is killed with this process: two of them on the same volumes would destroy them. Raises OSError."""
    program = shutil.which(command[0])
    if program is None:
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), command[0])
    return await asyncio.create_subprocess_exec(*parent_death_signal.tied([program, *command[1:]]))


async def end(process: asyncio.subprocess.Process) -> None:
    """Ask a program that runs to end, and end it when it does not."""
    if process.returncode is not None:
        return
    process.terminate()
    try:
        async with asyncio.timeout(STOP_GRACE):
            await process.wait()
    except TimeoutError:
        process.kill()
        await process.wait()


def create(context: NodeContext, parameters: Mapping[str, Any]) -> ExternalDriver:
    """Return a driver's program for a node. Raises StorageError where the cluster file lacks its name or command."""
    driver, command = str(parameters.get("driver") or ""), parameters.get("command")
    if not driver or not isinstance(command, list) or not command:
        raise StorageError("storage backend external: parameters need `driver` (its name) and `command` (a list)")
    socket, root = context.sockets / "plugins" / driver / "csi.sock", context.root / "volumes" / driver
    root.mkdir(parents=True, exist_ok=True, mode=0o700)
    words = {"socket": str(socket), "node": context.name, "root": str(root)}
    return ExternalDriver(driver, [str(word).format(**words) for word in command], socket, context.sockets / "plugins_registry")
