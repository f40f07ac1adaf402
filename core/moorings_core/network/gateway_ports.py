"""Lets a node's policies guard its gateway's ports for as long as they are open. Both must run in one process.

The Node names a port only while load balancers may use it. Before and after that, a pod would reach it unjudged, as a port of its own node.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager

Guard = Callable[[], Awaitable[None]]
"""Takes in a change of `open_ports`. It raises nothing, and returns within seconds"""
_ports: dict[str, frozenset[int]] = {}
_guards: dict[str, Guard] = {}


def open_ports(node: str) -> frozenset[int]:
    """Return the ports on which a node's gateway may be listening."""
    return _ports.get(node, frozenset())


def is_guarded(node: str) -> bool:
    """Whether moorings' policies run on a node. Its gateway then gets source addresses once it has ports."""
    return node in _guards


async def announce(node: str, ports: Iterable[int]) -> None:
    """Set `open_ports`, and wait for the guard."""
    before = open_ports(node)
    _ports[node] = frozenset(ports)
    if _ports[node] != before and node in _guards:
        await _guards[node]()


@contextmanager
def guarding(node: str, guard: Guard) -> Iterator[None]:
    """Register a node's guard."""
    _guards[node] = guard
    try:
        yield
    finally:
        if _guards.get(node) == guard:
            del _guards[node]
