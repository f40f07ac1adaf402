"""The endpoints of a large Service in numbered slots. One that goes leaves its slot to the last: no other is renumbered. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, zip_longest

from moorings_core.ports.proxy import Endpoint, ServicePort

PAGE = 256
Pages = tuple[tuple[Endpoint, ...], ...]


@dataclass(frozen=True, slots=True)
class EndpointSlots:
    """A collection of endpoints, numbered from 0 in each family. Versions share the pages in which they do not differ.

    As the `endpoints` of a ServicePort, those that are local are among its `local_endpoints`, too. As its `draining_endpoints`, it lists
    them in `local`.
    """

    four: Pages = ()
    six: Pages = ()
    local: tuple[Endpoint, ...] = ()

    def __len__(self) -> int:
        return self.count(six=False) + self.count(six=True)

    def __iter__(self) -> Iterator[Endpoint]:
        return chain(*self.four, *self.six)

    def __contains__(self, endpoint: object) -> bool:
        return any(endpoint in page for page in (*self.four, *self.six))

    def count(self, *, six: bool) -> int:
        """Return the number of endpoints in one family."""
        return _count(self.six if six else self.four)

    def differences(self, other: EndpointSlots, *, six: bool) -> Iterator[tuple[int, Endpoint]]:
        """Yield the slots of one family in which another version has something else, or nothing."""
        pairs = zip_longest(*((self.six, other.six) if six else (self.four, other.four)), fillvalue=())
        for number, (mine, theirs) in enumerate(pairs):
            if mine is not theirs:
                yield from ((number * PAGE + n, a) for n, (a, b) in enumerate(zip_longest(mine, theirs)) if a and a != b)


class SlotTable:
    """The slots of one family, as they change."""

    def __init__(self) -> None:
        self._slots: dict[Endpoint, int] = {}
        self._endpoints: list[Endpoint] = []
        self._pages: list[tuple[Endpoint, ...]] = []
        self._stale: set[int] = set()

    def __contains__(self, endpoint: object) -> bool:
        return endpoint in self._slots

    def put(self, endpoint: Endpoint, *, present: bool) -> None:
        """Add or remove an endpoint; idempotent."""
        if present and endpoint not in self._slots:
            self._slots[endpoint] = len(self._endpoints)
            self._stale.add(len(self._endpoints) // PAGE)
            self._endpoints.append(endpoint)
        elif not present and endpoint in self._slots:
            slot, last = self._slots.pop(endpoint), self._endpoints.pop()
            self._stale |= {slot // PAGE, len(self._endpoints) // PAGE}
            if last != endpoint:
                self._endpoints[slot], self._slots[last] = last, slot

    def pages(self) -> Pages:
        """Return the present version."""
        for number in sorted(self._stale):
            self._pages[number : number + 1] = [tuple(self._endpoints[number * PAGE : (number + 1) * PAGE])]
        del self._pages[-(-len(self._endpoints) // PAGE) :]
        self._stale = set()
        return tuple(self._pages)


def of_family(endpoints: Iterable[Endpoint], *, six: bool) -> list[Endpoint]:
    """Return the endpoints of one family, in their order; a large Service's others are not read."""
    if isinstance(endpoints, EndpointSlots):
        return list(chain(*(endpoints.six if six else endpoints.four)))
    return [each for each in endpoints if (":" in each[0]) == six]


def serving(port: ServicePort, other: ServicePort | None = None) -> Iterator[Endpoint]:
    """Yield the endpoints that keep their flows. With another version of a large Service's port, less those in the same slot there.

    So what this yields for one version and not for the other is exactly what serves in the one alone.
    """
    yield from port.local_endpoints
    for mine, theirs in ((port.endpoints, other and other.endpoints), (port.draining_endpoints, other and other.draining_endpoints)):
        if isinstance(mine, EndpointSlots) and isinstance(theirs, EndpointSlots):
            yield from mine.local
            yield from (endpoint for six in (False, True) for _, endpoint in mine.differences(theirs, six=six))
        else:
            yield from mine


def _count(pages: Sequence[Sequence[Endpoint]]) -> int:
    return (len(pages) - 1) * PAGE + len(pages[-1]) if pages else 0
