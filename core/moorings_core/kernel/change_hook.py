"""Runs a BPF program at every change of nftables, links, qdiscs and routes, before the system call that makes it returns.

The program is the filter of sockets that subscribe to the notifications. The kernel runs it in the sender's context, also when the
socket's buffer is full. Source: Linux net/netlink/af_netlink.c, do_one_broadcast.
"""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from moorings_core.kernel.netlink_socket import open_netlink

from .nftables.connection import NETLINK_NETFILTER, SOL_NETLINK
from .nftables.monitor import NETLINK_ADD_MEMBERSHIP, NFNLGRP_NFTABLES
from .rtnetlink.monitor import IPV4_ROUTE, IPV6_ROUTE, LINK

SO_ATTACH_BPF = 50
TRAFFIC_CONTROL = 4
GROUPS = {NETLINK_NETFILTER: (NFNLGRP_NFTABLES,), socket.NETLINK_ROUTE: (LINK, TRAFFIC_CONTROL, IPV4_ROUTE, IPV6_ROUTE)}


@contextmanager
def hooked(program: int) -> Iterator[list[socket.socket]]:
    """Yield sockets in the caller's network namespace, which become readable after the program has run. Raises OSError."""
    with ExitStack() as opened:
        sockets = []
        for protocol, groups in GROUPS.items():
            sock = opened.enter_context(open_netlink(None, protocol, socket.SOCK_NONBLOCK))
            sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_BPF, program)
            for group in groups:
                sock.setsockopt(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, group)
            sockets.append(sock)
        yield sockets
