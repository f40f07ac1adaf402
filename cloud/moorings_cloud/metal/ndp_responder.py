"""Neighbour discovery responder: answers solicitations for load balancers' IPv6 addresses, which no interface has.

Solicitations come to a multicast group that the last 24 bits of an address choose, so the link joins those groups; the kernel then also
reports them to switches that forward by MLD. A filter in the kernel passes neighbour discovery alone: all IPv6 packets of the link come by.
Source: RFC 4861 (4.3, 4.4, 7.2.3 to 7.2.6), RFC 4291 (2.7.1), packet(7), socket(7).
"""

import array
import contextlib
import errno
import socket
import struct
from collections.abc import Callable, Collection, Iterable

from .responder import Responder

ETH_P_IPV6 = 0x86DD
ICMPV6 = 58
SOLICITATION = 135
ADVERTISEMENT = 136
SOLICITED = 0x40000000
OVERRIDE = 0x20000000
SOURCE_LINK_ADDRESS = 1
TARGET_LINK_ADDRESS = 2
# Where the IPv6 header, the ICMPv6 message and a solicitation's target begin, and where that ends
HEAD = 14
TYPE = 54
TARGET = 62
END = 78

SO_ATTACH_FILTER = 26
FILTER = (
    (0x28, 0, 0, 12), (0x15, 0, 6, ETH_P_IPV6),  # half-word at 12: the protocol
    (0x30, 0, 0, HEAD + 6), (0x15, 0, 4, ICMPV6),  # byte: the next header
    (0x30, 0, 0, TYPE), (0x15, 1, 0, SOLICITATION), (0x15, 0, 1, ADVERTISEMENT),
    (0x06, 0, 0, 0xFFFF), (0x06, 0, 0, 0),  # take it, leave it
)  # fmt: skip
"""Classic BPF: (code, jump if true, jump if false, value). Source: linux/bpf_common.h"""
ALL_NODES = socket.inet_pton(socket.AF_INET6, "ff02::1")
UNSPECIFIED = bytes(16)


