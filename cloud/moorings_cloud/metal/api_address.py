"""Holds `server.address` on one ready server, by the election and the announcements of load balancer addresses. It needs no API.

The holder has the address on its loopback link, for a few seconds at a time. So the kernel drops it if the server is killed or hangs,
and stops answering ARP for it. Source: ip-address(8), valid_lft.
"""

import asyncio
import hashlib
from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_interface

from moorings_core.config.shared_address import HEARTBEAT_PORT
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import messages
from moorings_core.ports.errors import MooringsError

from .layer2 import Layer2
from .links import HostLink, read_links
from .pools import parsed

LOOPBACK = 1
LEASE_SECONDS = 3
RENEW_SECONDS = 0.25


async def hold(address: str, own: str, is_ready: Callable[[], bool]) -> None:
    """Compete for the address while this server is ready, until cancelled. own: the server's. Raises MooringsError, OSError."""
    found = _link_of(address)
    leased = ip_interface(address)
    with rtnetlink.connect() as kernel:

        def lease(_: str) -> None:
            kernel.apply([messages.lease_address(LOOPBACK, leased, LEASE_SECONDS)])

        def drop(_: str) -> None:
            kernel.apply([messages.delete_address(LOOPBACK, leased)])

        on_link = [str(each.ip) for each in found.addresses if each.version == leased.version]
        election = Layer2(own, on_link, lease, link=found.link, left=drop, port=HEARTBEAT_PORT)
        try:
            async with asyncio.TaskGroup() as tasks:
                # The key only keeps clusters apart. A host that could forge a heartbeat could also forge an announcement.
                tasks.create_task(election.run(hashlib.sha256(address.encode()).digest()))
                while True:
                    if is_ready():
                        election.want(address, address)
                    else:
                        election.unwant(address)
                    if address in election.ownership.mine:
                        lease(address)
                    await asyncio.sleep(RENEW_SECONDS)
        finally:
            with suppress(MooringsError, OSError):
                drop(address)


def _link_of(address: str) -> HostLink:
    for link in read_links((), None).values():
        if any(parsed(address) == each.ip for each in link.addresses):
            raise MooringsError(f"server.address {address} is an address of {link.link.name}: choose a free one")
        if any(parsed(address) in each.network for each in link.addresses):
            return link
    raise MooringsError(f"server.address {address} is in the subnet of none of this server's links")
