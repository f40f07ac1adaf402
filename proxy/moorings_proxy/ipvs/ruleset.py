"""nftables ruleset of the IPVS backend: a packet mark selects the virtual server. Pure.

The tables are those of the nftables backend under another name, but where that translates a packet's destination this one marks the
packet. Virtual servers are keyed by mark, so the choice between a service's views (policies Cluster and Local, inside and outside)
is made here, and one virtual server stands for all addresses of a service's port. To come there a packet must be for this
node: its address is routed so (see `routes`). Ports with session affinity are served by nftables' maps as ever: a virtual server
that is keyed by a mark can be sticky, but then it does not translate the port. So are external IPs and load balancers' addresses:
one may be another machine's address, and a local route would cut this node off from all ports of that machine. And so is UDP: IPVS keeps
the client's port, so it can't tell apart the answers of an endpoint that one socket reaches through two Services.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import cached_property
from ipaddress import ip_address, ip_network

from moorings_core.kernel.nftables import SetSpec
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import IPVS_MARK, ProxySettings, ServiceEntry, ServicePort
from moorings_proxy.endpoint_slots import serving
from moorings_proxy.nftables.chains import ADDRESS_AND_PORT, ANY_ENDPOINT, CHAINS, IS_MARKED, MASK, PORT, TO_THIS_NODE, Chains
from moorings_proxy.nftables.ruleset import TEXT, Ruleset
from moorings_proxy.nftables.service_elements import Rendered, VirtualServer
from moorings_proxy.nftables.slot_changes import SlotRenderer, SomeSlots

TABLE = "moorings_ipvs"
PROTOCOL_SHIFT = 22
NUMBERS = (1 << 22) - 1
MARK_PROTOCOLS = ("TCP", "UDP", "SCTP")
"""A mark is IPVS_MARK, two bits for the protocol, and 22 bits that stand for one view of one port."""
# An address that is only routed to this node is not one of its own: it has no NodePorts.
NODE = "$FAMILY daddr != $LOOPBACK $FAMILY daddr != @service_cidrs $FAMILY daddr != @routed fib daddr type local"
UNMARK = f"{IS_MARKED} ct state new oif != lo meta mark set {IPVS_MARK:#x}"
MARKING = {
    "marking-prerouting": ("type filter hook prerouting priority dstnat - 9;", ("ct state new jump marking",)),
    "marking-output": ("type filter hook output priority -109;", ("ct state new jump marking",)),
    "marking-inside": ("", (
        f"meta mark set {ADDRESS_AND_PORT} map @in_marks",
        f"{IS_MARKED} return",
        f"{NODE} meta mark set meta l4proto . th dport map @np_in_marks",
    )),
    "marking": ("", (
        "$FAMILY saddr @pods jump marking-inside",
        "fib saddr type local jump marking-inside",
        f"{IS_MARKED} return",
        f"meta mark set {ADDRESS_AND_PORT} map @marks",
        f"{IS_MARKED} return",
        f"{NODE} meta mark set meta l4proto . th dport map @np_marks",
    )),
    # The endpoint is chosen by now. The pod network and kube-proxy would take bits of the hash as requests for source NAT.
    "unmarking": ("type filter hook postrouting priority srcnat - 11;", (UNMARK,)),
}  # fmt: skip
DECLARED = """
add set $FAMILY $TABLE routed { type $ADDR; }
add map $FAMILY $TABLE marks { type $ADDR . inet_proto . inet_service : mark; }
add map $FAMILY $TABLE in_marks { type $ADDR . inet_proto . inet_service : mark; }
add map $FAMILY $TABLE np_marks { type inet_proto . inet_service : mark; }
add map $FAMILY $TABLE np_in_marks { type inet_proto . inet_service : mark; }
add map $FAMILY $TABLE np_other { type inet_proto . inet_service : verdict; }
$CHAINS
"""


def _chains() -> dict[str, tuple[str, Sequence[str]]]:
    found: dict[str, tuple[str, Sequence[str]]] = {**MARKING}
    for name, (hook, rules) in CHAINS.items():
        found[name] = (hook, [rule.replace(TO_THIS_NODE, NODE) for rule in rules])
    found[ANY_ENDPOINT] = ("", [f"{PORT} vmap @np_other", *found[ANY_ENDPOINT][1]])
    found["late"] = ("", [*found["late"][1], "$FAMILY daddr @routed goto refuse"])
    found["nat-postrouting"] = (found["nat-postrouting"][0], [*found["nat-postrouting"][1], UNMARK, f"{IS_MARKED} goto translated"])
    return found


@dataclass(frozen=True)
class IpvsRuleset(Ruleset):
    """The nftables side of one family."""

    table: str = TABLE

    @cached_property
    def chains(self) -> Chains:
        """The constant chains."""
        return _chains()

    @property
    def declarations(self) -> str:
        """The constant sets and maps."""
        return TEXT.replace("$CHAINS", DECLARED)

    @cached_property
    def sets(self) -> dict[str, SetSpec]:
        """Those of nftables, and the marks."""
        a = self.length

        def marks(name: str, key: int) -> SetSpec:
            return SetSpec(self.family, self.table, name, key, "map", 4)

        more = {name: marks(name, a + 8) for name in ("marks", "in_marks")} | {n: marks(n, 8) for n in ("np_marks", "np_in_marks")}
        more["np_other"] = SetSpec(self.family, self.table, "np_other", 8, "verdicts")
        return super().sets | {"routed": SetSpec(self.family, self.table, "routed", a)} | more


def is_own_mark(mark: int) -> bool:
    """Whether `Marks` can have given out a mark."""
    return mark & MASK == IPVS_MARK and (mark & ~MASK) >> PROTOCOL_SHIFT < len(MARK_PROTOCOLS)


def protocol_of(mark: int) -> str:
    """Return the protocol of the port that a mark stands for."""
    return MARK_PROTOCOLS[(mark & ~MASK) >> PROTOCOL_SHIFT]


class Marks:
    """Which mark stands for which view of a port: the same after a restart, but where two fall on one."""

    def __init__(self) -> None:
        self._marks: dict[str, int] = {}
        self._holders: dict[int, str] = {}

    def of(self, identity: str, protocol: str) -> int:
        """Return the mark."""
        if identity not in self._marks:
            number = int.from_bytes(hashlib.sha256(identity.encode()).digest()[:3], "big") & NUMBERS
            kind = IPVS_MARK | MARK_PROTOCOLS.index(protocol) << PROTOCOL_SHIFT
            while (mark := kind | number) in self._holders:
                number = (number + 1) & NUMBERS
            self._marks[identity], self._holders[mark] = mark, identity
        return self._marks[identity]

    def forget(self, marks: Collection[int]) -> None:
        """Free marks that stand for nothing any more."""
        for mark in marks:
            if mark in self._holders:
                del self._marks[self._holders.pop(mark)]


class IpvsRenderer(SlotRenderer):
    """Makes one Service's elements and virtual servers."""

    def __init__(
        self, layout: Ruleset, name: Key, entry: ServiceEntry, other: ServiceEntry | None, marks: Marks, settings: ProxySettings
    ) -> None:
        super().__init__(layout, name, entry, other)
        self._marks, self._settings = marks, settings

    def run(self) -> Rendered:
        """Return everything that serves the Service in this family."""
        for address in routed(self.entry, self._settings):
            if self.layout.mine(address):
                self.member("routed", self.layout.address(address))
        return super().run()

    def serve(self, prefix: str, key: bytes, port: ServicePort, view: Collection[bytes], local: bool) -> None:
        """Mark packets to a key; UDP, sticky ports and external addresses are translated by nftables."""
        if self._is_translated(prefix, key, port):
            super().serve(prefix, key, port, view, local)
        else:
            self._mark(prefix, "marks", key, port, view, local)

    def serve_inside(self, prefix: str, key: bytes, port: ServicePort, view: Collection[bytes]) -> None:
        """Mark packets of the node and its pods."""
        if self._is_translated(prefix, key, port):
            super().serve_inside(prefix, key, port, view)
        else:
            self._mark(prefix, "in_marks", key, port, view, False)

    def _is_translated(self, prefix: str, key: bytes, port: ServicePort) -> bool:
        addresses = (*self.entry.external_ips, *self.entry.load_balancer_ips)
        external = (self.layout.address(address) for address in addresses if self.layout.mine(address))
        return bool(self.entry.affinity) or port.protocol == "UDP" or (not prefix and key[: self.layout.length] in external)

    def _mark(self, prefix: str, name: str, key: bytes, port: ServicePort, view: Collection[bytes], local: bool) -> None:
        mark = self._marks.of(self.identity(port, local), port.protocol)
        self.put(prefix, prefix + name, key, mark.to_bytes(4, "little"))
        if prefix and not local:  # a pod's packet for another node's NodePort passes no virtual server here
            self._slots(prefix, key, view, False)
            self.put(prefix, "np_other", key, self._verdict(prefix, len(view), False))
        keeping = () if port.protocol == "TCP" else tuple(serving(port, self.others.get((port.protocol, port.port))))
        self.out.servers[mark] = VirtualServer(port.protocol, frozenset(view), frozenset(self._data(keeping)), isinstance(view, SomeSlots))


def routed(entry: ServiceEntry, settings: ProxySettings) -> set[str]:
    """Return the ClusterIPs of a Service that have to be routed to this node one by one: neither in a range that is, nor its own."""
    ranges = [ip_network(cidr, strict=False) for cidr in settings.service_cidrs]
    every = set(entry.cluster_ips) - set(settings.node_addresses)
    return {text for text in every if not any(ip_address(text) in network for network in ranges)}
