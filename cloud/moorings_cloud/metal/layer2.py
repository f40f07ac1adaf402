"""Answers for load balancer addresses on the node's link, as far as they fall to this node."""

import asyncio
import contextlib
import secrets
import time
from collections.abc import Callable, Collection, Sequence

from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.kernel.rtnetlink import Link

from .announcements import EVERY, Announcements
from .announcer import LinkAnnouncer, find_link
from .handover import Handover
from .heartbeat import PORT, decode, encode
from .heartbeat_listener import Listener
from .heartbeat_socket import HeartbeatSocket
from .ownership import BEAT, SILENCE, Ownership

log = get_logger(__name__)
SETTLED = 2.0
ROUTERS_SECONDS = 10.0
"""For how long a list of the link's routers is used"""


class Layer2:
    """One node's part on one link. Which addresses it competes for is said by `want` and `unwant`, at any time."""

    def __init__(
        self,
        node: str,
        addresses: Sequence[str],
        taken: Callable[[str], None],
        neighbours: Callable[[], Collection[str]] = lambda: (),
        netns: str | None = None,
        predecessor: Callable[[str, str], Sequence[str]] = lambda address, node: (),
        link: Link | None = None,
        left: Callable[[str], None] = lambda address: None,
        port: int = PORT,
    ) -> None:
        """addresses: the node's own; taken: called with each address that this node begins to answer for; neighbours: returns some other
        nodes' addresses, which are asked when all are silent; predecessor(address, node): returns the addresses of the node that had an
        address; its name is "" where no heartbeat of it was heard. link: a secondary link, on which the node has `addresses`.
        left: called with each address that this node stops answering for. port: that of the heartbeats.
        """
        self._secondary = link
        self._left = left
        self._port = port
        self._node, self._addresses, self._taken, self._neighbours, self._netns = node, addresses, taken, neighbours, netns
        self._predecessor, self._handover = predecessor, Handover(addresses, netns)
        self._asked = self._heard = float("-inf")
        self.ownership = Ownership(node, time.monotonic())
        self._wanted: dict[str, str] = {}
        self._woken = asyncio.Event()
        self._listener, self._announcements = Listener(), Announcements()
        self._answered: set[str] = set()
        self._run, self._count, self._urgent = secrets.randbits(64), 0, False
        self._routers: tuple[float, Collection[str]] = (float("-inf"), ())
        self._key = b""
        self._rivals: dict[str, tuple[float, bytes]] = {}
        """Hosts that announce what is ours: (when, hardware address)"""
        self._contested: dict[str, float] = {}
        """When another node's heartbeat last claimed what is ours"""
        self._to_watch: dict[str, bool] = {}
        """Addresses that are wanted, or no longer, of which the announcer does not know yet"""

    def want(self, address: str, group: str) -> None:
        """Compete for an address. group: addresses of one group tend to be on one node."""
        if address not in self._wanted:
            self._wanted[address] = group
            self.ownership.want(address, group, time.monotonic())
            self._to_watch[address] = True
            self._woken.set()

    def unwant(self, address: str) -> None:
        """No longer compete for an address, and leave it at once."""
        if self._wanted.pop(address, None) is not None:
            self.ownership.unwant(address)
            self._to_watch[address] = False
            self._woken.set()

    def saw(self, version: int) -> None:
        """Note the resourceVersion of an object that this node has seen."""
        self.ownership.saw(version)

    def stand_back(self, address: str, seconds: float) -> None:
        """Leave an address for some time to somebody who sends no heartbeats."""
        if address in self._wanted:
            self.ownership.stand_back(address, time.monotonic() + seconds)
            self._woken.set()

    async def run(self, key: bytes) -> None:
        """Serve until cancelled. key: what heartbeats are signed with. Raises OSError when the link goes away."""
        self._key = key
        while not self._wanted:  # a cluster without addresses pays nothing
            self._woken.clear()
            await self._woken.wait()
        link = self._secondary or find_link(self._addresses, self._netns)
        if not self._secondary:  # predecessors are known by their InternalIPs only
            await self._handover.open(link.index)
        seen, self.ownership = self.ownership.seen, Ownership(self._node, time.monotonic())
        self.ownership.saw(seen)
        self._answered, self._announcements, self._to_watch = set(), Announcements(), dict.fromkeys(self._wanted, True)
        for address, group in self._wanted.items():
            self.ownership.want(address, group, time.monotonic())
            if self._predecessor(address, ""):  # the Lease names another node, which may be silent that long and still answer
                self.stand_back(address, SILENCE)
        six = bool(self._addresses) and all(":" in address for address in self._addresses)
        with contextlib.ExitStack() as opened:
            opened.callback(self._handover.close)
            announcer = LinkAnnouncer(link, self._netns, self._rival)
            opened.callback(announcer.close)
            beats = HeartbeatSocket(link, self._netns, self._hear, six=six, port=self._port)
            opened.callback(beats.close)
            opened.callback(lambda: self._leave(beats))
            announcer.start()
            beats.start()
            log.info("announcing load balancer addresses", link=link.name)
            async with asyncio.TaskGroup() as group_:
                group_.create_task(announcer.failure())
                group_.create_task(self._handover.closed_flows.run())
                while True:
                    self._turn(announcer, beats, time.monotonic())
                    await is_set_within(self._woken, self.ownership.wait(time.monotonic()))
                    self._woken.clear()

    def _turn(self, announcer: LinkAnnouncer, beats: HeartbeatSocket, now: float) -> None:
        """Do what is due: others hear first which addresses this node has, then it answers for them."""
        ownership = self.ownership
        # On a secondary link no host is known to probe the link with, and waiting for one would stall a failover.
        heard = now if self._secondary else max(announcer.heard, self._heard)
        for address in ownership.tick(now, heard, self._handover.closed_flows.prepare):
            self._handover.took(address, self._predecessor(address, ownership.predecessor(address)))
        self._handover.tick(announcer, now)
        if ownership.doubts and now >= self._asked + BEAT:
            self._asked = now
            announcer.ask(self._addresses, [*self._known_routers(announcer, now), *self._neighbours()])
        touched, parts = ownership.mine.take_changes()
        changed = [address for address in touched if (address in ownership.mine) != (address in self._answered)]
        if self._urgent or (ownership.mine and now >= ownership.sent + BEAT):
            self._urgent = False
            if self._beat(beats):
                ownership.sent = now
        elif touched:
            self._beat(beats, parts)
        announcer.watch(self._to_watch)
        self._to_watch = {}
        if changed:
            self._answer(announcer, changed, now)
        announcer.answer_until(ownership.answers_until())
        self._settle(announcer.mac, now)
        for address in self._announcements.due(now):
            announcer.announce(address, self._known_routers(announcer, now))

    def _answer(self, announcer: LinkAnnouncer, changed: Collection[str], now: float) -> None:
        held = {address: address in self.ownership.mine for address in changed}
        announcer.answer_for(held)
        self._handover.holds(held)
        self._answered.symmetric_difference_update(changed)
        for address in changed:
            if address in self._answered:
                log.info("started announcing a load balancer address", address=address, term=self.ownership.mine[address])
                self._announcements.start(address, now)
                self._taken(address)
            else:
                log.info("stopped announcing a load balancer address", address=address)
                self._announcements.stop(address)
                self._left(address)

    def _beat(self, beats: HeartbeatSocket, parts: Sequence[int] | None = None) -> bool:
        self._count += 1
        return beats.send(encode(self._node, self._run, self._count, self.ownership.seen, self.ownership.mine, self._key, parts))

    def _leave(self, beats: HeartbeatSocket) -> None:
        """Tell the others that this node has no address any more, so that they need not find out."""
        if self._answered:
            self.ownership.mine.clear()
            self._beat(beats)

    def _hear(self, datagram: bytes) -> None:
        beat = decode(datagram, self._key)
        if beat is None or beat.node == self._node or (heard := self._listener.take(beat)) is None:
            return
        now, before = time.monotonic(), len(self.ownership.mine)
        self._heard = now
        kept = self.ownership.hear(beat.node, heard.claims, beat.seen, now, heard.changed)
        for address in kept:  # neighbours may have heard the other, too, and connected to it
            self._handover.took(address, self._predecessor(address, beat.node))
            self._announcements.start(address, now)
            self._contested[address] = now
        if kept or before != len(self.ownership.mine):
            self._urgent = True
            self._woken.set()

    def _rival(self, address: str, mac: bytes) -> None:
        self._rivals.setdefault(address, (time.monotonic(), mac))

    def _settle(self, own: bytes, now: float) -> None:
        """Settle with hosts that announce an address and send no heartbeats for it: the lower hardware address keeps it."""
        for address, (since, mac) in tuple(self._rivals.items()):
            if now < since + 2 * BEAT:  # a node's heartbeat may still come
                continue
            del self._rivals[address]
            settled = self.ownership.is_claimed(address) or now < self._contested.get(address, 0.0) + SETTLED
            if address not in self.ownership.mine or settled:
                continue
            other = mac.hex(":")
            log.warning(
                f"another host announces a load balancer address; if it is a node, allow UDP port {self._port}", address=address, mac=other
            )
            if mac < own:
                self.stand_back(address, 2 * EVERY)
            else:
                self._announcements.start(address, now)

    def _known_routers(self, announcer: LinkAnnouncer, now: float) -> Collection[str]:
        if now > self._routers[0] + ROUTERS_SECONDS:
            self._routers = (now, announcer.routers())
        return self._routers[1]
