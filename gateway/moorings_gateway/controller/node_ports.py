"""The ports of the nodes on which frontends listen: all Gateways share the nodes, so each of their ports gets one of a range."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from moorings_gateway.parameters import namespace_ports, port_range


class NodePorts:
    """Assigns ports in turn, so that a freed one is not used again soon. The assignments are stored with the fragments."""

    def __init__(self, ports: range, per_namespace: int | None = None) -> None:
        self._ports, self._next = ports, 0
        self._assigned: dict[str, dict[str, int]] = {}
        self._used: set[int] = set()
        self._per_namespace = per_namespace or len(ports)
        self._held = Counter[str]()

    @classmethod
    def of(cls, parameters: Mapping[str, Any]) -> NodePorts:
        """Return the allocator for the backend's parameters."""
        return cls(port_range(parameters), namespace_ports(parameters))

    def restore(self, owner: str, assigned: Mapping[str, int]) -> None:
        """Take in the stored assignments of an owner, as far as they are in the range."""
        self._assigned[owner] = {name: port for name, port in assigned.items() if port in self._ports and port not in self._used}
        self._used.update(self._assigned[owner].values())
        self._held[_namespace(owner)] += len(self._assigned[owner])

    def assign(self, owner: str, frontends: Collection[str]) -> Mapping[str, int]:
        """Return the ports of an owner's frontends, and free its others. A new frontend is left out if there is a `shortage`."""
        before = self._assigned.pop(owner, {})
        namespace = _namespace(owner)
        freed = [port for name, port in before.items() if name not in frontends]
        self._used.difference_update(freed)
        self._held[namespace] -= len(freed)
        if not self._held[namespace]:
            del self._held[namespace]
        ports = {name: port for name in frontends if (port := before.get(name) or self._take(namespace))}
        if ports:
            self._assigned[owner] = ports
        return ports

    def held_by(self, owner: str) -> Collection[int]:
        """Return the ports of an owner."""
        return self._assigned.get(owner, {}).values()

    def shortage(self, namespace: str) -> str:
        """Return why a namespace gets no further port, "" if it does. The Ingresses' frontends have no namespace, and no limit."""
        if len(self._used) == len(self._ports):
            return "all ports of gateway.parameters.nodePorts are in use"
        if namespace and self._held[namespace] >= self._per_namespace:
            return f"a namespace may use {self._per_namespace} node ports: free some, or raise gateway.parameters.nodePortsPerNamespace"
        return ""

    def _take(self, namespace: str) -> int:
        if self.shortage(namespace):
            return 0
        while (port := self._ports[self._next % len(self._ports)]) in self._used:
            self._next += 1
        self._next += 1
        self._used.add(port)
        self._held[namespace] += 1
        return port


def _namespace(owner: str) -> str:
    """An owner is KIND/NAMESPACE/NAME."""
    return owner.split("/")[1]
