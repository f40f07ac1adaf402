"""Which node answers for an address on its link: decided among the nodes by heartbeats. Pure; time is the caller's monotonic clock.

A node that answers for addresses says so to all others on the link every `BEAT` seconds. When it has been silent for `SILENCE`, another
takes its addresses, each with a greater term: of two that claim an address the greater term wins, then the earlier in an order that
differs by address.

Two never answer at once for longer than a beat. A node answers only while its last heartbeat is younger than `FENCE`, which is less
than `SILENCE`: one that was frozen falls silent by its own clock, before it has heard of its successor, and first listens when it goes
on. One whose link was cut learns from the first heartbeat that it hears; and it takes nothing meanwhile, as whoever misses another first
has to hear something else on the link. Nothing depends on the API server: while it is away all goes
on as it is, and a node that alone has lost it is relieved when it is `LAG` seconds behind the others.
"""

import hashlib
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache

from .heartbeat import Claims

BEAT = 0.15
SILENCE = 0.9
FENCE = 0.75
LISTEN = 0.4
DOUBT = 0.5
"""Seconds in which it is looked often whether the link is alive"""
SPREAD = 0.2
"""Seconds within which nodes take an address that nobody has: they differ by address, so that addresses spread over nodes"""
LAG = 3.0
UNSTEADY = 120.0
"""Seconds after a stall in which a node lets others take over first: each move of an egress address resets its connections"""
LEAST_WAIT = 0.01


@dataclass(slots=True)
class _Peer:
    """Another node: when it was heard last, what it claims, and whether it is to be relieved."""

    heard: float
    claims: Mapping[str, int] = field(default_factory=dict)
    seen: int = 0
    relieved: bool = False
    contested: set[str] = field(default_factory=set)
    """Its claims that may be this node's, too"""


