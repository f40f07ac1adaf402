"""nftrace: the rules that some packets match in a namespace.

The tables that turn it on have the flag `owner` (Linux 5.12), so the kernel deletes them with this process's socket.
Source: nft(8); net/netfilter/nf_tables_trace.c; net/core/skbuff.c, skb_scrub_packet (veths and tunnels clear a packet's trace bit).
"""

from __future__ import annotations

import errno
import secrets
import socket
from collections.abc import Iterable
from contextlib import ExitStack, closing, suppress
from typing import NamedTuple

from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.netlink_socket import open_netlink
from moorings_core.kernel.packet_patterns import Pattern
from moorings_core.kernel.socket_buffers import SO_RCVBUFFORCE, force_buffer

from . import wire
from .connection import NETLINK_NETFILTER, SOL_NETLINK, connect
from .libnftables import Commands, NftablesError
from .monitor import NETLINK_ADD_MEMBERSHIP

PREFIX = "moorings_trace_"
NFNLGRP_NFTRACE = 9
BUFFER_BYTES = 8 << 20
FIRST = -(2**31) + 1
NETDEV = 5
BRIDGE = 7
FAMILIES = {wire.INET: "inet", wire.IPV4: "ip", wire.IPV6: "ip6", NETDEV: "netdev", BRIDGE: "bridge"}
TABLE = 1
CHAIN = 2
HANDLE = 3
_ = 4
VERDICT = 5
TRACE_ID = 6
_ = 7
NETWORK_HEADER = 8
TRANSPORT_HEADER = 9
POLICY = 16
NF_QUEUE = 3


class RuleEvent(NamedTuple):
    """A rule has matched, or with handle 0 a chain has ended. headers: IP, and 20 bytes after it."""

    family: str
    table: str
    chain: str
    handle: int
    verdict: int
    headers: bytes

    @property
    def is_drop(self) -> bool:
        """Whether the packet was dropped or rejected."""
        return self.verdict == wire.NF_DROP


class RuleTrace:
    """Traces the packets that match a pattern; changes nothing where there are no rules. Raises NftablesError, OSError."""

    def __init__(self, netns: str, patterns: Iterable[Pattern]) -> None:
        self.has_overflowed = False
        self._table = PREFIX + secrets.token_hex(6)
        with closing(connect(netns)) as connection:
            families = {name for number, name in FAMILIES.items() if connection.tables(number)}
        with ExitStack() as held:
            self._socket = held.enter_context(open_netlink(netns, NETLINK_NETFILTER, socket.SOCK_NONBLOCK))
            force_buffer(self._socket, SO_RCVBUFFORCE, BUFFER_BYTES)
            if families:
                self._add_tables(held.enter_context(closing(Commands(netns))), netns, families, patterns)
            self._held = held.pop_all()

    def listen(self) -> None:
        """Record events from now on."""
        self._socket.setsockopt(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, NFNLGRP_NFTRACE)

    def finish(self) -> list[RuleEvent]:
        """Stop recording, and return the events of the packets that this trace has marked."""
        self._socket.bind((self._socket.getsockname()[0], 0))
        events = []
        headers: dict[bytes, bytes] = {}
        marked: set[bytes] = set()
        for message in self._messages():
            parts = wire.attribute_map(message.body)
            packet = parts[TRACE_ID]
            if NETWORK_HEADER in parts:  # only the first event of a base chain has them
                headers[packet] = parts[NETWORK_HEADER] + parts.get(TRANSPORT_HEADER, b"")
            table = wire.string(parts.get(TABLE, b""))
            handle = int.from_bytes(parts.get(HANDLE, b""))
            if table == self._table and handle:
                marked.add(packet)
            if packet in marked and packet in headers:
                verdict = parts.get(POLICY) or wire.attribute_map(parts[VERDICT])[1]
                chain = wire.string(parts.get(CHAIN, b""))
                events.append(RuleEvent(FAMILIES[message.family], table, chain, handle, verdict[-1], headers[packet]))
        return events

    def close(self) -> None:
        """Remove the tables."""
        self._held.close()

    def _add_tables(self, commands: Commands, netns: str, families: set[str], patterns: Iterable[Pattern]) -> None:
        rules = "".join(f"{pattern.as_nft()} meta nftrace set 1; " for pattern in patterns)

        def chain(family: str, name: str, hook: str, priority: int = FIRST) -> str:
            return (
                f"table {family} {self._table} {{ flags owner; chain {name} {{ type filter hook {hook} priority {priority}; {rules}}}; }}\n"
            )

        # The last chains show a packet as DNAT has left it.
        text = "".join(
            chain("inet", f"first_{hook}", hook) + chain("inet", f"last_{hook}", hook, -FIRST) for hook in ("prerouting", "output")
        )
        commands.run(text + (chain("bridge", "first_prerouting", "prerouting") if "bridge" in families else ""))
        if "netdev" in families:
            for index, name in call_in(netns, socket.if_nameindex):
                if '"' not in name:
                    with suppress(NftablesError):  # the interface of a pod that has just ended
                        commands.run(chain("netdev", f"ingress_{index}", f'ingress device "{name}"'))

    def _messages(self) -> list[wire.Message]:
        messages: list[wire.Message] = []
        while True:
            try:
                messages += wire.messages(self._socket.recv(1 << 16))
            except BlockingIOError:
                return messages
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                self.has_overflowed = True
