"""Removes what connection tracking remembers of closed TCP connections to addresses that this node no longer has.

Such a flow stays for two minutes. If the address came back in that time, it would catch the segments of a live connection on another node
that has the same client port, which then would not be passed on. Source: nf_conntrack_tcp_timeout_time_wait in nf_conntrack-sysctl.rst.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Collection
from contextlib import closing

from moorings_core.kernel.conntrack import Conntrack

FILTERED = 8
"""Up to so many addresses the kernel picks the flows: each time it walks through all of them"""


def forget(addresses: Collection[str], is_back: Callable[[str], bool], netns: str | None) -> None:
    """Delete the closed flows to these addresses. Blocks. Raises OSError.

    It stops for an address that is back: a flow is deleted by its ports, which a new connection may have by then.
    """
    with closing(Conntrack(netns)) as conntrack:
        for family in (socket.AF_INET, socket.AF_INET6):
            own = {address for address in addresses if (":" in address) == (family == socket.AF_INET6)}
            for wanted in own if len(own) <= FILTERED else ("",):
                flows = conntrack.flows(family, socket.IPPROTO_TCP, wanted)
                closed = (flow for flow in flows if flow.closed and flow.original.destination in own)
                conntrack.delete(flow for flow in closed if not is_back(flow.original.destination))
