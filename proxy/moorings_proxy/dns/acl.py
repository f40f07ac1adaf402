"""Access control list of a node's DNS server and its metrics: the cluster, and ranges from the cluster file.

The sockets are at the node's address, as the EndpointSlice says, so everything that reaches the node reaches them. Source: RFC 5358 (open
resolvers reflect attacks).
"""

import ipaddress
import socket
import time
from collections.abc import Callable, Iterable

from moorings_core.base.log import get_logger

log = get_logger(__name__)
OpenSocket = Callable[[int, int], socket.socket]
"""Opens a socket of a family and kind; not always in the namespace of the caller."""
MAX_CACHED_CLIENTS = 4096
LOG_EVERY = 60.0
"""Seconds between two log events about refused clients: their addresses can be forged"""


class ClientAcl:
    """Decides by address whether a client is allowed; decisions are cached until `forget`."""

    def __init__(
        self, what: str, setting: str, ranges: Iterable[str], is_node: Callable[[str], bool], open_socket: OpenSocket = socket.socket
    ) -> None:
        """what: the service's name for the log; setting: the field of the cluster file that allows more."""
        self._what, self.setting = what, setting
        self._ranges = {ipaddress.ip_network(cidr, strict=False) for cidr in ranges}
        self._configured: set[ipaddress.IPv4Network | ipaddress.IPv6Network] = set()
        self._is_node, self._open_socket = is_node, open_socket
        self._logged = -LOG_EVERY
        self.known: dict[str, bool] = {}

    def add(self, ranges: Iterable[str]) -> None:
        """Allow further ranges."""
        self._ranges |= {ipaddress.ip_network(cidr, strict=False) for cidr in ranges}
        self.forget()

    def use(self, ranges: Iterable[str]) -> None:
        """Replace the cluster's ranges, and those that were added."""
        self._ranges = {ipaddress.ip_network(cidr, strict=False) for cidr in ranges}
        self.forget()

    def configure(self, ranges: Iterable[str]) -> None:
        """Replace the ranges that the setting allows."""
        self._configured = {ipaddress.ip_network(cidr, strict=False) for cidr in ranges}
        self.forget()

    @property
    def cidrs(self) -> list[str]:
        """All allowed ranges."""
        return sorted(map(str, self._ranges | self._configured))

    def forget(self) -> None:
        """Clear the cache: addresses of nodes may have changed."""
        self.known.clear()

    def allows(self, address: str) -> bool:
        """Whether a client is allowed."""
        found = self.known.get(address)
        if found is None:
            if len(self.known) >= MAX_CACHED_CLIENTS:
                self.forget()
            found = self.known[address] = self._look(address)
            if not found:
                self._log(address)
        return found

    def _look(self, text: str) -> bool:
        address = ipaddress.ip_address(text.partition("%")[0])
        return (
            address.is_loopback
            or any(address in network for network in (*self._ranges, *self._configured))
            or self._is_node(str(address))
            or _is_own(str(address), self._open_socket)
        )

    def _log(self, address: str) -> None:
        now = time.monotonic()
        if now - self._logged >= LOG_EVERY:
            self._logged = now
            log.warning("refused a client outside of the cluster", service=self._what, client=address, help=f"{self.setting} allows it")


def _is_own(address: str, open_socket: OpenSocket) -> bool:
    """Whether an address is the node's own: the kernel would send from it to itself. Nothing is sent."""
    try:
        with open_socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.connect((address, 9))
            return str(sock.getsockname()[0]) == address
    except OSError:
        return False
