"""Keeps TCP connections alive when their address moves away from a node that still runs: it is drained, or its agent restarts.

Connection tracking is on the node that a connection began at, so the new holder passes segments on to it, and the answers go straight
to the client. That lasts while the old node's kernel answers on the link; after that clients are better off with a reset.
"""

import asyncio
from collections.abc import Iterable, Mapping, Sequence

from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables
from moorings_core.kernel.nftables import BatchError, Connection, NftablesError

from . import handover_table
from .announcer import LinkAnnouncer
from .closed_flows import ClosedFlows

log = get_logger(__name__)
# Seconds between two questions to a predecessor, and after how many without an answer it is gone
ASK = 0.5
QUESTIONS = 4

REWRITE = handover_table.KEPT_SECONDS / 3


class Handover:
    """One node's predecessors: for each address that it has taken over, the last two nodes from which."""

    def __init__(self, own: Sequence[str], netns: str | None) -> None:
        """own: the node's addresses."""
        self._own, self._netns = own, netns
        self._link = 0
        self._held: set[str] = set()
        self.closed_flows = ClosedFlows(netns)
        self._predecessors: dict[str, list[str]] = {}
        self._unanswered: dict[str, int] = {}
        self._connection: Connection | None = None
        self._asked = self._written = float("-inf")
        self._in_kernel: dict[str, handover_table.Elements] = {}
        self._changed: set[str] = set()

    async def open(self, link: int) -> None:
        """Go on with what an earlier agent has left in the kernel. Where the kernel can't do this, addresses move without."""
        self._link = link
        try:
            self._predecessors, self._held = await asyncio.to_thread(handover_table.install, link, self._netns)
            self._connection = nftables.connect(self._netns)
        except (NftablesError, OSError) as error:
            log.warning("connections will be reset when a load balancer address moves to this node", error=str(error))
        self.holds(dict.fromkeys(self._held, False))
        self._written = float("-inf")

    def holds(self, changes: Mapping[str, bool]) -> None:
        """Note for which addresses this node has begun to answer, and for which it has stopped."""
        self.closed_flows.lost(address for address, is_held in changes.items() if not is_held)
        for address, is_held in changes.items():
            (self._held.add if is_held else self._held.discard)(address)
        self._changed.update(changes)

    def close(self) -> None:
        """Release the socket; the kernel goes on."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def took(self, address: str, predecessor: Sequence[str]) -> None:
        """Note from which node, given by its addresses, an address is taken; the next `tick` has to come before it is announced."""
        if node := next((each for each in predecessor if (":" in each) == (":" in address)), ""):
            known = dict.fromkeys((node, *self._predecessors.get(address, ())))
            self._predecessors[address] = list(known)[: len(handover_table.MAPS)]
            self._changed.add(address)

    def tick(self, announcer: LinkAnnouncer, now: float) -> None:
        """Do what is due. Raises OSError when the link is down."""
        if self._connection is None:
            self._changed.clear()
            return
        if self._predecessors and now >= self._asked + ASK:
            self._asked = now
            self._ask(announcer)
        changed, self._changed = self._changed, set()
        if now >= self._written + REWRITE or (changed and not self._update(self._connection, changed)):
            self._rewrite(self._connection, now)

    def _update(self, connection: Connection, addresses: Iterable[str]) -> bool:
        """Write some addresses; return False if that fails, as it does when another program has changed their elements."""
        desired = self._desired(addresses)
        try:
            connection.commit(handover_table.plan(desired, self._in_kernel))
        except (BatchError, OSError):
            return False
        self._in_kernel |= desired
        return True

    def _rewrite(self, connection: Connection, now: float) -> None:
        desired, self._written = self._desired({*self._held, *self.closed_flows.remembered(now), *self._predecessors}), now
        try:
            try:
                connection.commit(handover_table.plan(desired, None))
            except BatchError:  # a firewall's reload has deleted the tables
                handover_table.install(self._link, self._netns)
                connection.commit(handover_table.plan(desired, None))
            self._in_kernel = desired
        except (BatchError, NftablesError, OSError) as error:
            log.warning("passing connections on to other nodes failed", error=str(error))

    def _desired(self, addresses: Iterable[str]) -> dict[str, handover_table.Elements]:
        return {
            a: handover_table.elements_of(a, self._predecessors.get(a, ()), held=a in self._held or self.closed_flows.remembers(a))
            for a in addresses
        }

    def _ask(self, announcer: LinkAnnouncer) -> None:
        """Forget the nodes that are gone, and ask the others again. Questions are counted, not seconds: this process may have stalled."""
        answered = announcer.answered()
        nodes = {node for each in self._predecessors.values() for node in each}
        counts = {node: 0 if node in answered else self._unanswered.get(node, 0) for node in nodes}
        self._unanswered = {node: count + 1 for node, count in counts.items() if count < QUESTIONS}
        if len(self._unanswered) < len(nodes):
            left = {address: [node for node in each if node in self._unanswered] for address, each in self._predecessors.items()}
            self._predecessors, self._written = {address: each for address, each in left.items() if each}, float("-inf")
        announcer.probe(self._own, self._unanswered)
