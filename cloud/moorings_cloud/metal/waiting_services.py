"""Services that wait for an address, by what would help them: so that a freed address is offered to those that can have it. Pure."""

from collections import OrderedDict
from collections.abc import Collection, Iterator

from moorings_core.ports.objects import Key

Need = tuple[str, str]
"""(pool, family): any address of a family in a pool; ("", address): this one"""


class WaitingServices:
    """Queues by need, in the order in which the Services came."""

    def __init__(self) -> None:
        self._needs: dict[Key, frozenset[Need]] = {}
        self._queues: dict[Need, OrderedDict[Key, None]] = {}

    def __iter__(self) -> Iterator[Key]:
        return iter(tuple(self._needs))

    def set(self, service: Key, needs: Collection[Need]) -> None:
        """Note what a Service waits for, nothing if it has all. It keeps its place where it waits for the same."""
        before, now = self._needs.pop(service, frozenset()), frozenset(needs)
        for need in before - now:
            queue = self._queues[need]
            del queue[service]
            if not queue:
                del self._queues[need]
        for need in now - before:
            self._queues.setdefault(need, OrderedDict())[service] = None
        if now:
            self._needs[service] = now

    def queue(self, need: Need) -> Iterator[Key]:
        """Yield the Services that wait for something, the first that came first. They may not change meanwhile."""
        yield from self._queues.get(need, ())
