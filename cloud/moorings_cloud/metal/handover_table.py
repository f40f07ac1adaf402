"""The nftables tables that pass TCP segments of unknown connections on to the node that had their address before.

A segment goes from node to node until one knows its connection. Nodes may name each other, so its TTL counts the hops: after some it
tries a node's second predecessor, and at the end it stays, and is reset as it would have been at once.
Source: nft(8), dup statement; net/ipv4/netfilter/nf_dup_ipv4.c lowers the TTL in prerouting, and does not stop at 0.
"""

import socket
from collections.abc import Mapping, Sequence
from contextlib import closing
from itertools import product
from typing import NamedTuple

from moorings_core.kernel import nftables
from moorings_core.kernel.nftables import Batch, SetSpec, wire

TABLE = "moorings-metal"
KEPT_SECONDS = 60
"""For how long the kernel goes on without an agent"""
MAPS = ("previous", "earlier")
RULES = """
table {ip} {table} {{
  set held {{ type {type}; flags timeout; }}
  set moved {{ type {type}; flags timeout; }}
  map previous {{ type {type} : {type}; flags timeout; }}
  map earlier {{ type {type} : {type}; flags timeout; }}
  chain pass-on {{ }}
  chain prerouting {{ type filter hook prerouting priority mangle; }}
}}
flush chain {ip} {table} prerouting
flush chain {ip} {table} pass-on
table {ip} {table} {{
  chain pass-on {{
    {ip} {ttl} > 16 {ip} {ttl} set 16
    {ip} {ttl} 5-10 dup to {ip} daddr map @earlier device {link} drop
    {ip} {ttl} > 4 dup to {ip} daddr map @previous device {link} drop
  }}
  chain prerouting {{
    iif {link} {ip} daddr @moved ct state new tcp flags & syn == 0 goto pass-on
    iif {link} {ip} daddr @moved ct state invalid tcp flags & (fin | rst) != 0 goto pass-on
  }}
}}
"""
"""Other invalid segments may be of this node's own connections, which another node would reset"""
Elements = dict[str, bytes]
"""The data of one address by the name of a set or map"""


class Family(NamedTuple):
    """An address family as nftables knows it. words: what the templates of rules need."""

    number: int
    address_bytes: int
    words: Mapping[str, str]


FAMILIES: dict[int, Family] = {
    socket.AF_INET: Family(wire.IPV4, 4, {"ip": "ip", "type": "ipv4_addr", "ttl": "ttl"}),
    socket.AF_INET6: Family(wire.IPV6, 16, {"ip": "ip6", "type": "ipv6_addr", "ttl": "hoplimit"}),
}


class Contents(NamedTuple):
    """predecessors: nodes' addresses by address, the latest first. held: what this node has or had lately, for its next agent."""

    predecessors: dict[str, list[str]]
    held: set[str]


def install(link: int, netns: str | None) -> Contents:
    """Make the tables for a link, and return what they have. Blocks. Raises NftablesError, OSError."""
    nftables.run_sync("".join(RULES.format(table=TABLE, link=link, **each.words) for each in FAMILIES.values()), netns=netns)
    found = Contents({}, set())
    with closing(nftables.connect(netns)) as connection:
        for family in FAMILIES:
            found.held.update(socket.inet_ntop(family, address) for address in connection.dump(_spec(family, "held")))
            for name in MAPS:
                for address, node in connection.dump(_spec(family, name)).items():
                    found.predecessors.setdefault(socket.inet_ntop(family, address), []).append(socket.inet_ntop(family, node))
    return found


def elements_of(address: str, predecessors: Sequence[str], *, held: bool) -> Elements:
    """Return what the tables are to have for an address."""
    found = {name: socket.inet_pton(_family(address), node) for name, node in zip(MAPS, predecessors, strict=False)}
    return found | {name: b"" for name, is_in in (("held", held), ("moved", predecessors)) if is_in}


def plan(desired: Mapping[str, Elements], actual: Mapping[str, Elements] | None) -> Batch:
    """Return the transaction that changes the addresses of `desired`. Without `actual` it replaces all, which renews the timeouts. Pure."""
    batch = Batch()
    for family, name in product(FAMILIES, ("held", "moved", *MAPS)):
        spec = _spec(family, name)
        both = ((a, (actual or {}).get(a, {}).get(name), new.get(name)) for a, new in desired.items() if _family(a) == family)
        changes = [(socket.inet_pton(family, address), old, new) for address, old, new in both if old != new]
        if actual is None:
            batch.flush_elements(spec)
        if changes:
            batch.delete_elements(spec, [key for key, old, _ in changes if old is not None])
            batch.add_elements(spec, [(key, new) for key, _, new in changes if new is not None], 1000 * KEPT_SECONDS)
    return batch


def _family(address: str) -> int:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def _spec(family: int, name: str) -> SetSpec:
    number, length, _ = FAMILIES[family]
    return SetSpec(number, TABLE, name, length, "map", length) if name in MAPS else SetSpec(number, TABLE, name, length)
