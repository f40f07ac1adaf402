"""Finds why a packet went no further than where it was last seen."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from socket import IPPROTO_UDP

from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.nftables.rule_trace import NF_QUEUE
from moorings_labs.endpoints import Endpoint
from moorings_labs.faults.rule_text import table_name

from .journey import Leg
from .network_state import NetworkState, Port, Route
from .observer import Sighting
from .packets import RST, Packet
from .result import Drop
from .rule_causes import RuleCauses

ETHERNET_BYTES = 14
TOO_BIG = "bytes exceed the MTU"
LOOKUP_FAILURES = ("IP_INNOROUTES", "IP_OUTNOROUTES", "IP_INADDRERRORS")


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """kernel_reasons: by the length of the dropped frame."""

    network: NetworkState
    rules: RuleCauses
    kernel_reasons: Mapping[int, str]

    def unsent(self, place: Endpoint, leg: Leg, address: str, size: int) -> Drop | None:
        """Return why a packet never left its sender; None if nothing there stops it."""
        hits = leg.hits_at(place)
        address = hits[-1].packet.destination_ip if hits else address
        return self.rules.drop_in(hits) or self._on_route(place, self.network.route(place, address), address, size)

    def end_of(self, leg: Leg, response: Packet | None = None) -> Drop | None:
        """Return why a leg with sightings ends; None if the packet was delivered. response: what was sent back."""
        last = leg.sightings[-1]
        device = str(last.place)
        hits = leg.hits_at(last.place)
        if drop := self.rules.drop_in(hits):
            return drop
        port = self.network.port(last.place, last.frame.interface)
        if hits and hits[-1].event.verdict == NF_QUEUE and not last.is_outgoing:
            reason = f"it went into an NFQUEUE on link {self._link_name(port)} and did not come out in time"
            if owners := [fault.id for fault in self.rules.faults if table_name(fault) == hits[-1].event.table]:
                return self._blame(Drop(device, "unknown", "it was held back or dropped"), owners)
            return self._loss(port) or self._blame(Drop(device, "unknown", reason), self._faults(port, "delay"))
        kernel_drop = self._kernel_drop(last)
        if last.is_outgoing:
            drop = self._after_sending(last, port)
        elif port.bridge:
            drop = self._in_bridge(last, port)
        else:
            packet = hits[-1].packet if hits and hits[-1].packet.is_tunnel == last.wire.is_tunnel else last.wire
            route = self.network.route(last.place, packet.destination_ip, packet, "" if port.name == "lo" else port.name)
            if route.is_local and not packet.is_tunnel:
                return self._at_destination(last.place, packet, response) or (None if response else kernel_drop)
            if packet.ttl <= 1:
                return Drop(device, "ttl", "its time to live ran out, as in a routing loop")
            if route.error and kernel_drop and kernel_drop.names[0] not in LOOKUP_FAILURES:  # such as the reverse path filter
                return kernel_drop
            drop = self._on_route(last.place, route, packet.destination_ip, 0 if packet.may_fragment else packet.size)
        if drop is None and response and response.error == "too big":
            drop = Drop(device, "mtu", f"{last.wire.size} bytes exceed the path MTU {response.number(6, 2)}")
        unknown = Drop(device, "unknown", f"last seen on {port.name}; a slow link may need a longer timeout")
        return drop or kernel_drop or unknown

    def _kernel_drop(self, last: Sighting) -> Drop | None:
        reason = self.kernel_reasons.get(last.wire.size + ETHERNET_BYTES)
        return Drop(str(last.place), "kernel", f"the kernel gives the reason {reason}", (reason,)) if reason else None

    def _at_destination(self, place: Endpoint, packet: Packet, response: Packet | None) -> Drop | None:
        if response:
            is_closed = bool(response.tcp_flags & RST) or response.error == "port unreachable"
        else:  # ICMP errors have a rate limit
            is_closed = packet.protocol == IPPROTO_UDP and not self.network.has_udp_socket(place, packet)
        return Drop(str(place), "closed-port", f"nothing listens on {packet.destination}") if is_closed else None

    def _after_sending(self, last: Sighting, port: Port) -> Drop | None:
        if port.kind == "vxlan":
            if address := self.network.tunnel_end(port, last.frame.destination_mac):
                return self._on_route(last.place, self.network.route(last.place, address), address, 0)
            return Drop(str(last.place), "no-route", f"the tunnel {port.name} has no peer for {last.packet.destination_ip}")
        peer = self.network.peer(port)
        if drop := self._on_link(port, last.wire.size):
            return drop
        if peer is None:
            return Drop(str(last.place), "left-lab", f"it left the observed network by {port.name}, and no answer came")
        return self._wrong_mac(last, peer)

    def _in_bridge(self, last: Sighting, arrival: Port) -> Drop | None:
        if last.place.kind == "machine":
            return Drop(str(last.place), "left-lab", f"it left the lab by the bridge {arrival.bridge}, and no answer came")
        for port in self.network.ports(last.place):
            peer = self.network.peer(port) if port.bridge == arrival.bridge else None
            if peer and peer.mac == last.frame.destination_mac:
                return self._on_link(port, last.wire.size) or self._loss(port)
        reason = f"no port leads to {last.frame.destination_mac}"
        return self._absence(last.place, last.wire.destination_ip) or Drop(str(last.place), "no-neighbour", reason)

    def _wrong_mac(self, last: Sighting, peer: Port) -> Drop | None:
        if peer.bridge or peer.mac == last.frame.destination_mac:
            return None
        return Drop(str(last.place), "no-neighbour", f"it was sent to {last.frame.destination_mac}, but {peer.place} has {peer.mac}")

    def _on_route(self, place: Endpoint, route: Route, address: str, size: int) -> Drop | None:
        if not route.interface:
            no_route = Drop(str(place), "no-route", f"no route to {address}")
            return self._isolation(place, place) or self._absence(place, address) or no_route
        port = self.network.port(place, route.interface)
        if drop := self._on_link(port, size):
            return drop
        if self.network.is_unresolved(place, route):
            reason = f"{route.next_hop} does not answer {'neighbour discovery' if ':' in route.next_hop else 'ARP'} on {port.name}"
            return self._absence(place, route.next_hop) or self._loss(port) or Drop(str(place), "no-neighbour", reason)
        return self._loss(port)

    def _absence(self, place: Endpoint, address: str) -> Drop | None:
        """Return a drop at a place if the owner of an address is cut off."""
        owner = self.network.owner(address)
        return self._isolation(place, self.network.places[owner.node]) if owner else None

    def _isolation(self, place: Endpoint, device: Endpoint) -> Drop | None:
        """Return a drop at a place if a device is off, or all its links are down."""
        if not is_netns(device.netns):
            faults = [fault.id for fault in self.rules.faults if fault.kind in ("kill", "power-cut") and device.name in fault.nodes]
            return self._blame(Drop(str(place), "link-down", f"{device} is off", (str(device),)), faults)
        ports = [port for port in self.network.ports(device) if self.network.link(port) or (device.kind == "pod" and port.kind == "veth")]
        drop = self._on_link(ports[0], 0) if ports and not any(port.is_up for port in ports) else None
        return replace(drop, device=str(place)) if drop else None

    def _on_link(self, port: Port, size: int) -> Drop | None:
        name = self._link_name(port)
        if not port.is_up:
            return self._blame(Drop(str(port.place), "link-down", f"link {name} is down", (name,)), self._faults(port, "link-down"))
        mtu = min(port.mtu, (self.network.peer(port) or port).mtu)
        if size > mtu:
            drop = Drop(str(port.place), "mtu", f"{size} {TOO_BIG} {mtu} of link {name}", (name,))
            return self._blame(drop, self._faults(port, "mtu"))
        return None

    def _loss(self, port: Port) -> Drop | None:
        """Return a drop on a link that is set to lose packets. Neither netem nor the relay tells which packets those were."""
        link = self.network.link(port)
        if link and link.properties.loss:
            return Drop(str(port.place), "loss", f"probably lost: link {link.name} loses {link.properties.loss:g}%", (link.name,))
        return None

    def _link_name(self, port: Port) -> str:
        if link := self.network.link(port):
            return link.name
        peer = self.network.peer(port)
        return f"{port.place}:{peer.place}" if peer else port.name

    def _faults(self, port: Port, kind: str) -> list[str]:
        ends = {f"{end.place.namespace}/{end.place.name}" for end in (port, self.network.peer(port)) if end}
        faults = [fault for fault in self.rules.faults if fault.kind == kind]
        return [fault.id for fault in faults if self._link_name(port) in fault.links or any(pod.name in ends for pod in fault.pods)]

    def _blame(self, drop: Drop, ids: Collection[str]) -> Drop:
        faults = ", ".join(str(fault) for fault in self.rules.faults if fault.id in ids)
        return Drop(drop.device, "fault", f"{drop.reason}: fault {faults}", tuple(ids)) if ids else drop
