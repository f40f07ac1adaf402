"""Starts, asks and stops the relay. It is known by its socket, so no stale process ID is ever signalled."""

import json
import os
import signal
import socket
import struct
import sys
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.polling import poll
from moorings_core.clusters.restarts import code_stamp
from moorings_core.kernel import proc_files

from .directions import Counters
from .ends import LinkError

SOCKET = "relay.sock"
LOG = "relay.log"
MESSAGE_BYTES = 4096
TIMEOUT_SECONDS = 30
POLL_SECONDS = 0.005


def pid(directory: Path) -> int:
    """Return the relay's process ID, 0 if it does not run. Source: unix(7), SO_PEERCRED."""
    with _socket() as client:
        try:
            client.connect(str(directory / SOCKET))
        except (FileNotFoundError, ConnectionRefusedError):
            return 0
        return int(struct.unpack("3i", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0])


def start(directory: Path) -> None:
    """Start the relay, and wait until it serves the recorded directions. Raises LinkError.

    It stays in the caller's cgroup, because a new one has no real-time budget. Source: the kernel's sched-rt-group.rst.
    """
    (directory / SOCKET).unlink(missing_ok=True)
    with _socket() as listener, (directory / LOG).open("ab") as log, code_stamp.mark_for_child() as mark:
        listener.bind(str(directory / SOCKET))
        command = [sys.executable, "-P", "-m", "moorings_labs.links.relay", str(directory)]
        limit = programs.GENEROUS_SECONDS
        programs.run(command, stdin=listener, stdout=log, stderr=log, start_new_session=True, pass_fds=[mark], timeout=limit, check=False)
    poll(lambda: pid(directory), TIMEOUT_SECONDS, POLL_SECONDS)
    follow(directory, "none")


def follow(directory: Path, key: str) -> Counters:
    """Have the relay do what a direction's record says, and return its counters. Raises LinkError."""
    try:
        with _socket() as client:
            client.connect(str(directory / SOCKET))
            client.send(key.encode())
            answer = json.loads(client.recv(MESSAGE_BYTES))
    except (OSError, ValueError) as error:
        raise LinkError(f"the relay that shapes links does not answer ({error}): see {directory / LOG}") from None
    if isinstance(answer, str):
        raise LinkError(answer)
    return Counters(*answer)


def stop(directory: Path) -> None:
    """End the relay if it runs, and wait for that. Raises LinkError."""
    if process := pid(directory):
        with suppress(ProcessLookupError):
            os.kill(process, signal.SIGKILL)
        if not poll(lambda: not proc_files.start_time(process), TIMEOUT_SECONDS, POLL_SECONDS):
            raise LinkError(f"the relay that shapes links, process {process}, does not exit")
    (directory / SOCKET).unlink(missing_ok=True)


def _socket() -> socket.socket:
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    sock.settimeout(TIMEOUT_SECONDS)
    return sock
