"""BPF maps from Service addresses (frontends) to endpoints (backends). Pure, except for `ServiceMaps`, which writes them.

A frontend (address, port, protocol) has a number under which its endpoints are. A change gives it a new number, whose endpoints
are written before: so a program sees those before or those after, never a mixture. Only where a large Service's endpoints
alone change, the slots that differ are written in place: a program reads one slot, and finds an endpoint of before or after.
"""

import errno
import struct
from collections.abc import Collection, Mapping, Sequence
from socket import AF_INET, AF_INET6, inet_pton

from moorings_core.base.log import get_logger
from moorings_core.kernel.bpf import Map
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ServiceEntry
from moorings_proxy.endpoint_slots import EndpointSlots, of_family
from moorings_proxy.nftables.element_ownership import ElementOwnership
from moorings_proxy.nftables.ruleset import PROTOCOLS
from moorings_proxy.nftables.service_elements import MapElements
from moorings_proxy.nftables.slot_changes import differ_in_slots
from moorings_proxy.packed_table import PackedTable

log = get_logger(__name__)
PIECE = 1024
"""Frontends that are written together."""
LED = ("TCP",)
"""Protocols that the programs translate."""
_PAIR = struct.Struct("=II")
BACKEND_BYTES = 20
MAPPED = bytes(10) + b"\xff\xff"
WHICH = "sockets"


def packed(address: str) -> bytes:
    """Return an address as the maps have it: IPv4 in its IPv6 form."""
    return inet_pton(AF_INET6, address) if ":" in address else MAPPED + inet_pton(AF_INET, address)


def frontend(address: str, port: int, protocol: str) -> bytes:
    """Return a key of `frontends`."""
    return packed(address) + struct.pack(">HBx", port, PROTOCOLS[protocol])


def backend(address: str, port: int) -> bytes:
    """Return a value of `backends`."""
    return packed(address) + struct.pack(">Hxx", port)


def render(entry: ServiceEntry) -> MapElements:
    """Return frontend -> backends of a Service; none where it is left to nftables, but its place is its own all the same.

    Left are NodePorts, ports with affinity (whose memory is there), load balancers' addresses with source ranges, and what has no
    endpoint: programs lead where any client of the node may go.
    """
    return {("", key): {WHICH: {key: _backends(key, endpoints)}} for key, endpoints in _views(entry).items()}


def _views(entry: ServiceEntry) -> dict[bytes, Collection[Endpoint]]:
    """Return the endpoints, of both families, by frontend."""
    found: dict[bytes, Collection[Endpoint]] = {}
    for port in (port for port in entry.ports if port.protocol in LED):
        inside = port.local_endpoints if entry.internal_local else port.endpoints
        balanced = () if entry.source_ranges else port.endpoints
        # Clients on the node use all endpoints of a Service whose external policy is Local.
        for addresses, view in ((entry.cluster_ips, inside), (entry.external_ips, port.endpoints), (entry.load_balancer_ips, balanced)):
            found |= {frontend(address, port.port, port.protocol): () if entry.affinity else view for address in addresses}
    return found


def _backends(key: bytes, endpoints: Collection[Endpoint]) -> bytes:
    return b"".join(backend(e.address, e.port) for e in of_family(endpoints, six=not key.startswith(MAPPED)))


