"""Round-robin DNS: answers rotate their addresses or SRV targets, as many clients use only the first one. Pure.

Source: CoreDNS, plugin/loadbalance, which kubeadm's Corefile has; it leaves SRV records in order. Here the order stays and the beginning
changes: a matter of copying bytes, so that answers can be kept in wire format.
"""

from collections.abc import Callable, Sequence
from random import random, randrange

from . import wire
from .wire import AAAA, SRV, A, Record

POINTER = b"\xc0\x0c"
"""Every address in an answer points to its name, which is the question's or an alias' target"""


def addresses(records: Sequence[Record], kinds: Sequence[int] = (A, AAAA)) -> int:
    """Return how many records at the end are of one name and one of these types: addresses of a family."""
    if not records or records[-1].type not in kinds:
        return 0
    name, kind, *_ = records[-1]
    return next((count for count, record in enumerate(reversed(records)) if record.type != kind or record.name != name), len(records))


def rotated(records: Sequence[Record]) -> list[Record]:
    """Return records with another one of the addresses or targets at their end first."""
    count = addresses(records, (A, AAAA, SRV))
    if count < 2:
        return list(records)
    before, run, first = records[:-count], records[-count:], randrange(count)
    return [*before, *run[first:], *run[:first]]


class RotatedTargets:
    """An answer of SRV records, without its id, that begins at another one with every call. They differ in length: it is made each time."""

    __slots__ = ("_make", "_records", "_size")

    def __init__(self, make: Callable[[Sequence[Record]], bytes], records: Sequence[Record]) -> None:
        self._make, self._records, self._size = make, records, len(make(records))

    def __call__(self) -> bytes:
        """Return the answer."""
        return self._make(rotated(self._records))

    def __len__(self) -> int:
        return self._size


class RotatedAddresses:
    """An answer in wire format, without its id, whose addresses begin at another one with every call.

    Where not all fit, others are left out each time.
    """

    __slots__ = ("_count", "_head", "_length", "_run", "_size", "_tail")

    def __init__(self, answer: bytes, records: Sequence[Record], opt: int) -> None:
        """answer: what `wire.reply` made of records alone; opt: bytes of the OPT record at its end."""
        self._count = addresses(records)
        fitting = int.from_bytes(answer[6:8], "big") - len(records) + self._count
        self._size = len(wire.pack(records[-1], POINTER))
        self._length = fitting * self._size
        tail = len(answer) - opt
        start = tail - self._length
        self._head, self._tail = answer[2:start], answer[tail:]
        same = answer[start : start + self._size - len(records[-1].data)]
        self._run = b"".join([same + record.data for record in records[-self._count :]]) * 2

    def __call__(self) -> bytes:
        """Return the answer."""
        at = int(random() * self._count) * self._size
        return self._head + self._run[at : at + self._length] + self._tail

    def __len__(self) -> int:
        return len(self._head) + len(self._run) + len(self._tail)
