"""The ports of the nodes on which frontends listen: all Gateways share the nodes, so each of their ports gets one of a range."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from moorings_gateway.parameters import port_range


class NodePorts:
    """Assigns ports in turn, so that a freed one is not used again soon. The assignments are stored with the fragments."""

    def __init__(self, ports: range) -> None:
        self._ports, self._next = ports, 0
        self._assigned: dict[str, dict[str, int]] = {}
        self._used: set[int] = set()

    @classmethod
    def of(cls, parameters: Mapping[str, Any]) -> NodePorts:
        """Return the allocator for the backend's parameters."""
        return cls(port_range(parameters))

    def restore(self, owner: str, assigned: Mapping[str, int]) -> None:
        """Take in the stored assignments of an owner, as far as they are in the range."""
        self._assigned[owner] = {name: port for name, port in assigned.items() if port in self._ports and port not in self._used}
        self._used.update(self._assigned[owner].values())

    def assign(self, owner: str, frontends: Collection[str]) -> Mapping[str, int]:
        """Return the ports of an owner's frontends, and free its others. A frontend is left out when the range is used up."""
        before = self._assigned.pop(owner, {})
        self._used.difference_update(port for name, port in before.items() if name not in frontends)
        ports = {name: port for name in frontends if (port := before.get(name) or self._take())}
        if ports:
            self._assigned[owner] = ports
        return ports

    def held_by(self, owner: str) -> Collection[int]:
        """Return the ports of an owner."""
        return self._assigned.get(owner, {}).values()

    def _take(self) -> int:
        if len(self._used) == len(self._ports):
            return 0
        while (port := self._ports[self._next % len(self._ports)]) in self._used:
            self._next += 1
        self._next += 1
        self._used.add(port)
        return port
