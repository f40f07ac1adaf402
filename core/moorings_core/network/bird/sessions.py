"""BGP sessions as values, and how cluster files write them. Pure.

bgp: {asn: 64512, hold: 9, peers: [{address: 192.0.2.1, asn: 64513, password: tide, bfd: true}]}
bgp: {nodeASNs: [{nodeSelector: {rack: a}, asn: 65001}], peers: [{address: 192.0.2.1, asn: 64513, nodeSelector: {rack: a}}]}
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Any

from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.ports.network import NetworkError

from . import node_selectors
from .parameters import BGP, NODE_ASN, PEER

ASN = 64512
HOLD = 9
BFD_INTERVAL = 100
"""Milliseconds between packets: a router is gone after three"""
SHAPE = "{asn, nodeASNs: [{nodeSelector, asn}], hold, peers: [{address, asn, password, nodeSelector}]}"
MAX_ENTRIES = 1000
FIELDS = tuple(entry.name for entry in BGP.fields)
NODE_ASN_FIELDS = tuple(entry.name for entry in NODE_ASN.fields)
PEER_FIELDS = tuple(entry.name for entry in PEER.fields)


@dataclass(frozen=True, slots=True)
class BgpPeer:
    """A router. password: TCP MD5 (RFC 2385), "" without; hold: seconds; bfd: milliseconds between BFD packets, 0 without BFD.

    multihop: whether it may be behind other routers; None: unless it is on the node's link.
    """

    address: str
    asn: int
    password: str = ""
    hold: int = HOLD
    bfd: int = 0
    multihop: bool | None = None


@dataclass(frozen=True, slots=True)
class BgpConfig:
    """The nodes' own AS number and their peers.

    selectors: by position in routers, the nodes that peer with it; default: all. node_asns: the first that selects a node replaces asn.
    """

    routers: tuple[BgpPeer, ...]
    asn: int = ASN
    selectors: Mapping[int, LabelSelector] = field(default_factory=dict)
    node_asns: tuple[tuple[LabelSelector, int], ...] = ()

    def for_node(self, labels: Mapping[str, str]) -> BgpConfig:
        """Return the AS number and the routers, possibly none, of a node with these labels."""
        routers = (router for index, router in enumerate(self.routers) if self.selectors.get(index, LabelSelector()).matches(labels))
        return BgpConfig(tuple(routers), next((asn for selector, asn in self.node_asns if selector.matches(labels)), self.asn))


@dataclass(frozen=True, slots=True)
class Session:
    """A session as a component wants it. imports, exports: by IP version ("4", "6") which routes are taken and told, in bird's words."""

    peer: BgpPeer
    asn: int
    direct: bool
    imports: Mapping[str, str] = field(default_factory=dict)
    exports: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Part:
    """What one component wants of the node's bird. protocols: in bird's language, with names that no other part has."""

    sessions: tuple[Session, ...] = ()
    protocols: tuple[str, ...] = ()


def parse_config(path: str, given: Any) -> BgpConfig | None:
    """Parse a field `bgp`; None when it is not set. Raises NetworkError for invalid values."""
    if not given:
        return None
    try:
        asn, hold = as_number(given.get("asn", ASN)), _hold(given.get("hold", HOLD))
        routers = tuple(_peer(peer, hold) for peer in given["peers"])
        selectors = {index: _selector(f"peers[{index}]", peer) for index, peer in enumerate(given["peers"]) if "nodeSelector" in peer}
        entries = enumerate(given.get("nodeASNs") or ())
        node_asns = tuple((_selector(f"nodeASNs[{index}]", entry), as_number(entry["asn"])) for index, entry in entries)
    except KeyError as error:
        raise NetworkError(f"{path}: the field {error.args[0]} is missing; expected {SHAPE}") from None
    except (AttributeError, TypeError):
        raise NetworkError(f"{path}: expected {SHAPE}") from None
    except (OverflowError, ValueError) as error:
        raise NetworkError(f"{path}: {error}") from None
    if not routers:
        raise NetworkError(f"{path}.peers: no router is named")
    if max(len(routers), len(node_asns)) > MAX_ENTRIES:
        raise NetworkError(f"{path}: expected at most {MAX_ENTRIES} peers, and as many nodeASNs")
    passwords: dict[str, str] = {}
    for router in routers if selectors else ():
        if passwords.setdefault(router.address, router.password) != router.password:  # their Secret keeps them by address
            raise NetworkError(f"{path}.peers: all peers with the address {router.address} need the same password")
    return BgpConfig(routers, asn, selectors, node_asns)


def _selector(path: str, entry: Mapping[str, Any]) -> LabelSelector:
    try:
        return node_selectors.parse(entry["nodeSelector"])
    except ValueError as error:
        raise ValueError(f"{path}.nodeSelector: {error}") from None


def check_fields(path: str, given: object, known: Sequence[str] = FIELDS) -> None:
    """Raise NetworkError for an unknown field of `bgp` or of a peer: with a misspelled `password`, the session would have none."""
    if not isinstance(given, Mapping):
        return
    for name in given:
        if name not in known:
            raise NetworkError(f"{path}: unknown field {name}; expected {', '.join(known)}")
    for name, fields in (("peers", PEER_FIELDS), ("nodeASNs", NODE_ASN_FIELDS)):
        entries = given.get(name)
        for index, entry in enumerate(entries if isinstance(entries, list) else ()):
            check_fields(f"{path}.{name}[{index}]", entry, fields)


def _peer(given: Mapping[str, Any], hold: int) -> BgpPeer:
    password, multihop = str(given.get("password", "")), given.get("ebgpMultihop")
    if set('"\n\\') & set(password):
        raise ValueError("a password must not contain quotes, backslashes or line breaks")
    return BgpPeer(
        str(ip_address(given["address"])),
        as_number(given["asn"]),
        password,
        _hold(given.get("hold", hold)),
        _bfd(given.get("bfd")),
        None if multihop is None else bool(multihop),
    )


def as_number(value: Any) -> int:
    """Return an AS number. Raises ValueError."""
    number = int(value)
    if not 0 < number < 1 << 32:
        raise ValueError(f"{value} is not a valid AS number")
    return number


def _hold(value: Any) -> int:
    """Return a hold time. Source: RFC 4271, 4.2."""
    seconds = int(value)
    if seconds and not 3 <= seconds <= 65535:
        raise ValueError(f"{value} is not a valid hold time: 3 seconds or more")
    return seconds


def _bfd(value: Any) -> int:
    if isinstance(value, bool) or value is None:
        return BFD_INTERVAL if value else 0
    interval = int(value)
    if not 10 <= interval <= 60_000:
        raise ValueError(f"{value} is not a valid BFD interval: expected true, or 10 to 60000 milliseconds")
    return interval


def sessions(
    config: BgpConfig, on_link: Callable[[str], bool], imports: Mapping[str, str], exports: Mapping[str, str]
) -> tuple[Session, ...]:
    """Return the sessions with all peers. on_link: whether a router is on the node's link."""

    def direct(peer: BgpPeer) -> bool:
        return on_link(peer.address) if peer.multihop is None else not peer.multihop

    return tuple(Session(peer, config.asn, direct(peer), imports, exports) for peer in config.routers)
