"""Clears bits in the marks of tracked connections.

Source: linux/netfilter/nfnetlink_conntrack.h; Linux nf_conntrack_netlink.c, ctnetlink_change_mark and ctnetlink_filter_match.
"""

import errno
import socket
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from contextlib import suppress
from functools import reduce
from operator import and_

from . import netlink
from .conntrack import GET, TUPLE_ORIGINAL, Conntrack
from .nftables import wire

NEW = 0
MARK = 8
ZONE = 18
MARK_MASK = 21
PASSES = 5


class MarkingConntrack(Conntrack):
    """A socket that also changes marks."""

    def clear_marks(self, values: AbstractSet[int], mask: int) -> None:
        """Clear the bits of a mask wherever they have one of these values; return once a whole pass has found none. Raises OSError."""
        clearing = wire.number(MARK, 0) + wire.number(MARK_MASK, mask)
        for _ in range(PASSES):
            found = list(self._having(values, mask))
            if not found:
                return
            for family, identity in found:
                with suppress(FileNotFoundError):
                    list(self._ask(NEW, netlink.F_ACK, family, identity + clearing))
        raise OSError(errno.EBUSY, "connections keep getting the marks that were cleared")

    def _having(self, values: AbstractSet[int], mask: int) -> Iterator[tuple[int, bytes]]:
        """Yield the family of each such connection, and the attributes that identify it."""
        common = reduce(and_, values)
        for message in self._ask(GET, netlink.F_DUMP, socket.AF_UNSPEC, wire.number(MARK, common) + wire.number(MARK_MASK, common)):
            parts = wire.attribute_map(message.body)
            if int.from_bytes(parts.get(MARK, b"")) & mask in values:
                zone = netlink.attribute(ZONE, parts[ZONE]) if ZONE in parts else b""
                yield message.family, netlink.nested(TUPLE_ORIGINAL, parts[TUPLE_ORIGINAL]) + zone