class Ownership:
    """One node's part. mine: the addresses that it answers for, with their terms."""

    def __init__(self, node: str, now: float) -> None:
        self.node = node
        self.mine = Claims()
        self.sent = now
        """When it has sent its last heartbeat"""
        self.seen = 0
        """The newest resourceVersion that it has seen"""
        self._groups: dict[str, str] = {}
        self._terms: dict[str, int] = {}
        self._holders: dict[str, str] = {}
        self._claimants: dict[str, dict[str, _Peer]] = {}
        self._left: dict[str, str] = {}
        self._peers = OrderedDict[str, _Peer]()
        """The one that was heard longest ago first"""
        self._just_heard: dict[str, _Peer] = {}
        """Peers heard since the last tick. Only these are checked for lag: the others send within a beat, or expire"""
        self._due: dict[str, float] = {}
        self._quiet_until = now + LISTEN
        self._looked = now
        self._unsteady_until = float("-inf")
        self._taken_last: set[str] = set()
        """The addresses that no other node has claimed since this one took them"""
        self._doubted = float("inf")
        """Since when it is open whether this node is cut off; infinite: it is not"""
        self._history: deque[tuple[float, int]] = deque([(now, 0)])
        """(time, newest resourceVersion by then), the first as of `LAG` seconds ago"""

    def want(self, address: str, group: str, now: float) -> None:
        """Compete for an address. group: addresses of one group tend to be on one node."""
        if address not in self._groups:
            self._groups[address] = group
            if address not in self._holders:
                self._await(address, now)

    def unwant(self, address: str) -> bool:
        """No longer compete for an address; return whether this node has answered for it."""
        self._groups.pop(address, None)
        self._taken_last.discard(address)
        self._due.pop(address, None)
        return self.mine.pop(address, None) is not None

    def stand_back(self, address: str, until: float) -> None:
        """Leave an address to somebody who sends no heartbeats."""
        self.mine.pop(address, None)
        if address in self._groups:
            self._due[address] = until + self._delay(address)

    def stands_back(self, address: str, now: float) -> bool:
        """Whether an address is left to a host without heartbeats: it is due later than any election would make it."""
        return self._due.get(address, now) > now + SILENCE

    def is_claimed(self, address: str) -> bool:
        """Whether another node says that it has an address."""
        return address in self._holders

    def predecessor(self, address: str) -> str:
        """Return the other node that answered for an address last, "" where none was heard.

        One that still claims it goes first, though its term may be less than a silent holder's: a new agent begins with 1.
        """
        return next(iter(self._claimants.get(address, ())), self._left.get(address, ""))

    def saw(self, version: int) -> None:
        """Note the newest resourceVersion that this node has seen."""
        self.seen = max(version, self.seen)

    def hear(self, node: str, claims: Mapping[str, int], seen: int, now: float, changed: Iterable[str] = ()) -> list[str]:
        """Take in what another node says; return the addresses that it claims and this node keeps: it has to be told at once.

        changed: what has changed in `claims`, if that is the same mapping as the last time.
        """
        peer = self._just_heard[node] = self._peers.setdefault(node, _Peer(now))
        self._peers.move_to_end(node)
        peer.heard, peer.seen = now, seen
        before, peer.claims = peer.claims, claims
        for address in changed if claims is before else before.keys() | claims.keys():
            if address in claims:
                self._take_in(address, claims[address], node)
                peer.contested.add(address)
            else:
                self._leave(address, node, now)
        both = (address for address in peer.contested if address in claims and address in self.mine)
        peer.contested = {address for address in both if not self._yields(address, claims[address], node)}
        return list(peer.contested)

    def _take_in(self, address: str, term: int, node: str) -> None:
        """Note a claim that is new: the best is the holder's."""
        if term >= self.mine.get(address, 0):
            self._taken_last.discard(address)
        self._terms[address] = max(term, self._terms.get(address, 0))
        self._claimants.setdefault(address, {})[node] = self._peers[node]
        holder = self._peers.get(self._holders.get(address, ""))
        if holder is None or term >= holder.claims.get(address, 0):
            self._holders[address] = node
            if address not in self.mine and not self._peers[node].relieved:
                self._due.pop(address, None)

    def _yields(self, address: str, term: int, node: str) -> bool:
        """Give an address up if another's claim is better; return whether it is."""
        if (term, -self._delay(address, node), node) < (self.mine[address], -self._delay(address), self.node):
            return False
        del self.mine[address]
        self._holders[address] = node
        return True

    def _leave(self, address: str, node: str, now: float) -> None:
        """Note that a node no longer claims an address."""
        if self._claimants.get(address, {}).pop(node, None) and not self._claimants[address]:
            del self._claimants[address]
        if self._holders.get(address) == node:
            self._left[address] = self._holders.pop(address)
            if address in self._groups and address not in self.mine:
                self._await(address, now)

    def _await(self, address: str, now: float) -> None:
        self._due[address] = max(now, self._quiet_until) + self._delay(address)
        if now < self._unsteady_until and address in self._left and address not in self._taken_last:
            self._due[address] += SPREAD

    @property
    def doubts(self) -> bool:
        """Whether this node may be cut off: somebody on the link has to be asked something."""
        return self._doubted != float("inf")

    def tick(self, now: float, heard: float, is_ready: Callable[[str, float], bool] = lambda address, due: True) -> list[str]:
        """Do what is due; return the addresses that this node has taken.

        heard: when the last frame of another host came. is_ready(address, due since): whether the node can serve it now.
        """
        if now - self._looked > FENCE - BEAT:
            self._wake(now)
        self._looked = now
        if self.seen > self._history[-1][1]:
            self._history.append((now, self.seen))
        while len(self._history) > 1 and self._history[1][0] <= now - LAG:
            self._history.popleft()
        self._expire(now)
        self._check_lag(now)
        if heard > self._doubted:
            self._believe(now)
        taken = [address for address, when in self._due.items() if when <= now and not self.doubts and is_ready(address, when)]
        for address in taken:
            del self._due[address]
            self._taken_last.add(address)
            self._terms[address] = self.mine[address] = self._terms.get(address, 0) + 1
            for peer in self._claimants.get(address, {}).values():
                peer.contested.add(address)
        return taken

    def _expire(self, now: float) -> None:
        while self._peers and next(iter(self._peers.values())).heard < now - SILENCE:
            node, peer = self._peers.popitem(last=False)
            self._just_heard.pop(node, None)
            for address in peer.claims:
                self._leave(address, node, now)
            self._doubted = min(self._doubted, peer.heard + 2 * BEAT)

    def _check_lag(self, now: float) -> None:
        for peer in self._just_heard.values():
            if peer.seen < self._history[0][1]:
                self._relieve(peer, now)
            else:
                peer.relieved = False
        self._just_heard.clear()

    def _believe(self, now: float) -> None:
        """Go on once the link is known to be alive; after a longer time others may have what is due."""
        if now > self._doubted + SILENCE + DOUBT:
            self._quiet_until = now + LISTEN
            for address in tuple(self._due):
                self._await(address, now)
        self._doubted = float("inf")

    def _relieve(self, peer: _Peer, now: float) -> None:
        """Take over from a node that no longer hears of changes."""
        if not peer.relieved:
            peer.relieved = True
            for address in peer.claims.keys() & self._groups.keys():
                if address not in self.mine:
                    self._await(address, now)

    def _wake(self, now: float) -> None:
        """Go on after a time in which this node did nothing: what it knew of others is old, and they may have taken what it had."""
        self._unsteady_until = now + UNSTEADY
        self._quiet_until = now + LISTEN
        for peer in self._peers.values():
            peer.heard = max(peer.heard, self._quiet_until - SILENCE)
        lost = tuple(self.mine) if now - self.sent > FENCE else ()
        for address in lost:
            del self.mine[address]
        for address in (*lost, *self._due):
            self._await(address, now)

    def answers_until(self) -> float:
        """Return until when this node may answer for what it has."""
        return self.sent + FENCE

    def wait(self, now: float) -> float:
        """Return in how many seconds `tick` is to be called, at the latest."""
        if self.doubts and now > self._doubted + DOUBT:
            return BEAT
        due = min(self._due.values(), default=now + BEAT)
        return min(max(due - now, LEAST_WAIT), BEAT)

    def _delay(self, address: str, node: str = "") -> float:
        return _delay(node or self.node, self._groups.get(address, address))


@lru_cache(1 << 14)
def _delay(node: str, group: str) -> float:
    digest = hashlib.sha256(f"{node}/{group}".encode()).digest()
    return SPREAD * int.from_bytes(digest[:4], "big") / 2**32
