"""When addresses are announced: often after a node has taken them, as frames get lost and some routers limit them, then now and then.
Pure.
"""

import heapq
from collections.abc import Iterator

# Seconds between the announcements after a node has taken an address; IPv6 demands a second at least (RFC 4861, 7.2.6)
GAPS = (0.2, 0.8, 1.0, 2.0)
GAPS6 = (1.0, 1.0, 2.0)

EVERY = 30.0
"""Seconds between later ones: switches forget where an address is after some minutes without a frame from it"""


class Announcements:
    """The next announcement of each address."""

    def __init__(self) -> None:
        self._heap: list[tuple[float, str, int, int]] = []
        """(when, address, round, how many went before): those count that are of the newest round of their address"""
        self._rounds: dict[str, int] = {}
        self._number = 0

    def start(self, address: str, now: float) -> None:
        """Announce an address from now on, anew where it was announced already."""
        self._number += 1
        self._rounds[address] = self._number
        heapq.heappush(self._heap, (now, address, self._number, 0))

    def stop(self, address: str) -> None:
        """Announce an address no longer."""
        self._rounds.pop(address, None)

    def due(self, now: float) -> Iterator[str]:
        """Yield the addresses to announce now."""
        while self._heap and self._heap[0][0] <= now:
            _, address, number, before = heapq.heappop(self._heap)
            if self._rounds.get(address) == number:
                gaps = GAPS6 if ":" in address else GAPS
                gap = gaps[before] if before < len(gaps) else EVERY
                heapq.heappush(self._heap, (now + gap, address, number, before + 1))
                yield address
