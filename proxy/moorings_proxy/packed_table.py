"""A memory-saving table of Services: each entry is stored as bytes and decoded on access, but for those of large Services."""

from __future__ import annotations

import marshal
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from functools import partial

from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, NodeEndpoints, ServiceEntry, ServicePort

from .endpoint_slots import EndpointSlots

_PlainEndpoints = tuple[tuple[str, int, bool], ...]
_PlainNode = tuple[str, _PlainEndpoints, tuple[str, ...]]
_PlainPort = tuple[str, int, int, _PlainEndpoints, _PlainEndpoints, _PlainEndpoints, tuple[_PlainNode, ...]]


def _pack(entry: ServiceEntry) -> bytes:
    """Encode, and copy: what an encoder returns lies in a buffer that was cut short, and the rest is lost to others."""
    ports = list(map(_plain_port, entry.ports))
    rest = (
        entry.cluster_ips, entry.external_ips, entry.load_balancer_ips, entry.source_ranges,
        entry.internal_local, entry.external_local, entry.affinity, entry.health_port, entry.local_ready, entry.own_addresses,
    )  # fmt: skip
    return bytes(memoryview(marshal.dumps((ports, rest))))


def _plain_port(port: ServicePort) -> _PlainPort:
    views = _plain(port.endpoints), _plain(port.local_endpoints), _plain(port.draining_endpoints)
    nodes = tuple((node, _plain(endpoints), addresses) for node, endpoints, addresses in port.node_endpoints) if port.node_endpoints else ()
    return port.protocol, port.port, port.node_port, *views, nodes


def _port(plain: _PlainPort) -> ServicePort:
    protocol, port, node_port, every, local, draining, nodes = plain
    others = tuple(NodeEndpoints(node, _endpoints(endpoints), addresses) for node, endpoints, addresses in nodes) if nodes else ()
    return ServicePort(protocol, port, node_port, _endpoints(every), _endpoints(local), _endpoints(draining), others)


def _plain(endpoints: Iterable[Endpoint]) -> _PlainEndpoints:
    return tuple((address, port, local) for address, port, local in endpoints)


def _unpack(data: bytes) -> ServiceEntry:
    ports, rest = marshal.loads(data)
    return ServiceEntry(tuple(map(_port, ports)), *rest)


_endpoint: Callable[[tuple[str, int, bool]], Endpoint] = partial(tuple.__new__, Endpoint)
"""Endpoint._make, less its check: there are many."""


def _endpoints(plain: _PlainEndpoints) -> tuple[Endpoint, ...]:
    return tuple(map(_endpoint, plain))


class PackedTable(MutableMapping[Key, ServiceEntry]):
    """A table. What is read is equal to what was written. Entries with EndpointSlots are kept as they are: they share their pages."""

    def __init__(self, table: Mapping[Key, ServiceEntry] | None = None) -> None:
        """Take in a table; one that is packed shares its entries' bytes."""
        self._packed: dict[Key, bytes | ServiceEntry] = {}
        if isinstance(table, PackedTable):
            self._packed |= table._packed
        else:
            self.update(table or {})

    def having(self, character: str) -> PackedTable:
        """Return the entries in which a character may occur: those without a colon have no address of IPv6, and need not be read."""
        found = PackedTable()
        wanted = character.encode()
        found._packed = {name: data for name, data in self._packed.items() if not isinstance(data, bytes) or wanted in data}
        return found

    def __getitem__(self, name: Key) -> ServiceEntry:
        data = self._packed[name]
        return _unpack(data) if isinstance(data, bytes) else data

    def __setitem__(self, name: Key, entry: ServiceEntry) -> None:
        self._packed[name] = entry if any(isinstance(port.endpoints, EndpointSlots) for port in entry.ports) else _pack(entry)

    def __delitem__(self, name: Key) -> None:
        del self._packed[name]

    def __contains__(self, name: object) -> bool:
        return name in self._packed

    def __iter__(self) -> Iterator[Key]:
        return iter(self._packed)

    def __len__(self) -> int:
        return len(self._packed)
