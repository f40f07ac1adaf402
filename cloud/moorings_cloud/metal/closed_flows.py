"""Removes what connection tracking remembers of closed TCP connections to addresses that this node no longer has.

Such a flow stays for two minutes. If the address came back in that time, it would catch the segments of a live connection on another node
that has the same client port, which then would not be passed on. Source: nf_conntrack_tcp_timeout_time_wait in nf_conntrack-sysctl.rst.
"""

import asyncio
import socket
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import closing

from moorings_core.base.log import get_logger
from moorings_core.kernel.conntrack import Conntrack, Flow
from moorings_core.kernel.nftables import BatchError, NftablesError

from . import reopening_guard

log = get_logger(__name__)
FILTERED = 8
"""Up to so many addresses the kernel picks the flows: each time it walks through all of them"""
GUARDED_AT_ONCE = 1000
"""Flows that are deleted in one step, during which their ports can't be used for new connections"""
REMEMBERED_SECONDS = 3600.0
"""For how long after its loss an address is expected to have connections on this node"""
LONGEST_WAIT = 1.0
"""Seconds that an address without a holder waits for the deletion, at most"""


class ClosedFlows:
    """Deletes them when an address is lost, and again before it is taken back.

    The first time takes away the bulk. More follow, as clients come until they learn of the next holder, and open connections end.
    """

    def __init__(self, netns: str | None) -> None:
        self._netns = netns
        self._lost_at: dict[str, float] = {}
        self._cleaned_at: dict[str, float] = {}
        self._due: set[str] = set()
        self._running: dict[str, float] = {}
        """The addresses of the deletion that is under way, with its start"""
        self._woken = asyncio.Event()

    async def run(self) -> None:
        """Serve until cancelled."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            self._running, self._due = dict.fromkeys(self._due, time.monotonic()), set()
            try:
                await asyncio.to_thread(forget, self._running, self._netns)
            except (BatchError, NftablesError, OSError) as error:
                log.warning("deleting closed flows failed", error=str(error))
            self._cleaned_at |= {address: started for address, started in self._running.items() if address in self._lost_at}
            self._running = {}

    def lost(self, addresses: Iterable[str]) -> None:
        """Note addresses that this node no longer answers for."""
        for address in addresses:
            self._lost_at[address] = time.monotonic()
            self._clean(address)

    def remembers(self, address: str) -> bool:
        """Whether an address is among the `remembered`."""
        return address in self._lost_at

    def remembered(self, now: float) -> Collection[str]:
        """Return the lost addresses that may still have flows here, and forget the others."""
        for address in [each for each, since in self._lost_at.items() if now > since + REMEMBERED_SECONDS]:
            del self._lost_at[address]
            self._cleaned_at.pop(address, None)
        return self._lost_at.keys()

    def prepare(self, address: str, due: float) -> bool:
        """Return whether an address that has been due since some moment can be taken; if not, the deletion is started."""
        if address not in self._lost_at or self._cleaned_at.get(address, float("-inf")) >= due or time.monotonic() > due + LONGEST_WAIT:
            return True
        if self._running.get(address, float("-inf")) < due:
            self._clean(address)
        return False

    def _clean(self, address: str) -> None:
        self._due.add(address)
        self._woken.set()


def forget(addresses: Collection[str], netns: str | None) -> None:
    """Delete the closed flows to these addresses, and no connection that has their ports by then.

    Blocks. Raises BatchError, NftablesError, OSError.
    """
    with closing(Conntrack(netns)) as conntrack:
        for family in (socket.AF_INET, socket.AF_INET6):
            closed = list(_closed_flows(conntrack, family, addresses))
            if closed:
                reopening_guard.install(netns)
            for start in range(0, len(closed), GUARDED_AT_ONCE):
                flows = closed[start : start + GUARDED_AT_ONCE]
                with reopening_guard.guarded(flows, family, netns):
                    conntrack.delete(filter(conntrack.is_closed, flows))


def _closed_flows(conntrack: Conntrack, family: int, addresses: Collection[str]) -> Iterator[Flow]:
    own = {address for address in addresses if (":" in address) == (family == socket.AF_INET6)}
    for wanted in own if len(own) <= FILTERED else ("",):
        flows = conntrack.flows(family, socket.IPPROTO_TCP, wanted)
        yield from (flow for flow in flows if flow.closed and flow.original.destination in own)
