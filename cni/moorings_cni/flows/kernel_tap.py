"""The kernel's side of the flow log: the NFLOG group, the table that reports connections, and the counts of what was left out."""

import socket
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
from typing import NamedTuple

from moorings_cni import flow_rules
from moorings_cni.network_policy import static_rules
from moorings_core.kernel import nftables
from moorings_core.kernel.nflog import LoggedPacket, LogGroup
from moorings_core.ports.flows import Verdict

MAX_PACKETS = 300
TABLES: dict[Verdict, str] = {"allowed": flow_rules.TABLE, "dropped": static_rules.TABLE}
Translations = dict[tuple[str, str, int], tuple[str, int]]
"""(source, destination, source port) -> the original destination and its port"""


class Counter(NamedTuple):
    """Whose reports a counter counts. side: "in" or "out"."""

    verdict: Verdict
    side: str
    address: str


class KernelTap:
    """All calls block for milliseconds, and raise OSError or NftablesError."""

    def __init__(self, netns: str | None = None) -> None:
        self._ranges: tuple[str, ...] | None = None
        with ExitStack() as stack:
            self.group = stack.enter_context(closing(LogGroup(flow_rules.GROUP, netns)))
            self._commands = stack.enter_context(closing(nftables.Commands(netns)))
            self._connection = stack.enter_context(closing(nftables.connect(netns)))
            self._counts = self._read_counts()
            self._stack = stack.pop_all()

    def close(self) -> None:
        """Close the sockets, which removes the table."""
        self._stack.close()

    def report_connections(self, pod_ranges: Sequence[str]) -> None:
        """Report the connections from and to these ranges. Idempotent."""
        if tuple(pod_ranges) != self._ranges:
            removal = "" if self._ranges is None else f"delete table inet {flow_rules.TABLE}\n"
            self._commands.run(removal + flow_rules.connections_table(pod_ranges))
            self._ranges = tuple(pod_ranges)

    def receive(self) -> list[LoggedPacket]:
        """Return the packets that are waiting, or the first of them if there are very many."""
        packets: list[LoggedPacket] = []
        while len(packets) < MAX_PACKETS and (batch := self.group.receive()):
            packets += batch
        return packets

    def translations(self) -> Translations:
        """Return where the packets of the last seconds were addressed before destination NAT."""
        translations = {}
        for table in TABLES.values():
            for layout, spec in flow_rules.translation_sets(table):
                with suppress(FileNotFoundError, InterruptedError):
                    for source, destination, source_port, address, port in map(layout.unpack, self._connection.current_keys(spec)):
                        translations[_text(source), _text(destination), source_port] = (_text(address), port)
        return translations

    def take_left_out(self) -> dict[Counter, int]:
        """Return how many reports the rate limits have suppressed since the last call."""
        before = self._counts
        self._counts = self._read_counts()
        growth = {counter: count - before.get(counter, 0) for counter, count in self._counts.items()}
        return {counter: count if count > 0 else self._counts[counter] for counter, count in growth.items() if count}  # < 0: a new table

    def _read_counts(self) -> dict[Counter, int]:
        counts = {}
        for verdict, table in TABLES.items():
            for side, spec in flow_rules.left_out_sets(table):
                with suppress(FileNotFoundError):  # a node without policies has no table for them
                    for key, (packets, _) in self._connection.counters(spec).items():
                        counts[Counter(verdict, side, _text(key))] = packets
        return counts


def _text(address: bytes) -> str:
    return socket.inet_ntop(socket.AF_INET if len(address) == 4 else socket.AF_INET6, address)
