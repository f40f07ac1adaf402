"""Records packets and the rules that they match in many namespaces at once."""

import socket
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field

from moorings_core.kernel import open_file_limit
from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.nftables import NftablesError
from moorings_core.kernel.nftables.rule_trace import RuleEvent, RuleTrace
from moorings_core.kernel.packet_patterns import Pattern
from moorings_core.kernel.packet_ring import FRAMES, Frame, PacketRing
from moorings_labs.endpoints import Endpoint
from moorings_labs.topology.model import Topology

from .packets import Packet, parse

THREADS = 32
"""Opening and closing a ring mostly waits for RCU grace periods"""


@dataclass(frozen=True, slots=True)
class Sighting:
    """A packet on an interface. packet: without the tunnel that `wire` may have."""

    place: Endpoint
    frame: Frame
    wire: Packet
    packet: Packet

    @property
    def is_outgoing(self) -> bool:
        """Whether it was being sent."""
        return self.frame.kind == socket.PACKET_OUTGOING


@dataclass(frozen=True, slots=True)
class RuleHit:
    """A packet in a chain. Of a tunnel's packet only the outer headers are known."""

    place: Endpoint
    event: RuleEvent
    packet: Packet


@dataclass(slots=True)
class Observation:
    """Sightings in the order of time, and each place's hits in theirs. gaps: what could not be observed."""

    sightings: list[Sighting] = field(default_factory=list)
    hits: list[RuleHit] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)


@contextmanager
def observing(places: Sequence[Endpoint], topology: Topology, patterns: Collection[Pattern]) -> Iterator[Observation]:
    """Record during a block; the observation is filled at its end. Raises OSError."""
    open_file_limit.raise_limit()
    observation = Observation()
    recorders = [_Recorder(place, patterns, observation) for place in places]
    try:
        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(lambda recorder: recorder.open(topology), recorders))
        for recorder in recorders:
            recorder.listen()
        yield observation
        for recorder in recorders:
            recorder.read()
        observation.sightings.sort(key=lambda sighting: sighting.frame.nanoseconds)
    finally:
        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(_Recorder.close, recorders))


class _Recorder:
    def __init__(self, place: Endpoint, patterns: Collection[Pattern], observation: Observation) -> None:
        self._place = place
        self._patterns = patterns
        self._observation = observation
        self._held = ExitStack()
        self._rings: list[PacketRing] = []
        self._rules: RuleTrace | None = None

    def open(self, topology: Topology) -> None:
        place = self._place
        is_machine = place.kind == "machine"  # its other interfaces and its firewall are not the lab's
        interfaces = [link.end(place.name).name for link in topology.links_of(place.name)] if is_machine else [""]
        try:
            self._rings = [self._held.enter_context(closing(PacketRing(place.netns, interface))) for interface in interfaces]
            if not is_machine:
                self._rules = self._held.enter_context(closing(RuleTrace(place.netns, self._patterns)))
        except NftablesError as error:
            self._observation.gaps.append(f"the rules of {place} were not traced, which takes Linux 5.12: {str(error).splitlines()[0]}")
        except OSError:
            if is_netns(place.netns):  # otherwise a node that is off, or a pod that has ended
                raise

    def listen(self) -> None:
        for ring in self._rings:
            ring.listen(self._patterns)
        if self._rules:
            self._rules.listen()

    def read(self) -> None:
        frames = [frame for ring in self._rings for frame in ring.frames()]
        events = self._rules.finish() if self._rules else []
        self._observation.sightings += [Sighting(self._place, frame, wire, wire.inner) for frame in frames if (wire := parse(frame.data))]
        self._observation.hits += [RuleHit(self._place, event, packet) for event in events if (packet := parse(event.headers))]
        if len(frames) >= FRAMES or (self._rules and self._rules.has_overflowed):
            self._observation.gaps.append(f"other traffic filled the buffer at {self._place}: the path and the cause may be wrong")

    def close(self) -> None:
        self._held.close()
