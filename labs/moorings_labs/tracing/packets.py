"""Reads truncated IP packets. Pure; scapy takes longer to import than a trace runs. Source: RFC 791, 792, 4443, 7348, 8200, 9293."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address
from socket import IPPROTO_FRAGMENT, IPPROTO_ICMP, IPPROTO_ICMPV6, IPPROTO_TCP, IPPROTO_UDP
from typing import Literal

HEADER_BYTES = {4: 20, 6: 40}
ETHERTYPES = {4: 0x0800, 6: 0x86DD}
ICMP = {4: IPPROTO_ICMP, 6: IPPROTO_ICMPV6}
ECHO_REQUEST = {4: 8, 6: 128}
VXLAN_FLAGS = b"\x08\0"
VXLAN_BYTES = 30
"""The headers of UDP, VXLAN and the inner Ethernet frame"""
SYN = 2
RST = 4
IcmpError = Literal["too big", "port unreachable", "prohibited", "unreachable", "time exceeded"]
ERROR_TYPES: dict[tuple[int, int], IcmpError] = {
    (4, 3): "unreachable", (4, 11): "time exceeded", (6, 1): "unreachable", (6, 2): "too big", (6, 3): "time exceeded",
}  # fmt: skip
ERROR_CODES: dict[tuple[int, int, int], IcmpError] = {
    (4, 3, 3): "port unreachable", (4, 3, 4): "too big", (4, 3, 9): "prohibited", (4, 3, 10): "prohibited", (4, 3, 13): "prohibited",
    (6, 1, 4): "port unreachable", (6, 1, 1): "prohibited", (6, 1, 5): "prohibited", (6, 1, 6): "prohibited",
}  # fmt: skip


def icmp_error(version: int, kind: int, code: int) -> IcmpError | None:
    """Return the meaning of an ICMP message; None if it is no error."""
    return ERROR_CODES.get((version, kind, code)) or ERROR_TYPES.get((version, kind))


def with_port(address: str, port: int) -> str:
    """Return an address and a port as in a URL; port 0 is left out."""
    return address if not port else f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


@dataclass(frozen=True, slots=True)
class Packet:
    """An IP packet. body: what was recorded of it after the IP header."""

    version: int
    source_ip: str
    destination_ip: str
    protocol: int
    size: int
    ttl: int
    may_fragment: bool
    body: bytes

    def number(self, offset: int, length: int = 1) -> int:
        """Return a field of the transport header."""
        return int.from_bytes(self.body[offset : offset + length])

    @property
    def ports(self) -> tuple[int, int]:
        """Source and destination port; 0 for ICMP."""
        return (self.number(0, 2), self.number(2, 2)) if self.protocol in (IPPROTO_TCP, IPPROTO_UDP) else (0, 0)

    @property
    def source(self) -> str:
        """Address and port."""
        return with_port(self.source_ip, self.ports[0])

    @property
    def destination(self) -> str:
        """Address and port."""
        return with_port(self.destination_ip, self.ports[1])

    @property
    def tcp_flags(self) -> int:
        """0 for other protocols."""
        return self.number(13) if self.protocol == IPPROTO_TCP else 0

    @property
    def is_tunnel(self) -> bool:
        """Whether it is VXLAN, on whatever port."""
        return self.protocol == IPPROTO_UDP and self.body[8:10] == VXLAN_FLAGS

    @property
    def inner(self) -> Packet:
        """The packet in the tunnel, or this one."""
        return (parse(self.body[VXLAN_BYTES:]) if self.is_tunnel else None) or self

    @property
    def error(self) -> IcmpError | None:
        """Its meaning if it is an ICMP error."""
        return icmp_error(self.version, self.number(0), self.number(1)) if self.protocol == ICMP[self.version] else None

    @property
    def quoted(self) -> Packet | None:
        """The packet that an ICMP error is about."""
        return parse(self.body[8:]) if self.error else None

    def __str__(self) -> str:
        if self.error:
            kind = f"ICMP {self.error}" + (f" (MTU {self.number(6, 2)})" if self.error == "too big" else "")
        elif self.protocol == IPPROTO_TCP:
            kind = "TCP " + "-".join(name for bit, name in ((SYN, "SYN"), (RST, "RST"), (8, "PSH"), (16, "ACK")) if self.tcp_flags & bit)
        else:
            kind = "UDP" if self.protocol == IPPROTO_UDP else "ICMP echo"
        return f"{kind} {self.source} > {self.destination}, {self.size} bytes"


def parse(data: bytes) -> Packet | None:
    """Return the packet that begins with an IP header; None for anything else, and for fragments but the first."""
    version = data[0] >> 4 if data else 0
    if version not in HEADER_BYTES or len(data) < HEADER_BYTES[version] + 8:
        return None
    if version == 4:
        fragment = int.from_bytes(data[6:8])
        addresses = (str(ip_address(data[12:16])), str(ip_address(data[16:20])))
        packet = Packet(4, *addresses, data[9], int.from_bytes(data[2:4]), data[8], not fragment & 0x4000, data[(data[0] & 15) * 4 :])
        return None if fragment & 0x1FFF else packet
    addresses = (str(ip_address(data[8:24])), str(ip_address(data[24:40])))
    return (
        None if data[6] == IPPROTO_FRAGMENT else Packet(6, *addresses, data[6], 40 + int.from_bytes(data[4:6]), data[7], False, data[40:])
    )
