"""ARP responder: answers requests for load balancers' IPv4 addresses, which no interface has."""

import socket
from collections import OrderedDict
from collections.abc import Callable, Collection, Iterable, Mapping

from . import arp
from .responder import Responder

ASKERS = 32
SENDER = slice(28, 32)
"""Where an Ethernet frame has the sender's protocol address (RFC 826)"""


class ArpResponder(Responder):
    """Answers ARP requests on one link."""

    def __init__(self, mac: bytes, sock: socket.socket, rival: Callable[[str, bytes], None] = lambda address, mac: None) -> None:
        """sock: a packet socket bound to ETH_P_ARP on the link."""
        super().__init__(sock, rival)
        self._mac = mac
        self.watched: set[bytes] = set()
        """All addresses that this node may have to answer for one day"""
        self._askers: dict[bytes, OrderedDict[bytes, bytes]] = {}
        """For each address who has asked for it last, and where they are: requests are broadcast, so every node hears them"""

    def packed(self, address: str) -> bytes:
        """Return the address' four bytes."""
        return socket.inet_aton(address)

    def announcements(self, address: bytes) -> Iterable[bytes]:
        """Return gratuitous frames."""
        return arp.announcements(self._mac, address)

    def questions(self, address: bytes, hosts: Iterable[bytes]) -> Iterable[bytes]:
        """Return requests."""
        return [arp.request(self._mac, address, host) for host in hosts]

    def introductions(self, address: bytes, routers: Iterable[bytes]) -> Iterable[bytes]:
        """Return requests for routers, and for those who last asked for the address."""
        asked: Mapping[bytes, bytes] = self._askers.get(address, {})
        known = {**dict.fromkeys(routers, arp.BROADCAST), **asked}
        return [arp.request(self._mac, address, who, mac) for who, mac in known.items()]

    def answer(self, frame: bytes, mine: Collection[bytes]) -> bytes | None:
        """Answer requests, and probes, which have no sender address: they too must learn that the address is taken (RFC 5227)."""
        request = arp.parse_request(frame)
        if request is None or request.address == request.target:
            return None
        return arp.answer(self._mac, request) if request.target in mine else None

    def announced(self, frame: bytes) -> tuple[bytes, bytes] | None:
        """Return what a gratuitous frame of another host announces."""
        found = arp.parse_announcement(frame)
        return found if found is not None and found[1] != self._mac else None

    def speaker(self, frame: bytes) -> bytes:
        """Return the sender of a request or a reply."""
        return frame[SENDER]

    def _receive(self, frame: bytes) -> None:
        request = arp.parse_request(frame)
        if request is not None and request.target in self.watched and any(request.address) and request.address != request.target:
            askers = self._askers.setdefault(request.target, OrderedDict())
            askers[request.address] = request.mac
            askers.move_to_end(request.address)
            if len(askers) > ASKERS:
                askers.popitem(last=False)
        super()._receive(frame)
