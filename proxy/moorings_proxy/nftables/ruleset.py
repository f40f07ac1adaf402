"""nftables ruleset of the service proxy: a table for each IP family, constant rules, and maps whose elements change. Pure.

A packet to `address . protocol . port` finds a verdict in `svc`: go to the chain for n endpoints. That chain draws a slot below n
and finds the endpoint in `ep` under `address . protocol . port . slot`. So rules do not grow with services, and a change costs
its own elements. `np` and `np_ep` are the same without the address, for NodePorts. Slots of the Local view of a service start at
LOCAL_VIEW. `far` and `far_ep` are like `svc` and `ep`, for this node's pods at other nodes' NodePorts whose policy is Local.
Chains for a number of endpoints are made when first needed and never deleted.
"""

import struct
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from ipaddress import collapse_addresses, ip_network
from socket import AF_INET, AF_INET6, inet_pton
from string import Template
from typing import Literal

from moorings_core.kernel.nftables import Batch, ChainSpec, SetSpec, expressions, goto, wire
from moorings_core.ports.proxy import ProxySettings

from .chains import CHAINS, OPTIONAL, RAW_CHAINS, TO_POD, Chains, commands

Kind = Literal["set", "map", "verdicts"]
TABLE = "moorings_proxy"
LOCAL_VIEW = 0x80000000
PROTOCOLS = {"TCP": 6, "UDP": 17, "SCTP": 132}
SLOT_MAPS = {"lb": "ep", "np": "np_ep", "far": "far_ep"}
"""By the start of the names of the chains that choose from them"""
AFFINITY_SIZE = 65536


