"""Renders a large Service without the slots that another version of it has, too: the difference of the two is all the same. Pure."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass, replace

from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ServiceEntry, ServicePort
from moorings_proxy.endpoint_slots import EndpointSlots

from .ruleset import Ruleset
from .service_elements import Renderer, View, endpoints_by_address


def differ_in_slots(old: ServiceEntry, new: ServiceEntry) -> bool:
    """Whether `SlotRenderer` can render two versions: only endpoints differ."""
    slotted = all(isinstance(port.endpoints, EndpointSlots) for port in (*old.ports, *new.ports))
    return slotted and _bare(old) == _bare(new)


def _bare(entry: ServiceEntry) -> ServiceEntry:
    return replace(entry, ports=tuple(ServicePort(port.protocol, port.port, port.node_port) for port in entry.ports), local_ready=0)


@dataclass(frozen=True, slots=True)
class SomeSlots:
    """A view of count endpoints, of which only some are known, by slot."""

    count: int
    known: dict[int, bytes]

    def __len__(self) -> int:
        return self.count

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.known.values())

    def __contains__(self, data: object) -> bool:
        return data in self.known.values()


class SlotRenderer(Renderer):
    """Makes the elements of entry, less the slots that are the same in other, if there is one."""

    def __init__(self, layout: Ruleset, name: Key, entry: ServiceEntry, other: ServiceEntry | None) -> None:
        super().__init__(layout, name, entry)
        self.others = {(port.protocol, port.port): port for port in other.ports} if other else {}

    def _every(self, port: ServicePort) -> View:
        if not self.others:
            return super()._every(port)
        mine, theirs, six = port.endpoints, self.others[port.protocol, port.port].endpoints, self.layout.length == 16
        assert isinstance(mine, EndpointSlots)
        assert isinstance(theirs, EndpointSlots)
        differing = dict(mine.differences(theirs, six=six))
        return SomeSlots(mine.count(six=six), dict(zip(differing, self._data(differing.values()), strict=True)))

    def _by_address(self, port: ServicePort) -> dict[str, tuple[Endpoint, ...]]:
        theirs = endpoints_by_address(self.others[port.protocol, port.port]) if self.others else {}
        return {address: endpoints for address, endpoints in endpoints_by_address(port).items() if endpoints != theirs.get(address)}

    def _slots(self, prefix: str, key: bytes, view: View, local: bool) -> None:
        if not isinstance(view, SomeSlots):
            super()._slots(prefix, key, view, local)
            return
        found = self.items.setdefault((prefix, key), {}).setdefault(prefix + "ep", {})
        found.update((key + struct.pack("=I", slot), data) for slot, data in view.known.items())
