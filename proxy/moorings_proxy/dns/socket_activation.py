"""Socket activation: the supervisor keeps the DNS sockets open across restarts, so that no query is lost meanwhile.

Source: sd_listen_fds(3), systemd.socket(5) with FileDescriptorName=dns.
"""

import os
import socket
from collections.abc import Sequence

from moorings_core.ports.dns import SOCKETS as NAME

FIRST = 3


def activated_socket(kind: int, address: str, port: int, kept: Sequence[socket.socket] = ()) -> socket.socket | None:
    """Return a duplicate of the activated or kept socket that is bound to an address and port; None without one."""
    for held in (*_held(), *(sock.fileno() for sock in kept)):
        found = socket.socket(fileno=os.dup(held))
        if found.type == kind and found.getsockname()[:2] == (address, port):
            return found
        found.close()
    return None


def _held() -> list[int]:
    if os.environ.get("LISTEN_PID") != str(os.getpid()):
        return []
    names = os.environ.get("LISTEN_FDNAMES", "").split(":")
    held = [FIRST + number for number, name in enumerate(names) if name == NAME]
    for descriptor in held:
        os.set_inheritable(descriptor, False)
    return held
