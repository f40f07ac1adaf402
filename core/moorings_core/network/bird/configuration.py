"""bird's configuration, put together from what each component wants. Pure.

Two components that name the same router share a session: it takes and tells the routes of both.

A router on the node's link is a direct neighbor, whatever its number: bird takes a neighbor of the node's own autonomous system for one
several hops away, and then looks for the way to its next hops in its own table. A router elsewhere gets that: the node's other routes.
Source: BIRD 2 user guide, BGP (direct, multihop, gateway), BFD; RFC 6286 (identifiers).
"""

import hashlib
from collections.abc import Iterable, Mapping, Sequence
from ipaddress import IPv4Address, ip_address

from moorings_core.ports.network import NetworkError

from .sessions import Part, Session

RECOVERY = 15
"""Seconds for which a bird that starts in place of a dead one leaves its routes alone, while sessions come up"""


class AsnConflict(NetworkError):
    """Sessions with one router disagree about an AS number."""


def router_id(addresses: Sequence[str]) -> str:
    """Return this node's BGP identifier: its IPv4 address, or a hash of its IPv6 address with 32 bits, which are never 0."""
    four = next((a for a in addresses if ":" not in a), None)
    if four is not None:
        return four
    digest = hashlib.sha256(ip_address(addresses[0]).packed).digest()
    return str(IPv4Address(int.from_bytes(digest[:4], "big") or 1))


def configuration(addresses: Sequence[str], parts: Iterable[Part], names: Mapping[str, str]) -> str:
    """Return the configuration. addresses: the node's; names: of the session with each router. Raises NetworkError."""
    parts = tuple(parts)
    lines = [
        f"router id {router_id(addresses)};",
        "log stderr all;",
        f"graceful restart wait {RECOVERY};",
        "protocol device { scan time 2; }",
        *(line for part in parts for line in part.protocols),
    ]
    together: dict[str, list[Session]] = {}
    for session in (session for part in parts for session in part.sessions):
        together.setdefault(session.peer.address, []).append(session)
    if any(session.peer.bfd for shared in together.values() for session in shared):
        lines.append("protocol bfd { }")
    lines += [_session(names[address], addresses, shared) for address, shared in together.items()]
    return "\n".join(lines) + "\n"


def _session(name: str, addresses: Sequence[str], shared: Sequence[Session]) -> str:
    """Return a session; "allow local as": other nodes have the same number behind the router."""
    first, peer = shared[0], shared[0].peer
    local = next((a for a in addresses if (":" in a) == (":" in peer.address)), "")
    if not local:
        raise NetworkError(f"bgp: this node has no address of the family of router {peer.address}")
    if len({(each.asn, each.peer.asn) for each in shared}) > 1:
        raise AsnConflict(f"bgp: router {peer.address} is named twice, with different AS numbers")
    password = next((each.peer.password for each in shared if each.peer.password), "")
    bfd = min((each.peer.bfd for each in shared if each.peer.bfd), default=0)
    words = [f"local {local} as {first.asn}; neighbor {peer.address} as {peer.asn};"]
    words += [f'password "{password}";'] if password else []
    words += ["direct;" if first.direct else "multihop;"]
    words += [f"hold time {peer.hold}; connect retry time 1; connect delay time 0; error wait time 1, 5;"]
    words += [f"bfd {{ interval {bfd} ms; multiplier 3; }};"] if bfd else []
    words += ["graceful restart; allow local as 1;"]
    versions = sorted({version for each in shared for version in (*each.imports, *each.exports)})
    channels = "".join(_channel(version, shared) for version in versions)
    return f"protocol bgp {name} {{ {' '.join(words)} {channels}}}"


def _channel(version: str, shared: Sequence[Session]) -> str:
    taken = _any(each.imports[version] for each in shared if version in each.imports)
    told = _any(each.exports[version] for each in shared if version in each.exports)
    return f"ipv{version} {{ import {taken}; export {told}; next hop self; }}; "


def _any(conditions: Iterable[str]) -> str:
    listed = tuple(dict.fromkeys(conditions))
    return f"where {' || '.join(f'({each})' for each in listed)}" if listed else "none"
