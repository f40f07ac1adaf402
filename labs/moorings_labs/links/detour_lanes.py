"""How the relay serves a detour."""

import socket
import time
from contextlib import suppress
from random import Random

from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.nfqueue_editing import EditingQueue
from moorings_core.ports.links import LinkProperties

from .damage import Damage
from .delay_line import DelayLine
from .detours import Detour

BATCH = 64


class DetourLane:
    """A bound queue. Its hits are the packets that it has held back, changed or dropped."""

    def __init__(self, detour: Detour) -> None:
        """Bind the queue. Raises OSError."""
        self.detour = detour
        self.hits = 0
        self.queue = EditingQueue(detour.netns, detour.queue)
        self._random = Random()
        self.line = DelayLine(detour.effect if isinstance(detour.effect, LinkProperties) else LinkProperties(), self._random)

    def receive(self) -> int:
        """Take in new packets; return how many."""
        packets = self.queue.read(BATCH)
        now = time.monotonic()
        for packet_id, content in packets:
            if isinstance(self.detour.effect, Damage):
                self._spoil(packet_id, content, self.detour.effect)
                continue
            self.hits += 1
            if not self.line.admit(packet_id, len(content), now):
                self.queue.drop(packet_id)
        return len(packets)

    def release(self, now: float) -> None:
        """Pass on the packets that are due."""
        if packet_id := self.line.release(now):
            self.queue.accept_through(packet_id)

    def is_needed(self) -> bool:
        """Whether its namespace still belongs to the lab."""
        return self.detour.has_namespace()

    def _spoil(self, packet_id: bytes, content: bytes, damage: Damage) -> None:
        result = damage.applied(content, self._random)
        if result == content:
            self.queue.accept_through(packet_id)
            return
        self.hits += 1
        if damage.corruption:  # where the kernel forbids the change it drops the packet, as the receiver would have
            self.queue.accept_as(packet_id, result)
            return
        self.queue.drop(packet_id)
        if result:
            with suppress(OSError):  # the pod has ended
                call_in(self.detour.netns, lambda: _send(result))


def _send(packet: bytes) -> None:
    """Send an IP packet as it is. In a user namespace, recent kernels refuse changes to a queued one. Source: raw(7)."""
    family, destination = (socket.AF_INET6, packet[24:40]) if packet[0] >> 4 == 6 else (socket.AF_INET, packet[16:20])
    with socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_RAW) as sender:
        sender.sendto(packet, socket.MSG_DONTWAIT, (socket.inet_ntop(family, destination), 0))
