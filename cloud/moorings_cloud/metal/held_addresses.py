"""The addresses that Services have, and the free ones of a pool; neither is searched from its beginning. Pure."""

import heapq
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from moorings_core.ports.cloud import LoadBalancer
from moorings_core.ports.objects import Key

from .pools import Pool, is_buggy, parsed


@dataclass(slots=True)
class _Held:
    """An address in use: which Service has which port of it, and what its Services have in common."""

    services: dict[Key, frozenset[str]] = field(default_factory=dict)
    ports: dict[str, Key] = field(default_factory=dict)
    sharing: tuple[str, ...] = ()


class HeldAddresses:
    """The addresses in use and their Services."""

    def __init__(self) -> None:
        self._held: dict[str, _Held] = {}
        self._shared: dict[tuple[str, ...], dict[str, None]] = {}

    def __contains__(self, address: object) -> bool:
        return address in self._held

    def is_exclusive(self, address: str) -> bool:
        """Whether an address is in use by a Service that shares it with none."""
        return address in self._held and not self._held[address].sharing

    def give(self, one: LoadBalancer, address: str) -> None:
        """Note that a Service has an address."""
        held = self._held.setdefault(address, _Held())
        held.services[one.service] = one.ports
        held.ports |= dict.fromkeys(one.ports, one.service)
        held.sharing = one.sharing
        if one.sharing:
            self._shared.setdefault(one.sharing, {})[address] = None

    def take(self, service: Key, address: str) -> None:
        """Note that a Service no longer has an address."""
        held = self._held[address]
        for port in held.services.pop(service):
            if held.ports.get(port) == service:
                del held.ports[port]
        if held.services:
            return
        del self._held[address]
        together = self._shared.get(held.sharing, {})
        together.pop(address, None)
        if not together:
            self._shared.pop(held.sharing, None)

    def is_free_for(self, one: LoadBalancer, address: str) -> bool:
        """Whether a Service can have an address: the others there share it, and have none of its ports."""
        held = self._held.get(address)
        if held is None or not held.services.keys() - {one.service}:
            return True
        return (
            bool(one.sharing)
            and one.sharing == held.sharing
            and all(held.ports.get(port, one.service) == one.service for port in one.ports)
        )

    def shared_by(self, one: LoadBalancer) -> Iterator[str]:
        """Yield the addresses that a Service may share."""
        yield from (address for address in self._shared.get(one.sharing, ()) if one.sharing and self.is_free_for(one, address))


class FreeAddresses:
    """The free addresses of a pool and family, the lowest first: what was given back, then what was never used."""

    def __init__(self, pool: Pool, family: str, is_used: Callable[[str], bool]) -> None:
        self._ranges = [one for one in pool.ranges if one.family == family]
        self._avoid_buggy, self._is_used = pool.avoid_buggy, is_used
        self._next = (0, int(self._ranges[0].first)) if self._ranges else (0, 0)
        self._returned: list[tuple[int, int]] = []
        self._listed: set[tuple[int, int]] = set()
        """What is in the heap `_returned`: an address may be taken by a wish and given back while it is there"""

    def first(self) -> str | None:
        """Return the lowest free address, None where there is none."""
        while self._returned:
            address = self._text(self._returned[0])
            if not self._is_used(address):
                return address
            self._listed.discard(heapq.heappop(self._returned))
        while self._next[0] < len(self._ranges):
            place, address = self._next, self._text(self._next)
            if not self._is_used(address) and not (self._avoid_buggy and is_buggy(parsed(address))):
                return address
            self._next = self._after(place)
        return None

    def give_back(self, address: str) -> None:
        """Note that an address of the pool is free again."""
        found = parsed(address)
        place = next((index, int(found)) for index, one in enumerate(self._ranges) if found in one)
        if place < self._next and place not in self._listed:
            self._listed.add(place)
            heapq.heappush(self._returned, place)

    def _after(self, place: tuple[int, int]) -> tuple[int, int]:
        index, number = place
        if number < int(self._ranges[index].last):
            return index, number + 1
        index += 1
        return index, int(self._ranges[index].first) if index < len(self._ranges) else 0

    def _text(self, place: tuple[int, int]) -> str:
        return str(type(self._ranges[place[0]].first)(place[1]))
