"""Lets the pod network see a pod's DNS answers before the pod does, for policies by domain name. Both must run in one process.

The network registers a listener for a pod's address. A DNS server awaits it before it sends an answer to that address, and stays in
`servers` while it runs. A server that knows nothing of this is safe: no address is admitted.
"""

from collections.abc import Awaitable, Callable, Mapping
from typing import NamedTuple


class DnsAnswer(NamedTuple):
    """The name that a client asked for, and the addresses that it is given, each with its TTL in seconds."""

    client: str
    name: str
    addresses: Mapping[str, int]


listeners: dict[str, Callable[[DnsAnswer], Awaitable[None]]] = {}
"""By the client's address. A listener raises nothing, and returns within seconds"""
servers: set[object] = set()
