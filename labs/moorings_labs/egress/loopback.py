"""The names of the machine's loopback. Inside a node they would mean that node. Source: hosts(5); RFC 6761, 6.3."""

import socket
from contextlib import suppress
from functools import cache
from ipaddress import ip_address
from pathlib import Path

from moorings_labs.rootless import outside

HOSTS = Path("/etc/hosts")
ADDRESSES = ("127.0.0.1", "::1")
MAX_ALIASES = 32
"""Ad blockers list thousands"""


@cache
def aliases() -> list[str]:
    """Return the first names that /etc/hosts gives a loopback address."""
    names: list[str] = []
    for line in HOSTS.read_text(errors="replace").lower().splitlines():
        address, *hosts = line.partition("#")[0].split() or [""]
        if address == "::1" or address.startswith("127."):
            names += [host for host in hosts if "/" not in host]
    return list(dict.fromkeys(names))[:MAX_ALIASES]


def is_loopback(host: str) -> bool:
    """Whether a name or address means the loopback interface."""
    try:
        address = ip_address(host)
    except ValueError:
        return host.rpartition(".")[2] == "localhost" or host in aliases()
    return address.is_loopback or address.is_unspecified


def listens(port: int) -> bool:
    """Whether a server accepts connections at a port of the loopback. Blocks."""
    for address in ADDRESSES:
        with suppress(OSError), outside.open_socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
            probe.settimeout(1)
            probe.connect((address, port))
            return True
    return False
