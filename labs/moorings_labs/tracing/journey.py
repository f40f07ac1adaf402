"""Picks one packet's way out of an observation, and describes it hop by hop."""

import socket
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import groupby

from moorings_labs.endpoints import Endpoint

from .network_state import NetworkState
from .observer import Observation, RuleHit, Sighting
from .packets import HEADER_BYTES, VXLAN_BYTES, Packet
from .result import Hop

TCP_TIMESTAMP = b"\x08\x0a"


@dataclass(frozen=True, slots=True)
class Leg:
    """The way of a request or a reply. Of several transmissions it is the one that came furthest."""

    sightings: Sequence[Sighting]
    hits: Sequence[RuleHit]
    transmissions: int

    def hits_at(self, place: Endpoint) -> list[RuleHit]:
        """Return the hits in one place."""
        return [hit for hit in self.hits if hit.place == place]


def leg_of(observation: Observation, belongs: Callable[[Packet], bool], network: NetworkState) -> Leg:
    """Return the leg of the packets that a test accepts."""
    transmissions: dict[bytes, list[Sighting]] = defaultdict(list)
    for sighting in observation.sightings:
        if belongs(sighting.packet):
            transmissions[_transmission(sighting.packet)].append(sighting)
    sightings = max((_without_copies(group, network) for group in transmissions.values()), key=len, default=[])
    hits = [hit for hit in observation.hits if belongs(hit.packet) or (sightings and _resembles(hit, sightings[-1]))]
    return Leg(sightings, hits, len(transmissions))


def _transmission(packet: Packet) -> bytes:
    """Return TCP's timestamp, since a retransmission may take another path. The size is no key: offload changes it on the way."""
    packet = (packet.quoted or packet).inner
    return packet.body[20:40].partition(TCP_TIMESTAMP)[2][:4] if packet.protocol == socket.IPPROTO_TCP else b""


def _resembles(hit: RuleHit, last: Sighting) -> bool:
    """Whether a hit whose headers end before the token is of the packet that was last seen in that place."""
    packet = hit.packet
    if hit.place != last.place:
        return False
    if not packet.is_tunnel:
        return packet.error is not None and (packet.error, packet.size) == (last.packet.error, last.packet.size)
    is_same_flow = packet.source == last.wire.source if last.wire.is_tunnel else last.is_outgoing
    return is_same_flow and packet.size == HEADER_BYTES[packet.version] + VXLAN_BYTES + last.packet.size


def _without_copies(sightings: Sequence[Sighting], network: NetworkState) -> list[Sighting]:
    """Leave out repetitions, and the copies that a bridge floods to hosts with another MAC."""
    unique: dict[object, Sighting] = {}
    for sighting in sightings:
        port = network.port(sighting.place, sighting.frame.interface)
        if sighting.is_outgoing:
            peer = network.peer(port) if port.bridge else None
            is_copy = peer is not None and not peer.bridge and peer.mac != sighting.frame.destination_mac
        else:
            is_copy = sighting.frame.kind == socket.PACKET_OTHERHOST and not port.bridge
        if not is_copy:
            unique.setdefault((port, sighting.is_outgoing, sighting.wire.ttl, sighting.packet.ttl), sighting)
    return list(unique.values())


def hops_of(leg: Leg, network: NetworkState, start: int, remarks: Callable[[Sequence[RuleHit]], list[str]]) -> list[Hop]:
    """Return a leg's hops. start: in nanoseconds. remarks: what to say about the hits of a place."""
    hops: list[Hop] = []
    for place, group in groupby(leg.sightings, lambda sighting: sighting.place):
        sightings = list(group)
        first = sightings[0]
        last = sightings[-1]
        hits = [hit for hit in leg.hits_at(place) if not hit.packet.is_tunnel]
        before = hits[0].packet if hits and not hops else first.packet
        after = hits[-1].packet if hits and not last.is_outgoing and last is leg.sightings[-1] else last.packet
        actions = [] if hops else [str(before)]
        if first.wire.is_tunnel and not all(sighting.wire.is_tunnel for sighting in sightings):
            actions.append("out of VXLAN")
        if after.destination != before.destination:
            actions.append(f"DNAT to {after.destination}")
        actions += remarks(hits)
        if after.source != before.source:
            actions.append(f"SNAT to {after.source}")
        if last.wire.is_tunnel and (last.wire.source, last.wire.destination) != (first.wire.source, first.wire.destination):
            actions.append(f"VXLAN {last.wire.source_ip} > {last.wire.destination}, {last.wire.size} bytes")
        interfaces = tuple(network.port(place, sighting.frame.interface).name for sighting in sightings)
        milliseconds = round((first.frame.nanoseconds - start) / 1e6, 3)
        hops.append(Hop(str(place), milliseconds, interfaces, after.source, after.destination, last.wire.size, tuple(actions)))
    return hops
