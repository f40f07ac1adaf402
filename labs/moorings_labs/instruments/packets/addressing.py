"""Fills in the addresses that a packet leaves open, from the calling thread's network namespace.

Left to itself, scapy takes them from the machine's routes, and asks for MACs on the machine's network.
"""

from __future__ import annotations

import socket
from ipaddress import IPv6Address, ip_address

from scapy.layers.inet import IP
from scapy.layers.inet6 import ICMPv6ND_NS, ICMPv6NDOptSrcLLAddr, IPv6
from scapy.layers.l2 import ARP, Ether
from scapy.packet import Packet

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink.objects import UNICAST
from moorings_core.kernel.rtnetlink.wire import Ip, family_of
from moorings_labs.instruments.errors import BadArgument, InstrumentError

from . import exchange
from .exchange import Probe

BROADCAST = "ff:ff:ff:ff:ff:ff"
SOLICITED_NODES = IPv6Address("ff02::1:ff00:0")
"""Source: RFC 4291, 2.7.1"""
NEIGHBOUR_SECONDS = 3.0
DISCARD_PORT = 9
OWN_MAC_FIELDS: dict[type[Packet], str] = {Ether: "src", ARP: "hwsrc", ICMPv6NDOptSrcLLAddr: "lladdr"}


class Addressing:
    """The interfaces, routes and neighbours of a source."""

    def __init__(self, connection: rtnetlink.Connection, interface: str) -> None:
        """interface: "" lets the routes decide. Raises BadArgument."""
        self._connection = connection
        self._interface = interface
        self._links = {link.name: link for link in connection.links()}
        self._macs: dict[tuple[int, Ip], str] = {}
        if interface and interface not in self._links:
            raise BadArgument(f"the source has no interface {interface!r}; it has {', '.join(list(self._links)[:20])}")

    def probe(self, packet: Packet) -> Probe:
        """Complete a packet in place, and build it. Raises BadArgument, InstrumentError."""
        first_layer = type(packet)
        if first_layer not in (Ether, IP, IPv6):
            raise BadArgument(f"a packet begins with Ether, IP or IPv6, not with {first_layer.__name__}")
        headers = [layer for layer in packet.iterpayloads() if isinstance(layer, IP | IPv6 | ARP)]
        for header in headers:
            field = "psrc" if isinstance(header, ARP) else "src"
            if header.fields.get(field) is None:
                header.setfieldval(field, self._source_for(_destination(header)))
        link = self._link_to(_destination(headers[0]) if headers else None)
        for layer in packet.iterpayloads():
            self._fill_macs(layer, link, headers[0] if headers and layer is packet else None)
        try:
            data = bytes(packet)
            return Probe(data, first_layer(data), link.name if first_layer is Ether else self._interface)
        except Exception as error:  # scapy raises whatever a conversion does
            raise BadArgument(f"cannot build the packet: {error}") from None

    def _fill_macs(self, layer: Packet, link: rtnetlink.Link, header: Packet | None) -> None:
        field = OWN_MAC_FIELDS.get(type(layer))
        if field and layer.fields.get(field) is None:
            layer.setfieldval(field, link.mac)
        if isinstance(layer, Ether) and layer.fields.get("dst") is None:
            layer.dst = self._next_hop_mac(link, _destination(header)) if isinstance(header, IP | IPv6) else BROADCAST

    def _source_for(self, destination: Ip) -> str:
        """Connecting a datagram socket chooses the address, and sends nothing."""
        is_on_link = destination.is_multicast or destination.is_link_local
        with socket.socket(family_of(destination), socket.SOCK_DGRAM) as sock:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
            interface = self._link_to(destination).name if is_on_link else self._interface
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
            try:
                sock.connect((str(destination), DISCARD_PORT))
            except OSError as error:
                raise InstrumentError(f"the source has no route to {destination}: {error.strerror}") from None
            return str(sock.getsockname()[0]).partition("%")[0]

    def _link_to(self, destination: Ip | None) -> rtnetlink.Link:
        if self._interface:
            return self._links[self._interface]
        route = self._connection.route_to(destination) if destination else None
        link = next((link for link in self._links.values() if route and link.index == route.link), self._links.get("eth0"))
        if link is None:
            raise BadArgument(f"name the interface to send on: {', '.join(list(self._links)[:20])}")
        return link

    def _next_hop_mac(self, link: rtnetlink.Link, destination: Ip) -> str:
        if destination.is_multicast:  # RFC 1112, 6.4; RFC 2464, 7
            prefix, mask = (0x01005E << 24, 0x7FFFFF) if destination.version == 4 else (0x3333 << 32, 0xFFFFFFFF)
            return (prefix | int(destination) & mask).to_bytes(6).hex(":")
        route = self._connection.route_to(destination)
        if route and route.type != UNICAST:
            return BROADCAST
        hop = route.gateway if route and route.gateway and route.link == link.index else destination
        if (link.index, hop) not in self._macs:
            neighbours = {entry.address: entry.mac for entry in self._connection.neighbours(family_of(hop), link.index)}
            self._macs[link.index, hop] = neighbours.get(hop) or self._solicit(link, hop)
        return self._macs[link.index, hop]

    def _solicit(self, link: rtnetlink.Link, hop: Ip) -> str:
        if hop.version == 4:
            question = Ether() / ARP(pdst=str(hop))
        else:
            group = SOLICITED_NODES + (int(hop) & 0xFFFFFF)
            question = Ether() / IPv6(dst=str(group)) / ICMPv6ND_NS(tgt=str(hop)) / ICMPv6NDOptSrcLLAddr()
        probe = Addressing(self._connection, link.name).probe(question)
        exchange.run([probe], NEIGHBOUR_SECONDS)
        if probe.answer is None:
            raise InstrumentError(f"the next hop {hop} does not answer on {link.name}: give Ether(dst=...)")
        return str(probe.answer.src)


def _destination(header: Packet) -> Ip:
    field = "pdst" if isinstance(header, ARP) else "dst"
    try:
        return ip_address(header.fields.get(field, ""))
    except ValueError:
        raise BadArgument(f"{type(header).__name__} needs an address as {field}") from None
