"""Keeps new TCP connections from taking the place of some closed flows, so that these can be deleted safely.

A SYN with the ports of a closed flow replaces it, and a deletion by those ports would then hit the new connection. A flow's ID is no
help: it is a hash of the ports and of a memory address, which the new flow can get too. So such a SYN is dropped before connection
tracking sees it, and the client repeats it after a second.
Source: Linux nf_conntrack_tcp_packet(), nf_ct_get_id() and ctnetlink_del_conntrack().
"""

import socket
import struct
import threading
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager

from moorings_core.kernel import nftables
from moorings_core.kernel.conntrack import Flow
from moorings_core.kernel.nftables import Batch, SetSpec

from .handover_table import FAMILIES, KEPT_SECONDS, TABLE

SET = "closed"
HOOKS = ("prerouting", "output")
PORT = struct.Struct(">H2x")
"""Each part of a key is padded to four bytes"""
RULES = """
table {ip} {table} {{
  set {set} {{ type {type} . inet_service . {type} . inet_service; flags timeout; }}
  chain reopening-{hook} {{ type filter hook {hook} priority raw; }}
}}
flush chain {ip} {table} reopening-{hook}
add rule {ip} {table} reopening-{hook} tcp flags & (syn | ack) == syn {ip} saddr . tcp sport . {ip} daddr . tcp dport @{set} drop
"""
_one_at_a_time = threading.Lock()
"""Each link has its own thread, and an address can be on several links"""


def install(netns: str | None) -> None:
    """Make the rules, or repair them. Blocks. Raises NftablesError."""
    parts = (RULES.format(table=TABLE, set=SET, hook=hook, **family.words) for family in FAMILIES.values() for hook in HOOKS)
    nftables.run_sync("".join(parts), netns=netns)


@contextmanager
def guarded(flows: Sequence[Flow], family: int, netns: str | None) -> Iterator[None]:
    """Within the block, no connection begins with the addresses and ports of these flows. Blocks. Raises BatchError, OSError."""
    keys = {_key(flow) for flow in flows}
    number, address_bytes, _ = FAMILIES[family]
    spec = SetSpec(number, TABLE, SET, 2 * (address_bytes + PORT.size))
    addition, removal = Batch(), Batch()
    addition.flush_elements(spec)  # an agent that was killed has left its keys
    addition.add_elements(spec, [(key, b"") for key in keys], 1000 * KEPT_SECONDS)
    removal.flush_elements(spec)
    with _one_at_a_time, closing(nftables.connect(netns)) as connection:
        connection.commit(addition)
        try:
            yield
        finally:
            connection.commit(removal)


def _key(flow: Flow) -> bytes:
    sent = flow.original
    ends = (sent.source, sent.source_port), (sent.destination, sent.destination_port)
    return b"".join(socket.inet_pton(flow.family, address) + PORT.pack(port) for address, port in ends)
