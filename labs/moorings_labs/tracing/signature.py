"""Recognises a probe and its replies: roughly in the kernel, then exactly. Pure."""

from collections.abc import Iterable
from socket import IPPROTO_TCP, IPPROTO_UDP

from moorings_core.kernel.packet_patterns import Field, Pattern

from .packets import ECHO_REQUEST, ETHERTYPES, HEADER_BYTES, ICMP, RST, SYN, VXLAN_BYTES, VXLAN_FLAGS, Packet
from .probe import Probe

PROTOCOL_OFFSETS = {4: 9, 6: 6}


def patterns(probe: Probe) -> set[Pattern]:
    """Return what to record, plain and inside VXLAN. A UDP reply has no token, and NAT may give it any port, so that is all UDP."""
    start = HEADER_BYTES[probe.version]
    alternatives: list[tuple[Field, ...]] = [(_protocol(probe.version, ICMP[probe.version]),)]
    if probe.protocol == "tcp":
        prefix = probe.sequence.to_bytes(4)[:2]
        alternatives += [(_protocol(probe.version, IPPROTO_TCP), Field(start + offset, prefix)) for offset in (4, 8)]
    elif probe.protocol == "udp":
        alternatives.append((_protocol(probe.version, IPPROTO_UDP), Field(start + 8, VXLAN_FLAGS, is_equal=False)))
    plain = {Pattern(ETHERTYPES[probe.version], fields) for fields in alternatives}
    tunnel_errors = {Pattern(ETHERTYPES[version], (_protocol(version, ICMP[version]),)) for version in ETHERTYPES}
    return plain | tunnel_errors | {_tunnelled(pattern, version) for pattern in plain for version in ETHERTYPES}


def _protocol(version: int, protocol: int) -> Field:
    return Field(PROTOCOL_OFFSETS[version], bytes([protocol]))


def _tunnelled(pattern: Pattern, version: int) -> Pattern:
    start = HEADER_BYTES[version] + VXLAN_BYTES
    tunnel = (
        _protocol(version, IPPROTO_UDP),
        Field(HEADER_BYTES[version] + 8, VXLAN_FLAGS),
        Field(start - 2, pattern.ethertype.to_bytes(2)),
    )
    return Pattern(ETHERTYPES[version], (*tunnel, *(field._replace(offset=start + field.offset) for field in pattern.fields)))


class Signature:
    """Tells which packets belong to a probe. follows_data: TCP's data packet counts, not the handshake."""

    def __init__(self, probe: Probe, packets: Iterable[Packet], *, follows_data: bool) -> None:
        self._probe = probe
        self._protocol = probe.socket_kind[2]
        self._follows_data = follows_data
        self._sources: set[str] = set()
        for packet in packets:  # in the order of time, since an echo server's reply has the token too
            if self.is_request(packet):
                self._sources.add(packet.source)

    def is_request(self, packet: Packet) -> bool:
        """Whether it is the probe."""
        if packet.protocol != self._protocol:
            return False
        if packet.protocol == IPPROTO_TCP:
            has_data = packet.size > HEADER_BYTES[packet.version] + (packet.number(12) >> 4) * 4
            return has_data == self._follows_data and packet.number(4, 4) == self._probe.sequence + has_data
        if packet.body[8:16] != self._probe.token:
            return False
        return packet.number(0) == ECHO_REQUEST[packet.version] if packet.protocol != IPPROTO_UDP else not self.is_reply(packet)

    def is_reply(self, packet: Packet) -> bool:
        """Whether it answers the probe in its own protocol."""
        if packet.protocol != self._protocol:
            return False
        if packet.protocol == IPPROTO_UDP:
            return packet.destination in self._sources
        if packet.protocol == IPPROTO_TCP:
            data_bytes = packet.number(8, 4) - self._probe.sequence - 1
            return 0 < data_bytes < self._probe.size if self._follows_data else data_bytes == 0 and bool(packet.tcp_flags & (SYN | RST))
        return packet.body[8:16] == self._probe.token and packet.number(0) != ECHO_REQUEST[packet.version]

    def is_error(self, packet: Packet) -> bool:
        """Whether it is an ICMP error about the probe, or about the tunnel's packet around it."""
        quoted = packet.quoted
        return quoted is not None and self.is_request(quoted.inner)
