"""Finds node ports that another program holds. An HAProxy that can't bind one pauses all listeners of its predecessor, and then fails.

Source: HAProxy 2.6's management.txt, section 4; socket(7), SO_REUSEPORT.
"""

from __future__ import annotations

import errno
import socket
from collections.abc import Iterable, Sequence


def taken_ports(addresses: Sequence[str], ports: Iterable[int]) -> frozenset[int]:
    """Return the TCP ports that HAProxy could not bind on one of the addresses."""
    return frozenset(port for port in ports if not all(_can_bind(address, port) for address in addresses))


def _can_bind(address: str, port: int) -> bool:
    """With HAProxy's options, so its own listeners don't count. The probe never listens, so it takes none of their connections."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        try:
            probe.bind((address, port))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
    return True
