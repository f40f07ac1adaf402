"""ARP filter: keeps the kernel from answering ARP requests for addresses that are only routed to this node.

For a route of type local the kernel answers on every link, so every node would claim each ClusterIP.
kube-proxy has the sysctl arp_ignore for this (strictARP), which holds for all addresses of the machine; a table holds for these alone.
Source: Linux net/ipv4/arp.c, arp_process.
"""

from collections.abc import Collection, Sequence
from ipaddress import collapse_addresses, ip_network
from socket import inet_aton

from moorings_core.base.log import get_logger
from moorings_core.kernel.nftables import Batch, Commands, Connection, NftablesError, SetSpec, wire

from .ruleset import TABLE

log = get_logger(__name__)
ROUTED = SetSpec(wire.ARP, TABLE, "routed", 4)
TEXT = f"""
add table arp {TABLE}
add set arp {TABLE} routed {{ type ipv4_addr; }}
add chain arp {TABLE} input {{ type filter hook input priority 0; }}
flush chain arp {TABLE} input
add rule arp {TABLE} input arp operation request arp daddr ip @routed drop
"""


class ArpFilter:
    """The table in the kernel. Calls block, and come one at a time."""

    def __init__(self, connection: Connection, commands: Commands) -> None:
        self._connection, self._commands = connection, commands
        self._silent: set[bytes] = set()
        self._text, self._rules = "", dict[str, tuple[bytes, ...]]()
        self._works = False

    def lay(self, service_cidrs: Sequence[str]) -> None:
        """Create or repair the table, and read the addresses in it. Raises OSError."""
        ranges = collapse_addresses(ip_network(cidr, strict=False) for cidr in service_cidrs if ":" not in cidr)  # type: ignore[type-var]
        listed = ", ".join(map(str, ranges))
        rule = f"add rule arp {TABLE} input arp operation request arp daddr ip {{ {listed} }} drop\n" if listed else ""
        text = TEXT + rule
        if text != self._text or self._rules != self._connection.rules(wire.ARP, TABLE):  # each write of the table wakes its watchers
            try:
                self._commands.run(text)
            except NftablesError as error:
                log.warning("this kernel can't filter ARP; set net.ipv4.conf.all.arp_ignore to 1", error=str(error))
                self._works = False
                return
            self._text, self._rules, self._works = text, self._connection.rules(wire.ARP, TABLE), True
        self._silent = set(self._connection.dump(ROUTED))

    def add(self, addresses: Collection[str]) -> None:
        """Be silent about these as well. Raises BatchError, OSError."""
        self._change(_keys(addresses) - self._silent, set())

    def keep(self, addresses: Collection[str]) -> None:
        """Be silent about no others than these. Raises BatchError, OSError."""
        self._change(set(), self._silent - _keys(addresses))

    def discard(self, addresses: Collection[str]) -> None:
        """Be silent about these no longer. Raises BatchError, OSError."""
        self._change(set(), _keys(addresses) & self._silent)

    def remove(self) -> None:
        """Delete the table."""
        if TABLE in self._connection.tables(wire.ARP):
            batch = Batch()
            batch.delete_table(wire.ARP, TABLE)
            self._connection.commit(batch)
        self._silent, self._text = set(), ""

    def _change(self, new: set[bytes], gone: set[bytes]) -> None:
        if not self._works or not (new or gone):
            return
        batch = Batch()
        batch.add_elements(ROUTED, [(key, b"") for key in new])
        batch.delete_elements(ROUTED, gone)
        self._connection.commit(batch)
        self._silent |= new
        self._silent -= gone


def _keys(addresses: Collection[str]) -> set[bytes]:
    return {inet_aton(text) for text in addresses if ":" not in text}
