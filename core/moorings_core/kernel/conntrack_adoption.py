"""Tells conntrack about a TCP connection whose start it has not seen. By itself it takes whoever sends next for the client.

Source: linux/netfilter/nfnetlink_conntrack.h, nf_conntrack_tcp.h; Linux nf_conntrack_netlink.c, ctnetlink_create_conntrack.
"""

import errno
import socket
from contextlib import suppress

from . import netlink
from .conntrack import GET, PROTOINFO, TUPLE_ORIGINAL, TUPLE_REPLY, Conntrack, Flow, Tuple, _flow

NEW = 0
CREATE_ONLY = 0x400 | 0x200
STATUS = 3
TIMEOUT = 7
SEEN_REPLY = 2
ASSURED = 4
CONFIRMED = 8
ESTABLISHED = b"\3"
BE_LIBERAL = b"\x08\x08"
"""A flag and its mask. The windows' scale was in the handshake, so they can't be checked"""
TRIES = 20


class AdoptingConntrack(Conntrack):
    """A socket that also adds entries."""

    def adopt(self, connection: Tuple, seconds: int) -> None:
        """Track an untranslated connection as established, in place of what conntrack has guessed. Raises OSError."""
        family = socket.AF_INET6 if ":" in connection.source else socket.AF_INET
        original = _encoded(TUPLE_ORIGINAL, connection, family)
        entry = original + _encoded(TUPLE_REPLY, _reversed(connection), family) + _established(seconds)
        for _ in range(TRIES):  # a packet may bring the guess back between two calls
            with suppress(FileExistsError):
                list(self._ask(NEW, netlink.F_ACK | CREATE_ONLY, family, entry))
                return
            with suppress(FileNotFoundError):
                [known] = (_flow(answer.body, family) for answer in self._ask(GET, netlink.F_ACK, family, original))
                if not _is_wrong_guess(known, connection):
                    return self._confirm(known, connection, original + _established(seconds))
                self.delete([known])
        raise OSError(errno.EBUSY, f"conntrack keeps reversing the connection from {connection.source} to {connection.destination}")

    def _confirm(self, known: Flow, connection: Tuple, update: bytes) -> None:
        """An entry that has seen only requests would expire within minutes."""
        if (known.original, known.reply) == (connection, _reversed(connection)) and not known.closed:
            list(self._ask(NEW, netlink.F_ACK, known.family, update))


def _is_wrong_guess(known: Flow, connection: Tuple) -> bool:
    return (known.original, known.reply) == (_reversed(connection), connection) and not known.closed


def _reversed(direction: Tuple) -> Tuple:
    return Tuple(direction.destination, direction.source, direction.protocol, direction.destination_port, direction.source_port)


def _encoded(kind: int, direction: Tuple, family: int) -> bytes:
    first = 1 if family == socket.AF_INET else 3
    source = netlink.attribute(first, socket.inet_pton(family, direction.source))
    destination = netlink.attribute(first + 1, socket.inet_pton(family, direction.destination))
    ports = netlink.attribute(2, direction.source_port.to_bytes(2)) + netlink.attribute(3, direction.destination_port.to_bytes(2))
    return netlink.nested(
        kind, netlink.nested(1, source, destination), netlink.nested(2, netlink.attribute(1, bytes([direction.protocol])), ports)
    )


def _established(seconds: int) -> bytes:
    tcp = netlink.nested(1, netlink.attribute(1, ESTABLISHED), netlink.attribute(4, BE_LIBERAL), netlink.attribute(5, BE_LIBERAL))
    status = netlink.attribute(STATUS, (SEEN_REPLY | ASSURED | CONFIRMED).to_bytes(4))
    return status + netlink.attribute(TIMEOUT, seconds.to_bytes(4)) + netlink.nested(PROTOINFO, tcp)