class NdpResponder(Responder):
    """Answers neighbour solicitations on one link."""

    def __init__(
        self,
        mac: bytes,
        link: int,
        sock: socket.socket,
        groups: socket.socket,
        rival: Callable[[str, bytes], None] = lambda address, mac: None,
    ) -> None:
        """link: its index; sock: a packet socket bound to ETH_P_IPV6 on it; groups: any IPv6 socket, which holds the memberships."""
        super().__init__(sock, rival)
        self._mac, self._link, self._groups = mac, link, groups
        self._joined: dict[bytes, set[str]] = {}
        """The addresses in each group"""
        self._unjoined: set[bytes] = set()

    def packed(self, address: str) -> bytes:
        """Return the address' sixteen bytes."""
        return socket.inet_pton(socket.AF_INET6, address)

    def answer_for(self, address: str, *, answer: bool) -> None:
        """Begin or cease to answer for an address; `join` has to follow."""
        super().answer_for(address, answer=answer)
        group = solicited_node(self.packed(address))
        if answer:
            self._joined.setdefault(group, set()).add(address)
            self._unjoined.add(group)
            return
        self._joined.get(group, set()).discard(address)
        if group in self._joined and not self._joined[group]:
            del self._joined[group]
            self._unjoined.discard(group)
            with contextlib.suppress(OSError):  # the link has gone, and its memberships with it
                self._member(socket.IPV6_LEAVE_GROUP, group)

    def join(self) -> None:
        """Join the groups of new addresses, and those that were refused before. Raises OSError where the link has no IPv6."""
        for group in tuple(self._unjoined):
            self._member(socket.IPV6_JOIN_GROUP, group)
            self._unjoined.remove(group)

    def _member(self, option: int, group: bytes) -> None:
        try:
            self._groups.setsockopt(socket.IPPROTO_IPV6, option, group + struct.pack("=i", self._link))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise

    def announcements(self, address: bytes) -> Iterable[bytes]:
        """Return an unsolicited advertisement, which overrides what neighbours know.

        The router flag is not set (RFC 4861, 4.4): an address that was a router's would leave lists of default routers by it.
        """
        return [advertisement(self._mac, address, b"\x33\x33" + ALL_NODES[-4:], ALL_NODES, OVERRIDE)]

    def questions(self, address: bytes, hosts: Iterable[bytes]) -> Iterable[bytes]:
        """Return solicitations: who is asked notes the asker's hardware address (RFC 4861, 7.2.3).

        Routers need them: one that has no entry for an address discards an unsolicited advertisement (7.2.5).
        """
        return [solicitation(self._mac, address, host) for host in hosts]

    def answer(self, frame: bytes, mine: Collection[bytes]) -> bytes | None:
        """Answer solicitations; one without a source address is a duplicate address probe, and is answered by multicast."""
        if len(frame) < END or frame[TYPE] != SOLICITATION or frame[HEAD + 7] != 255 or frame[TARGET:END] not in mine:
            return None
        asker, source, target = frame[6:12], frame[HEAD + 8 : HEAD + 24], frame[TARGET:END]
        if source == UNSPECIFIED:
            return advertisement(self._mac, target, b"\x33\x33" + ALL_NODES[-4:], ALL_NODES, OVERRIDE)
        return advertisement(self._mac, target, asker, source, SOLICITED | OVERRIDE)

    def announced(self, frame: bytes) -> tuple[bytes, bytes] | None:
        """Return what an unsolicited advertisement of another host announces."""
        if len(frame) < END or frame[TYPE] != ADVERTISEMENT or frame[HEAD + 7] != 255 or frame[6:12] == self._mac:
            return None
        return frame[TARGET:END], frame[6:12]

    def speaker(self, frame: bytes) -> bytes:
        """Return the target of an advertisement."""
        return frame[TARGET:END] if len(frame) >= END and frame[TYPE] == ADVERTISEMENT else b""

    def close(self) -> None:
        """Stop answering and leave the groups."""
        super().close()
        self._groups.close()


def attach_filter(sock: socket.socket) -> None:
    """Have a packet socket see neighbour solicitations and advertisements only."""
    program = array.array("B", b"".join(struct.pack("=HBBI", *step) for step in FILTER))
    address, _ = program.buffer_info()
    sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("@HP", len(FILTER), address))


def solicited_node(address: bytes) -> bytes:
    """Return the multicast group in which an address is asked for."""
    return socket.inet_pton(socket.AF_INET6, "ff02::1:ff00:0")[:13] + address[13:]


def advertisement(mac: bytes, address: bytes, to_mac: bytes, to: bytes, flags: int) -> bytes:
    """Return the frame that says: address is at mac."""
    return _message(mac, address, to_mac, to, struct.pack(">BBHI", ADVERTISEMENT, 0, 0, flags) + address, TARGET_LINK_ADDRESS)


def solicitation(mac: bytes, address: bytes, target: bytes) -> bytes:
    """Return the frame by which address, at mac, asks for the hardware address of target."""
    to = solicited_node(target)
    return _message(mac, address, b"\x33\x33" + to[-4:], to, struct.pack(">BBHI", SOLICITATION, 0, 0, 0) + target, SOURCE_LINK_ADDRESS)


def _message(mac: bytes, source: bytes, to_mac: bytes, to: bytes, body: bytes, option: int) -> bytes:
    """Return the frame of a message with a hardware address as its option; the checksum in the body is 0."""
    body += struct.pack(">BB", option, 1) + mac
    checksum = _checksum(source + to + struct.pack(">II", len(body), ICMPV6) + body)
    header = struct.pack(">IHBB", 6 << 28, len(body), ICMPV6, 255) + source + to
    return to_mac + mac + struct.pack(">H", ETH_P_IPV6) + header + body[:2] + struct.pack(">H", checksum) + body[4:]


def _checksum(data: bytes) -> int:
    """Return the Internet checksum of an even number of bytes. Source: RFC 1071."""
    total: int = sum(struct.unpack(f">{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF
