"""Monitor of links, addresses, routes and neighbours. Level-triggered: reports that something changed, not what; the listener looks.

Neighbours that the kernel learns by itself are not reported: that goes on as long as there is traffic. Nor are new links of pods
(POD_LINKS): they come in large numbers, and each would wake all listeners. Their deletion or shutdown is reported.
Nor are bird's routes: BGP brings one for each node, and bird repairs them itself.
"""

from __future__ import annotations

import asyncio
import errno
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from moorings_core.kernel.netlink_socket import open_netlink

from . import objects, wire
from .connection import SOL_NETLINK

NETLINK_ADD_MEMBERSHIP = 1
LINK = 1
NEIGH = 3
IPV4_ADDRESS = 5
IPV4_ROUTE = 7
IPV6_ADDRESS = 9
IPV6_ROUTE = 11
BUFFER = 1 << 18
TOLD = 0x40 | 0x80
"""Neighbour states NUD_NOARP and NUD_PERMANENT: static entries. Source: linux/neighbour.h"""


POD_LINKS = 1 << 20
"""Interface indexes of the node's ends of pods' links start here, far above what the kernel gives out by itself."""
IS_POD_LINK = f"& {(1 << 31) - POD_LINKS} != 0"
"""Follows `iif` or `oif` in an nftables rule. The kernel evaluates it inline, unlike `>=`. Source: Linux nf_tables_core.c, nft_do_chain"""
OUT_INTERFACE = 4
"""The attribute RTA_OIF"""
ALL_FLAGS = 0xFFFFFFFF
"""The change mask of a notification about a new link"""


class Monitor:
    """A subscription to the changes of one network namespace."""

    def __init__(self, netns: str | None = None, ignore: Callable[[wire.Message], bool] = lambda message: False) -> None:
        """ignore: says which notifications do not concern the listener."""
        self._socket, self._ignore, self._muted = open_netlink(netns, socket.NETLINK_ROUTE, socket.SOCK_NONBLOCK), ignore, False
        for group in (LINK, NEIGH, IPV4_ADDRESS, IPV4_ROUTE, IPV6_ADDRESS, IPV6_ROUTE):
            self._socket.setsockopt(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, group)

    def close(self) -> None:
        """End the subscription."""
        self._socket.close()

    async def changed(self) -> None:
        """Wait until something has changed since the last call; an overflow of the buffer counts as a change."""
        while True:
            await _readable(self._socket)
            if self._drained() and not self._muted:
                return

    @contextmanager
    def muted(self) -> Iterator[bool]:
        """Drop the notifications of a block that changes things itself; yield whether a change was waiting before it.

        The kernel queues them within the request, and those of forwarding entries do not name its sender. Another program's change in
        the same moment is dropped too. Source: Linux drivers/net/vxlan/vxlan_core.c, __vxlan_fdb_notify.
        """
        waiting, self._muted = self._drained(), True
        try:
            yield waiting
        finally:
            self._drained()
            self._muted = False

    def _drained(self) -> bool:
        """Read all that is there; return whether any of it is a change."""
        found = False
        while True:
            try:
                messages = wire.messages(self._socket.recv(BUFFER, socket.MSG_DONTWAIT))
                found = found or any(is_change(message) and not self._ignore(message) for message in messages)
            except BlockingIOError:
                return found
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                found = True


def is_change(message: wire.Message) -> bool:
    """Whether a notification reports a change that listeners must see. Pure."""
    if message.type == wire.NEWNEIGH:
        _, link, state, *_ = wire.NEIGH.unpack_from(message.body)
        return link < POD_LINKS and bool(state & TOLD)
    if message.type == wire.NEWLINK:
        _, _, link, flags, changed = wire.IFINFO.unpack_from(message.body)
        return link < POD_LINKS or (changed != ALL_FLAGS and bool(changed & ~flags & objects.IFF_UP))
    if _is_route_of(objects.BIRD, message):
        return False
    return message.type not in (wire.NEWADDR, wire.NEWROUTE) or _link_of(message) < POD_LINKS


def is_of_pod(message: wire.Message) -> bool:
    """Whether a notification is about a pod's link, or what is on it. Pure."""
    return _link_of(message) >= POD_LINKS


def is_of_peer(protocol: int, message: wire.Message) -> bool:
    """Whether a notification is about a route of a protocol, or a neighbour that is no pod. Pure."""
    return _is_route_of(protocol, message) or (message.type in (wire.NEWNEIGH, wire.DELNEIGH) and not is_of_pod(message))


def _is_route_of(protocol: int, message: wire.Message) -> bool:
    return message.type in (wire.NEWROUTE, wire.DELROUTE) and wire.ROUTE.unpack_from(message.body)[5] == protocol


def _link_of(message: wire.Message) -> int:
    """Return the index of the link that a notification is about, 0 for a route without one."""
    if message.type in (wire.NEWLINK, wire.DELLINK):
        return int(wire.IFINFO.unpack_from(message.body)[2])
    if message.type in (wire.NEWNEIGH, wire.DELNEIGH):
        return int(wire.NEIGH.unpack_from(message.body)[1])
    if message.type in (wire.NEWADDR, wire.DELADDR):
        return int(wire.IFADDR.unpack_from(message.body)[4])
    return int.from_bytes(wire.attributes(message.body, wire.ROUTE.size).get(OUT_INTERFACE, b""), sys.byteorder)


async def _readable(sock: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    ready = asyncio.Event()
    loop.add_reader(sock, ready.set)
    try:
        await ready.wait()
    finally:
        loop.remove_reader(sock)
