"""The ports of the nodes on which frontends listen: all Gateways share the nodes, so each of their ports gets one of a range."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from moorings_gateway.model import Frontend
from moorings_gateway.parameters import namespace_ports, port_range


class NodePorts:
    """Assigns ports in turn, so that a freed one is not used again soon. The assignments are stored with the fragments."""

    def __init__(self, ports: range, per_namespace: int | None = None, standby: range = range(0)) -> None:
        self._standby_range = standby
        self._standby: dict[str, dict[str, int]] = {}
        self._reserved: set[int] = set()
        self._ports, self._next = ports, 0
        self._assigned: dict[str, dict[str, int]] = {}
        self._used: set[int] = set()
        self._per_namespace = per_namespace or len(ports)
        self._held = Counter[str]()

    @classmethod
    def of(cls, parameters: Mapping[str, Any], standby: Mapping[str, Any] | None = None) -> NodePorts:
        """Return the allocator for the backend's parameters, and those of a swap's other choice."""
        return cls(port_range(parameters), namespace_ports(parameters), range(0) if standby is None else port_range(standby))

    def restore(self, owner: str, *records: Mapping[str, int]) -> None:
        """Take in the stored assignments of an owner, as far as they are in one of the ranges."""
        assigned = self._assigned[owner] = {}
        for name, port in (item for record in records for item in record.items() if item[1] not in self._used):
            if port in self._ports and name not in assigned:
                assigned[name] = port
                self._used.add(port)
            elif port in self._standby_range:
                self._standby.setdefault(owner, {})[name] = port
                self._reserved.add(port)
        self._held[_namespace(owner)] += len(assigned)

    def add_standby_ports(self, owner: str, frontends: Iterable[Frontend]) -> None:
        """Give a second port to frontends whose own is not in the standby range. It stays reserved until the swap ends."""
        free = (port for port in self._standby_range if port not in self._used and port not in self._reserved)
        for frontend in frontends:
            port = self._standby.get(owner, {}).get(frontend["name"])
            if port is None and frontend["nodePort"] not in self._standby_range:
                port = next(free, None)
            if port is not None:
                frontend["standbyPort"] = self._standby.setdefault(owner, {})[frontend["name"]] = port
                self._reserved.add(port)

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
        return [*self._assigned.get(owner, {}).values(), *self._standby.get(owner, {}).values()]

    def shortage(self, namespace: str) -> str:
        """Return why a namespace gets no further port, "" if it does. The Ingresses' frontends have no namespace, and no limit."""
        if len(self._used) + sum(port in self._ports for port in self._reserved) >= len(self._ports):
            return "all ports of gateway.parameters.nodePorts are in use"
        if namespace and self._held[namespace] >= self._per_namespace:
            return f"a namespace may use {self._per_namespace} node ports: free some, or raise gateway.parameters.nodePortsPerNamespace"
        return ""

    def _take(self, namespace: str) -> int:
        if self.shortage(namespace):
            return 0
        while (port := self._ports[self._next % len(self._ports)]) in self._used or port in self._reserved:
            self._next += 1
        self._next += 1
        self._used.add(port)
        self._held[namespace] += 1
        return port


def _namespace(owner: str) -> str:
    """An owner is KIND/NAMESPACE/NAME."""
    return owner.split("/")[1]
