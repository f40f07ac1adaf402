"""ARP frames: announcements of an IPv4 address, requests and their answers.

Source: RFC 826 (packet format), RFC 5227 (announcements).
"""

import struct
from dataclasses import dataclass

ETH_P_ARP = 0x0806
REQUEST = 1
REPLY = 2
BROADCAST = b"\xff" * 6
UNKNOWN = bytes(6)
FIXED = struct.Struct(">HHHBBH")
"""EtherType, hardware type, protocol type, lengths of both addresses, operation"""
END = 42


@dataclass(frozen=True, slots=True)
class Request:
    """A request of the host with `mac` and `address` for the hardware address of `target`."""

    mac: bytes
    address: bytes
    target: bytes


def announcements(mac: bytes, address: bytes) -> list[bytes]:
    """Return frames that update the neighbour tables of a link: a gratuitous request and reply, as receivers differ in what they heed."""
    return [
        _frame(BROADCAST, REQUEST, mac, address, UNKNOWN, address),
        _frame(BROADCAST, REPLY, mac, address, mac, address),
    ]


def request(mac: bytes, address: bytes, target: bytes, to: bytes = BROADCAST) -> bytes:
    """Return the request of address at mac for the hardware address of target; to: where that is, as far as it is known."""
    return _frame(to, REQUEST, mac, address, UNKNOWN, target)


def answer(mac: bytes, request: Request) -> bytes:
    """Return the reply that says: the target of the request is at mac."""
    return _frame(request.mac, REPLY, mac, request.target, request.mac, request.address)


def parse_request(frame: bytes) -> Request | None:
    """Return the request in an Ethernet frame, None when it is anything else than an ARP request for an IPv4 address."""
    if len(frame) < END or frame[12:22] != _fixed(REQUEST):
        return None
    return Request(frame[22:28], frame[28:32], frame[38:42])


def parse_announcement(frame: bytes) -> tuple[bytes, bytes] | None:
    """Return (address, mac) of a gratuitous request or reply, None for any other frame."""
    if len(frame) < END or frame[12:22] not in (_fixed(REQUEST), _fixed(REPLY)) or frame[28:32] != frame[38:42]:
        return None
    return frame[28:32], frame[22:28]


def _frame(to: bytes, operation: int, mac: bytes, address: bytes, target_mac: bytes, target: bytes) -> bytes:
    return to + mac + _fixed(operation) + mac + address + target_mac + target


def _fixed(operation: int) -> bytes:
    return FIXED.pack(ETH_P_ARP, 1, 0x0800, 6, 4, operation)
