"""The files through which an agent finds and stops the processes that answer DNS while it is away. See `ports.dns.ReconfigurableDns`."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from moorings_core.base import file_lock
from moorings_core.base.descriptors import short_path

DIRECTORY = "dns"
"""Below the node's `run`"""
SOCKET = "standby.sock"
"""The standby ends when this file is deleted or replaced"""
AGENT_LOCK = "agent.lock"
REPLY_SECONDS = 5.0
_marks = ExitStack()


def mark_agent(run: Path) -> None:
    """Create the standby's directory, and take the lock without which a standby of 0.5.0 would end. Raises OSError.

    The lock lasts until the process exits or is replaced, as the agent's port does.
    """
    directory = run / DIRECTORY
    directory.mkdir(mode=0o700, exist_ok=True)
    (directory / AGENT_LOCK).touch()
    _marks.enter_context(file_lock.shared(directory / AGENT_LOCK))


@contextmanager
def connected(run: Path) -> Iterator[socket.socket]:
    """Yield a blocking connection to the standby. Raises OSError; FileNotFoundError or ConnectionError if none runs."""
    with socket.socket(socket.AF_UNIX) as connection, short_path(run / DIRECTORY) as directory:
        connection.settimeout(REPLY_SECONDS)
        connection.connect(str(directory / SOCKET))
        yield connection


def stop(run: Path) -> None:
    """End the standby of a server that has stopped, and wait until its port is free. Blocks. Raises OSError."""
    path = run / DIRECTORY / SOCKET
    with suppress(FileNotFoundError, ConnectionError), connected(run) as connection:
        path.unlink()
        while connection.recv(1):
            pass
    path.unlink(missing_ok=True)