@dataclass(frozen=True)
class Ruleset:
    """The names and shapes for one address family: wire.IPV4 or wire.IPV6."""

    family: int
    table: str = TABLE

    @property
    def chains(self) -> Chains:
        """The constant chains."""
        return CHAINS

    @property
    def declarations(self) -> str:
        """The constant sets and maps as text."""
        return TEXT

    @cached_property
    def length(self) -> int:
        """Bytes of an address."""
        return 4 if self.family == wire.IPV4 else 16

    @cached_property
    def sets(self) -> dict[str, SetSpec]:
        """Every set and map whose elements follow the table, those that others lead to first. vips: external IPs, load balancers' too."""
        a = self.length
        shapes: dict[str, tuple[int, Kind, int]] = {
            "ep": (a + 12, "map", a + 4), "np_ep": (12, "map", a + 4),
            "far_ep": (a + 12, "map", a + 4), "far_sticky": (a + 8, "verdicts", 0), "far_remember": (a + 8, "verdicts", 0),
            "far": (a + 8, "verdicts", 0),
            "sticky": (a + 8, "verdicts", 0), "np_sticky": (8, "verdicts", 0),
            "sticky_in": (a + 8, "verdicts", 0), "np_sticky_in": (8, "verdicts", 0),
            "remember": (a + 8, "verdicts", 0), "np_remember": (8, "verdicts", 0),
            "remember_in": (a + 8, "verdicts", 0), "np_remember_in": (8, "verdicts", 0),
            "external": (a + 8, "set", 0), "vips": (a, "set", 0), "lb_ips": (a, "set", 0), "cluster_ips": (a, "set", 0),
            "nodes": (a, "set", 0), "node_ports": (8, "set", 0),
            "masq": (a + 8, "set", 0), "np_masq": (8, "set", 0), "np_local": (8, "set", 0), "fw_on": (a + 8, "set", 0),
            "none": (a + 8, "verdicts", 0), "none_ext": (a + 8, "verdicts", 0),
            "np_none": (8, "verdicts", 0), "np_none_ext": (8, "verdicts", 0),
            "svc_in": (a + 8, "verdicts", 0), "np_in": (8, "verdicts", 0),
            "svc": (a + 8, "verdicts", 0), "np": (8, "verdicts", 0),
        }  # fmt: skip
        specs = {name: SetSpec(self.family, self.table, name, key, kind, data) for name, (key, kind, data) in shapes.items()}
        specs["fw"] = SetSpec(self.family, self.table, "fw", 2 * a + 8, interval=True)
        return specs

    def affinity(self, identity: str) -> SetSpec:
        """Client address -> endpoint of one port with affinity; written by packets, so only ever pruned by us."""
        return SetSpec(self.family, self.table, f"aff-{identity}", self.length, "map", self.length + 4)

    @cached_property
    def address(self) -> Callable[[str], bytes]:
        """What returns an address as it stands in keys."""
        return partial(inet_pton, AF_INET if self.family == wire.IPV4 else AF_INET6)

    def mine(self, address: str) -> bool:
        """Whether an address (or CIDR) is of this family."""
        return (":" in address) == (self.family == wire.IPV6)

    def chain(self, name: str) -> ChainSpec:
        """Return a chain of the table."""
        return ChainSpec(self.family, self.table, name)

    def rules(self, chain: str) -> list[list[bytes]]:
        """Return the rules of a chain that is not in the text: RAW_CHAINS or `chain_name(...)`."""
        if chain in RAW_CHAINS:
            return {
                "masquerading": self._masquerading, "hairpin": self._hairpin, "remember": self._remembering,
                "remember-inside": self._remembering_inside, "remember-every": self._remembering_every,
            }[chain]()  # fmt: skip
        kind, _, number = chain.rpartition("-")
        return [self._choose(SLOT_MAPS[kind.removesuffix("l")], int(number), LOCAL_VIEW if kind.endswith("l") else 0)]

    def add_affinity(self, batch: Batch, identity: str, seconds: int) -> None:
        """Add what one port with affinity needs of its own: its map, the chain that looks there first, the one that writes it.

        A chain and a map for each such port, not one map for all: nft 1.0 aborts when it lists a rule whose key comes partly
        from another lookup.
        """
        spec, words = self.affinity(identity), self.length // 4
        address = 7 if self.length == 4 else 8
        batch.add_dynamic_map(spec, address, address << 6 | 13, AFFINITY_SIZE)
        endpoint = [self._destination(words), expressions.payload(2 * words, expressions.TRANSPORT, 2, 2)]
        recall = [self._source(0), expressions.lookup(spec.name, 0, words), expressions.dnat(self.family, words, 2 * words)]
        write = [self._source(0), *endpoint, expressions.update(spec.name, 0, words, seconds * 1000)]
        self.fill_chain(batch, affinity_chain(identity), [recall, [expressions.immediate(goto("unstuck"))]])
        self.fill_chain(batch, record_affinity_chain(identity), [write])

    def fill_chain(self, batch: Batch, name: str, rules: Sequence[Sequence[bytes]]) -> None:
        """Make a chain hold exactly these rules."""
        batch.add_chain(self.chain(name))
        batch.flush_chain(self.chain(name))
        for rule in rules:
            batch.add_rule(self.chain(name), rule)

    def delete_affinity(self, batch: Batch, identity: str) -> None:
        """Undo add_affinity, when nothing leads there any more."""
        for name in (affinity_chain(identity), record_affinity_chain(identity)):
            batch.delete_chain(self.chain(name))
        batch.delete_set(self.affinity(identity))

    def _key(self, node_port: bool, at: int = 0) -> tuple[list[bytes], int]:
        """Load the key of svc or np from register `at` on; return the expressions and the next free register."""
        parts = []
        if not node_port:
            parts.append(self._destination(at))
            at += self.length // 4
        parts.append(expressions.meta(at, expressions.META_L4PROTO))
        parts.append(expressions.payload(at + 1, expressions.TRANSPORT, 2, 2))
        return parts, at + 2

    def _choose(self, slots: str, number: int, offset: int) -> list[bytes]:
        parts, at = self._key(node_port=slots == "np_ep")
        parts.append(expressions.random(at, number, offset))
        parts.append(expressions.lookup(slots, 0, at + 1))
        return [*parts, expressions.dnat(self.family, at + 1, at + 1 + self.length // 4)]

    def _original(self, node_port: bool = False) -> list[bytes]:
        """Load the key of svc or np as it was before translation."""
        words = 0 if node_port else self.length // 4
        key = expressions.CT_DESTINATION_IP if self.length == 4 else expressions.CT_DESTINATION_IP6
        parts = [] if node_port else [expressions.conntrack(0, key)]
        parts.append(expressions.meta(words, expressions.META_L4PROTO))
        return [*parts, expressions.conntrack(words + 1, expressions.CT_PROTO_DST)]

    def _masquerading(self) -> list[list[bytes]]:
        """Return source NAT, where the answer would not come back through this node otherwise.

        For a pod that reaches itself; clients other than pods on the way to a ClusterIP; all clients on the way to an external address or
        NodePort whose policy is Cluster; the node itself when the policy is Local. Pods that moorings has wired here don't get this far.
        """
        masquerade = expressions.masquerade()
        hairpin = self._source_is_destination()
        address = self._original()[:1]
        back = expressions.immediate(wire.verdict(wire.VERDICT_RETURN))
        outsider = [self._source(0), expressions.member("pods", 0, absent=True)]
        local = expressions.source_is_local(0)
        return [
            [*address, expressions.member("cluster_ips", 0), *hairpin, masquerade],
            [*address, expressions.member("cluster_ips", 0), *outsider, masquerade],
            [*address, expressions.member("cluster_ips", 0), back],
            [*self._original(), expressions.member("masq", 0), masquerade],
            [*self._original(), expressions.member("external", 0), *hairpin, masquerade],
            [*self._original(), expressions.member("external", 0), *local, masquerade],
            [*self._original(), expressions.member("external", 0), back],
            [*self._original(node_port=True), expressions.member("np_masq", 0), masquerade],
            [*self._original(node_port=True), expressions.member("np_local", 0), *local, masquerade],
            [*self._original(node_port=True), expressions.member("np_local", 0), *hairpin, masquerade],
        ]

    def _hairpin(self) -> list[list[bytes]]:
        return [[*self._source_is_destination(), expressions.masquerade()]]

    def _source_is_destination(self) -> list[bytes]:
        """Match a packet whose two addresses are equal, so that hairpin traffic doesn't depend on an endpoint's nodeName.

        nftables can't compare two fields, so each pair of bytes is looked up in the set of equal pairs. The last byte comes first: it
        nearly always differs.
        """
        source = 12 if self.length == 4 else 8
        parts = []
        for offset in reversed(range(source, source + self.length)):
            parts.append(expressions.payload(0, expressions.NETWORK, offset, 1))
            parts.append(expressions.payload(1, expressions.NETWORK, offset + self.length, 1))
            parts.append(expressions.member("equal_bytes", 0))
        return parts

    def _remembering(self) -> list[list[bytes]]:
        """Return where to look for the chain that remembers a new connection: pods and the node itself may have a view of their own."""
        inside = expressions.immediate(goto("remember-inside"))
        return [
            [self._source(0), expressions.member("pods", 0), inside],
            [*expressions.source_is_local(0), inside],
            [expressions.immediate(goto("remember-every"))],
        ]

    def _remembering_inside(self) -> list[list[bytes]]:
        every = expressions.immediate(goto("remember-every"))
        return [
            [*self._original(), expressions.verdict_of("remember_in", 0)],
            [*self._original()[:1], expressions.member("cluster_ips", 0), every],
            [*self._original(), expressions.member("external", 0), every],
            [*self._original(), expressions.verdict_of("far_remember", 0)],
            [*self._original(node_port=True), expressions.verdict_of("np_remember_in", 0)],
            [every],
        ]

    def _remembering_every(self) -> list[list[bytes]]:
        """Return which chain, if any, remembers a new connection: by its original destination."""
        back = expressions.immediate(wire.verdict(wire.VERDICT_RETURN))
        return [
            [*self._original(), expressions.verdict_of("remember", 0)],
            [*self._original()[:1], expressions.member("cluster_ips", 0), back],
            [*self._original(), expressions.member("external", 0), back],
            [*self._original(node_port=True), expressions.verdict_of("np_remember", 0)],
        ]

    def _destination(self, register: int) -> bytes:
        return expressions.payload(register, expressions.NETWORK, 16 if self.length == 4 else 24, self.length)

    def _source(self, register: int) -> bytes:
        return expressions.payload(register, expressions.NETWORK, 12 if self.length == 4 else 8, self.length)

    def text(self, settings: ProxySettings) -> str:
        """Return the constant part as nft text: safe to run over itself, one transaction, elements stay."""
        body = self.declarations.replace("$CHAINS", commands(self.chains)).replace("$ELEMENTS", "\n".join(self._elements(settings)))
        pods = self.ranges(settings.pod_cidrs)
        # A comparison is cheaper than a lookup.
        pod_match = pods if pods and "," not in pods else "@pods"
        if _overlap(settings.pod_cidrs, settings.service_cidrs):
            body = "\n".join(line for line in body.splitlines() if TO_POD not in line)
        # Without pod CIDRs no client is known to be from outside, and the empty set matches nothing.
        return self.filled(body, PODS=pod_match, ONLY_PODS=pod_match, OUTSIDE="!= @pods" if pods else "@pods")

    def optional_text(self, names: Iterable[str]) -> str:
        """Return some chains of OPTIONAL as nft text."""
        return self.filled(commands({name: OPTIONAL[name] for name in sorted(names)}))

    def filled(self, template: str, **names: str) -> str:
        """Return nft text for this family and table."""
        six = self.family == wire.IPV6
        names |= {"FAMILY": "ip6" if six else "ip", "ADDR": "ipv6_addr" if six else "ipv4_addr", "TABLE": self.table}
        return Template(template).substitute(names, LOOPBACK="::1" if six else "127.0.0.0/8")

    def _elements(self, settings: ProxySettings) -> list[str]:
        ranges = {"pods": self.ranges(settings.pod_cidrs), "service_cidrs": self.ranges(settings.service_cidrs)}
        ranges["equal_bytes"] = ", ".join(f"{byte} . {byte}" for byte in range(256))
        return [f"add element $FAMILY $TABLE {name} {{ {text} }}" for name, text in ranges.items() if text]

    def ranges(self, cidrs: Sequence[str]) -> str:
        """Return the CIDRs of this family as elements; an empty set matches nothing."""
        found = collapse_addresses(ip_network(c, strict=False) for c in cidrs if self.mine(c))  # type: ignore[type-var]
        return ", ".join(str(c) for c in found)


def _overlap(cidrs: Sequence[str], others: Sequence[str]) -> bool:
    return any(ip_network(cidr, strict=False).overlaps(ip_network(other, strict=False)) for cidr in cidrs for other in others)


def chain_name(count: int, *, prefix: str = "", local: bool = False) -> str:
    """Return the chain that chooses among count endpoints. prefix: that of the map of slots."""
    return f"{prefix.removesuffix('_') or 'lb'}{'l' if local else ''}-{count}"


def affinity_chain(identity: str) -> str:
    """Return the chain that sends a client where it was before."""
    return f"sticky-{identity}"


def record_affinity_chain(identity: str) -> str:
    """Return the chain that writes down where a client was sent."""
    return f"remember-{identity}"


REJECT = goto("refuse")
DROP = wire.verdict(wire.NF_DROP)


def port_key(protocol: str, port: int) -> bytes:
    """Return protocol . port as it stands in keys."""
    return struct.pack(">B3xH2x", PROTOCOLS[protocol], port)


TEXT = """
add table $FAMILY $TABLE
add set $FAMILY $TABLE pods { type $ADDR; flags interval; }
add set $FAMILY $TABLE service_cidrs { type $ADDR; flags interval; }
flush set $FAMILY $TABLE pods
flush set $FAMILY $TABLE service_cidrs
add set $FAMILY $TABLE equal_bytes { type inet_proto . inet_proto; }
$ELEMENTS
add set $FAMILY $TABLE external { type $ADDR . inet_proto . inet_service; }
add set $FAMILY $TABLE lb_ips { type $ADDR; }
add set $FAMILY $TABLE vips { type $ADDR; }
add set $FAMILY $TABLE cluster_ips { type $ADDR; }
add set $FAMILY $TABLE nodes { type $ADDR; }
add set $FAMILY $TABLE node_ports { type inet_proto . inet_service; }
add set $FAMILY $TABLE masq { type $ADDR . inet_proto . inet_service; }
add set $FAMILY $TABLE np_masq { type inet_proto . inet_service; }
add set $FAMILY $TABLE np_local { type inet_proto . inet_service; }
add set $FAMILY $TABLE fw_on { type $ADDR . inet_proto . inet_service; }
add set $FAMILY $TABLE fw { type $ADDR . inet_proto . inet_service . $ADDR; flags interval; }
add map $FAMILY $TABLE ep { type $ADDR . inet_proto . inet_service . mark : $ADDR . inet_service; }
add map $FAMILY $TABLE np_ep { type inet_proto . inet_service . mark : $ADDR . inet_service; }
add map $FAMILY $TABLE far_ep { type $ADDR . inet_proto . inet_service . mark : $ADDR . inet_service; }
add map $FAMILY $TABLE far_sticky { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE far_remember { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE far { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE sticky { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_sticky { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE sticky_in { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_sticky_in { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE remember { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_remember { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE remember_in { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_remember_in { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE none { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE none_ext { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_none { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_none_ext { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE svc { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE svc_in { type $ADDR . inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np { type inet_proto . inet_service : verdict; }
add map $FAMILY $TABLE np_in { type inet_proto . inet_service : verdict; }
$CHAINS
"""
