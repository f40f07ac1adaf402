"""Devices of the kernel's WireGuard module.

pyroute2 configures them in a child process that ends after each use: imported here, it would add 17 MB to an agent for good.
"""

import errno
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import RtnetlinkError

from .control import Control

KIND = "wireguard"


def create(name: str) -> bool:
    """Create a device; return False if the kernel has no such module. Raises RtnetlinkError."""
    try:
        with rtnetlink.connect() as connection:
            connection.apply([rtnetlink.add_link(name, KIND)])
    except RtnetlinkError as error:
        if error.errno != errno.EOPNOTSUPP:
            raise
        return False
    return True


@contextmanager
def control(name: str) -> Iterator[Control]:
    """Connect to a device in the calling thread's network namespace. Keys pass a socket, never the command line. Raises OSError."""
    ours, theirs = socket.socketpair()
    with ours:
        with theirs:
            command = [sys.executable, "-P", "-m", f"{__package__}.module_process", name]
            process = subprocess.Popen(command, stdin=theirs.fileno(), stdout=theirs.fileno())
        try:
            yield Control(ours)
        finally:
            process.kill()
            process.wait()