class ServiceMaps:
    """The table in the kernel: `frontends` and `backends`. Blocking; calls come one at a time."""

    def __init__(self) -> None:
        self._entries = PackedTable()
        self._shadow = ElementOwnership(lambda name: render(self._entries[name]))
        self._next = 1

    def sync(self, table: Mapping[Key, ServiceEntry], frontends: Map, backends: Map) -> int:
        """Make the maps hold exactly this table; return how many frontends were otherwise. Raises OSError."""
        self._entries = PackedTable(table)
        return self.repair(frontends, backends)

    def repair(self, frontends: Map, backends: Map) -> int:
        """Compare everything and repair it; return how many differences there were. Raises OSError."""
        every = self._shadow.load((name, render(self._entries[name])) for name in sorted(self._entries)).get(WHICH, {})
        desired = {key: data for key, data in every.items() if data}
        choices, slots = frontends.items(), backends.items()
        actual, orphans = read(choices, slots)
        self._next = 1 + max((_PAIR.unpack(pair)[0] for pair in (*slots, *choices.values())), default=0)
        wrong = {key: data for key, data in desired.items() if actual.get(key) != data}
        gone = [key for key in choices if key not in desired]
        self._write(wrong, gone, frontends, backends)
        backends.delete(orphans)
        return len(wrong) + len(gone) + len(orphans)

    def change(self, delta: Mapping[Key, ServiceEntry | None], frontends: Map, backends: Map) -> None:
        """Take in changes. Raises OSError, after which `repair` is due."""
        slotted: dict[Key, tuple[ServiceEntry, ServiceEntry]] = {}
        for name, entry in delta.items():
            old = self._entries.get(name)
            if old and entry and differ_in_slots(old, entry):
                slotted[name] = old, entry
                continue
            self._shadow.replace(name, render(old) if old else {}, render(entry) if entry else {})
            if entry is not None:
                self._entries[name] = entry
            else:
                self._entries.pop(name, None)
        changes = self._shadow.take()
        self._entries.update({name: new for name, (_, new) in slotted.items()})
        added = {key: data for key, data in changes.add.get(WHICH, {}).items() if data}
        self._write(added, [key for key in changes.delete.get(WHICH, ()) if key not in added], frontends, backends)
        for name, (old, new) in slotted.items():
            for (key, before), after in zip(_views(old).items(), _views(new).values(), strict=True):
                if self._shadow.owner(("", key)) == name and before != after and not _patch(key, before, after, frontends, backends):
                    data = _backends(key, after)
                    self._write({key: data} if data else {}, () if data else (key,), frontends, backends)

    def _write(self, wanted: Mapping[bytes, bytes], gone: Sequence[bytes], frontends: Map, backends: Map) -> None:
        before = [choice for key in (*wanted, *gone) if (choice := frontends.get(key))]
        keys = list(wanted)
        for start in range(0, len(keys), PIECE):
            piece = keys[start : start + PIECE]
            choices, slots = self._number({key: wanted[key] for key in piece})
            try:
                backends.update(slots)
                frontends.update(choices)
            except OSError as error:
                frontends.delete(piece)
                backends.delete(slots)
                if error.errno != errno.E2BIG:
                    raise
                log.warning("BPF maps are full: nftables serves the rest", frontends=len(piece))
        frontends.delete(gone)
        backends.delete([key for choice in before for key in _slots(choice)])

    def _number(self, wanted: Mapping[bytes, bytes]) -> tuple[dict[bytes, bytes], dict[bytes, bytes]]:
        """Give frontends new numbers; return what the two maps are to hold for them."""
        choices, slots = {}, {}
        for key, data in wanted.items():
            count = len(data) // BACKEND_BYTES
            choices[key] = _PAIR.pack(self._next, count)
            for number in range(count):
                slots[_PAIR.pack(self._next, number)] = data[number * BACKEND_BYTES : (number + 1) * BACKEND_BYTES]
            self._next += 1
        return choices, slots


def _patch(key: bytes, old: Collection[Endpoint], new: Collection[Endpoint], frontends: Map, backends: Map) -> bool:
    """Write the slots of a frontend that differ, then their count, then delete those beyond it; return False where that can't be done."""
    choice, six = frontends.get(key), not key.startswith(MAPPED)
    if not (choice and isinstance(old, EndpointSlots) and isinstance(new, EndpointSlots)):
        return False
    (number, before), after = _PAIR.unpack(choice), new.count(six=six)
    if before != old.count(six=six) or not after:
        return False
    slots = {_PAIR.pack(number, slot): backend(each.address, each.port) for slot, each in new.differences(old, six=six)}
    try:
        backends.update(slots)
        frontends.update({key: _PAIR.pack(number, after)})
    except OSError as error:
        if error.errno != errno.E2BIG:
            raise
        backends.delete([_PAIR.pack(number, slot) for slot in range(before, after)])
        return False
    backends.delete([_PAIR.pack(number, slot) for slot in range(after, before)])
    return True


def read(choices: Mapping[bytes, bytes], slots: Mapping[bytes, bytes]) -> tuple[dict[bytes, bytes], list[bytes]]:
    """Return frontend -> backends as the maps have them, and the slots that no frontend leads to."""
    used: set[bytes] = set()
    found = {}
    for key, choice in choices.items():
        mine = _slots(choice)
        used.update(mine)
        found[key] = b"".join(slots.get(slot, b"") for slot in mine)
    return found, [slot for slot in slots if slot not in used]


def _slots(choice: bytes) -> list[bytes]:
    number, count = _PAIR.unpack(choice)
    return [_PAIR.pack(number, n) for n in range(count)]
