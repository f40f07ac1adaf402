"""The entries of Services, from the informers: that of a small Service is made from all its slices, a large one has an index."""

from __future__ import annotations

from typing import TYPE_CHECKING

from moorings_core.client.informer import Informer
from moorings_core.ports.objects import Key, Object, name_of
from moorings_core.ports.proxy import ServiceEntry

from .endpoint_selection import NodeTopology, service_entry

if TYPE_CHECKING:
    from .endpoint_index import EndpointIndex

LARGE = 10
"""Slices from which a Service has an index: it takes about 450 bytes for each endpoint and port."""


class ServiceEntries:
    """Makes entries. slices: trimmed, with the index "service"."""

    def __init__(self, services: Informer, slices: Informer) -> None:
        self._services, self._slices = services, slices
        self._large: dict[Key, tuple[EndpointIndex, set[str]]] = {}
        """The index, and the slices that have changed since it was read"""

    def note(self, name: Key, piece: str) -> None:
        """Note that a slice has changed that is, or was, a Service's."""
        if name in self._large:
            self._large[name][1].add(piece)

    def get(self, name: Key, place: NodeTopology) -> ServiceEntry | None:
        """Return what a node serves for a Service, None when nothing."""
        service = self._services.get(name.name, name.namespace)
        index, changed = self._large.pop(name, (None, set()))
        if service is None:
            return None
        if index is None or not index.fits(service, place):
            return self._from_all(name, service, place)
        for piece in sorted(changed):
            found = self._slices.get(piece, name.namespace)
            index.put(piece, found if found and found["service"] == str(name) else None)
        return self._from_index(name, service, index)

    def _from_all(self, name: Key, service: Object, place: NodeTopology) -> ServiceEntry | None:
        slices = list(self._slices.by_index("service", str(name)))
        if len(slices) < LARGE or service_entry(service, (), place) is None:
            return service_entry(service, slices, place)
        from .endpoint_index import EndpointIndex  # few clusters have such Services, and every agent runs this

        index = EndpointIndex(service, place)
        for piece in sorted(slices, key=lambda piece: name_of(piece)):
            index.put(name_of(piece), piece)
        return self._from_index(name, service, index)

    def _from_index(self, name: Key, service: Object, index: EndpointIndex) -> ServiceEntry | None:
        entry = index.entry(service)
        if entry is not None and len(index) >= LARGE:
            self._large[name] = index, set()
        return entry
