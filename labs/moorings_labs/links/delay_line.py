"""When the packets of one direction arrive, and which never do. Pure; it computes as netem does with a rate (netem_enqueue)."""

from collections import deque
from random import Random

from moorings_core.ports.links import LinkProperties

from .directions import ETHERNET_HEADER_BYTES, packet_limit


class DelayLine:
    """The packets that are under way, in order."""

    def __init__(self, properties: LinkProperties, random: Random) -> None:
        self.packets = 0
        self.dropped = 0
        self._random = random
        self._waiting: deque[tuple[float, bytes]] = deque()
        self.configure(properties)

    def configure(self, properties: LinkProperties) -> None:
        """Set the properties for packets to come."""
        self._properties = properties
        self._limit = packet_limit(properties)

    def admit(self, packet_id: bytes, length: int, now: float) -> bool:
        """Take in an IP packet; return False if it is to be dropped."""
        properties = self._properties
        self.packets += 1
        if len(self._waiting) >= self._limit or self._random.random() * 100 < properties.loss:
            self.dropped += 1
            return False
        arrival = now + properties.delay
        if properties.jitter:
            arrival += self._random.uniform(-properties.jitter, properties.jitter)
        if self._waiting:
            arrival = max(arrival, self._waiting[-1][0])
        if properties.rate:
            arrival += (length + ETHERNET_HEADER_BYTES) * 8 / properties.rate
        self._waiting.append((arrival, packet_id))
        return True

    @property
    def next_arrival(self) -> float | None:
        """When the first packet is due."""
        return self._waiting[0][0] if self._waiting else None

    def release(self, now: float) -> bytes | None:
        """Take out the packets that are due; return the ID of the last."""
        packet_id = None
        while self._waiting and self._waiting[0][0] <= now:
            packet_id = self._waiting.popleft()[1]
        return packet_id
