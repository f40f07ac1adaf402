"""Addresses of simulated nodes and their pods. A node has the first address of its pod range, and pods have the others."""

import ipaddress
import socket
from collections.abc import Iterable, Iterator, Sequence
from itertools import count

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, status_of, uid_of

FIRST_POD = 2


class NoAddress(MooringsError):
    """A range is used up."""


def free_ranges(cidrs: Sequence[str], host_bits: int, taken: Iterable[str]) -> Iterator[list[str]]:
    """Yield pod ranges for nodes, one of each of `cidrs` at a time, that overlap none of `taken`."""
    used, each_family = [ipaddress.ip_network(cidr) for cidr in taken], []
    for whole in map(ipaddress.ip_network, cidrs):
        each_family.append(_free(whole, host_bits, sorted((int(net[0]), int(net[-1])) for net in used if net.version == whole.version)))
    return map(list, zip(*each_family, strict=False))


def _free(whole: ipaddress.IPv4Network | ipaddress.IPv6Network, bits: int, used: Sequence[tuple[int, int]]) -> Iterator[str]:
    """used: the first and last address of each taken range, in order."""
    start = int(whole.network_address)
    for first, last in [*used, (1 << 129, 0)]:
        for block in range(start, min(first, int(whole[-1]) + 1) - (1 << bits) + 1, 1 << bits):
            yield f"{_text(block, whole.version == 6)}/{whole.max_prefixlen - bits}"
        start = max(start, ((last >> bits) + 1) << bits)


def _text(address: int, six: bool) -> str:
    return socket.inet_ntop(socket.AF_INET6, address.to_bytes(16)) if six else socket.inet_ntoa(address.to_bytes(4))


def _number(address: str) -> int:
    return int.from_bytes(socket.inet_pton(socket.AF_INET6 if ":" in address else socket.AF_INET, address))


class NodeAddresses:
    """The addresses of one node. Those that pods have are read from their status, so there is nothing else to recover."""

    __slots__ = ("_last", "_owners", "_places", "_size", "_starts", "own")

    def __init__(self, cidrs: Sequence[str]) -> None:
        parts = [(cidr.partition("/")[0], int(cidr.partition("/")[2]), ":" in cidr) for cidr in cidrs]
        self._starts = [(_number(address), six) for address, _, six in parts]
        self._size = min((1 << (128 if six else 32) - length for _, length, six in parts), default=0)
        self._places: dict[str, int] = {}
        self._owners: dict[int, str] = {}
        self._last = FIRST_POD - 1
        self.own = self._at(1)

    def of_pod(self, pod: Object) -> list[str]:
        """Return a pod's addresses: those that it has, else the next free ones in turn. Raises NoAddress."""
        if pod["spec"].get("hostNetwork"):
            return self.own
        if given := status_of(pod).get("podIPs"):
            return [each["ip"] for each in given]
        uid = uid_of(pod)
        return self._at(self._places.get(uid) or self._hold(uid, self._next_free()))

    def note(self, uid: str, address: str) -> None:
        """Take note of the first address that a pod has."""
        if uid not in self._places and self._starts and FIRST_POD <= (place := _number(address) - self._starts[0][0]) < self._size:
            self._hold(uid, place)

    def release(self, uid: str) -> None:
        """Free the addresses of a pod that has ended."""
        self._owners.pop(self._places.pop(uid, 0), None)

    def _next_free(self) -> int:
        room = self._size - FIRST_POD - 1
        if len(self._owners) >= room:
            raise NoAddress("no address is free in the node's pod range")
        places = (FIRST_POD + step % room for step in count(self._last + 1 - FIRST_POD))
        return next(place for place in places if place not in self._owners)

    def _hold(self, uid: str, place: int) -> int:
        self._places[uid], self._owners[place], self._last = place, uid, place
        return place

    def _at(self, place: int) -> list[str]:
        return [_text(start + place, six) for start, six in self._starts]
