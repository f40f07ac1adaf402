"""The nftables rules that enforce NetworkPolicies, `inet moorings_policy`. Pods and policies are elements of sets. Pure.

The rules are fixed, except that those which only search empty sets may be left out, and with them the hooks that have no work.

An address has a *class*: the peers of policies, as far as this node's pods need them, that it belongs to. `peer` has the classes
of pods by address, `block` those of address ranges. What a pod of this node may is `pod . class` (everything), `pod . class .
protocol . port` or a range of ports; class ANY stands for every peer. The class of the packet's other end is held in the packet's
priority for the length of a chain, since a lookup's key can't have another lookup in it: forwarding has just set it from the
TOS, and it is JUDGED afterwards.

ClusterNetworkPolicies come first, in sets and chains named `cluster_`, with classes of their own. Their elements are verdicts: accept,
deny, or pass to the NetworkPolicies. `resolved` and `connected` give an address another class for the one pod that has looked it up
by a domain name, for new and for established connections. Only these policies apply to what a pod sends to its own node.

Gateways are peers like pods (see `gateway_pods`). `gateways` has their source addresses, `listener` their classes as destinations, and
`served` the ports of this node's gateway.

Otherwise a node always reaches its own pods and they reach it: looked at is what is forwarded, and at the output hook what has another
machine's or a pod's source address. That is what IP virtual servers send on: they take a packet in as the node's own and put it out
again without the forward hook. Source: Linux net/netfilter/ipvs/ip_vs_xmit.c, ip_vs_nat_send_or_cont.
Only the original direction is looked at: answers follow what was asked. A forwarded connection is judged again after each change (see
`stamps`), and any other at each packet, so one that is no longer allowed stops.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from ipaddress import ip_address

from moorings_cni import flow_rules, tunnel_device
from moorings_core.kernel.nftables import SetSpec
from moorings_core.kernel.nftables.element_diff import Changes

TABLE = "moorings_policy"
INET = 1
ANY = 0xFFFFFF
"""The class that stands for every peer."""
JUDGED = "fffe:0"
"""The priority of a packet that has passed, until `flush_guard` sets it to 0. Queueing disciplines treat the two alike."""
JUDGED_PRIORITY = 0xFFFE0000
PASS_STAMPED = "pass_stamped"
STAMP = "stamp"
"""Two chains that `stamps` fills, and that the text empties"""
LOOKUP = re.compile(r"(?<!!= )@(\w+)")
EXCLUSION = re.compile(r" ip6? [sd]addr != @(\w+)")
FAMILIES = {4: ("ip", "ipv4_addr", 4), 6: ("ip6", "ipv6_addr", 16)}
DIRECTIONS = {"in": ("daddr", "saddr"), "out": ("saddr", "daddr")}

SETS = """
    set self$V { type $ADDR . $ADDR; }
    set gateways$V { type $ADDR; }
    set served$V { type $ADDR . inet_service; }
    map listener$V { type $ADDR . inet_service : classid; }
    map peer$V { type $ADDR : classid; }
    map block$V { type $ADDR : classid; flags interval; }
"""
SIDE_SETS = """
    set $D$V { type $ADDR; }
    set $D_all$V { type $ADDR . classid; counter; }
    set $D_port$V { type $ADDR . classid . inet_proto . inet_service; counter; }
    set $D_range$V { type $ADDR . classid . inet_proto . inet_service; flags interval; counter; }
    set $D_drop$V { type $ADDR; counter; }
"""
ALLOWED = (
    "$IP $MINE . meta priority @$D_all$V goto done",
    "$IP $MINE . meta priority . meta l4proto . th dport @$D_port$V goto done",
    "$IP $MINE . meta priority . $PROTOCOL . th dport @$D_range$V goto done",
)
PROTOCOLS = {4: ("ip protocol",), 6: ("ip6 nexthdr", "ct protocol")}
"""What stands for `meta l4proto` in a key that is an interval: there nft 1.0.6 swaps two bytes of its one, which Linux 7.3 refuses with
EOPNOTSUPP. Behind IPv6's extension headers only conntrack has the protocol."""
TCP_OR_UDP = "meta l4proto { tcp, udp }"
TO_OWN_GATEWAY = f"{TCP_OR_UDP} $IP daddr . th dport @served$V"
TO_GATEWAY_SOURCE = "$IP daddr @gateways$V goto denied_out"
"""The node's own servers answer at that address, and a rule that selects the gateway does not mean them"""
SIDE_RULES = (
    *ALLOWED,
    "meta priority set ff:ffff",
    *ALLOWED,
    "$IP saddr . $IP daddr @self$V goto done",
    "$IP $MINE @$D_drop$V goto denied_$D",
    "goto denied_$D",
)
CLUSTER = "cluster_"
CLUSTER_SETS = """
    map cluster_listener$V { type $ADDR . inet_service : classid; }
    map cluster_peer$V { type $ADDR : classid; }
    map cluster_block$V { type $ADDR : classid; flags interval; }
    map cluster_resolved$V { type $ADDR . $ADDR : classid; }
    map cluster_connected$V { type $ADDR . $ADDR : classid; }
"""
CLUSTER_SIDE_SETS = """
    set cluster_$D$V { type $ADDR; }
    set cluster_$D_self$V { type $ADDR . $ADDR; }
    map cluster_$D_all$V { type $ADDR . classid : verdict; }
    map cluster_$D_port$V { type $ADDR . classid . inet_proto . inet_service : verdict; }
    map cluster_$D_range$V { type $ADDR . classid . inet_proto . inet_service : verdict; flags interval; }
"""
CLUSTER_NAMES = (
    "ct status confirmed meta priority set $IP saddr . $IP daddr map @cluster_connected$V",
    "ct status & confirmed == 0 meta priority set $IP saddr . $IP daddr map @cluster_resolved$V",
)
"""A flow is confirmed once its first packet has passed. Its state would stay `new` for as long as nobody answers"""
CLUSTER_VERDICT = (
    "$IP $MINE . meta priority . meta l4proto . th dport vmap @cluster_$D_port$V",
    "$IP $MINE . meta priority . $PROTOCOL . th dport vmap @cluster_$D_range$V",
    "$IP $MINE . meta priority vmap @cluster_$D_all$V",
    "goto cluster_pass_$D$V",
)
CLUSTER_PASS = (f"meta priority set {JUDGED}", "$IP $MINE @$D$V meta oif != 0 goto $CHAIN$V")
"""A packet for the node itself has no output interface"""
CLUSTER_DENY = ("$IP saddr . $IP daddr @cluster_$D_self$V goto done", "goto denied_$D")
REPLY = "ct direction reply accept"
RELATED = "ct state related accept"
TUNNEL = f"ct state untracked udp dport {tunnel_device.PORT} accept"
"""Saves the lookups for VXLAN's outer packets, whose contents are judged when they are forwarded. `nat_rules` leaves only those of nodes
untracked on output, and drops all others on input"""
ENTRY = (
    "$IP $MINE @cluster_$D$V $ONLY jump cluster_$CHAIN$V",
    "$IP $MINE @$D$V $IP $MINE != @cluster_$D$V $ONLY jump $CHAIN$V",
)
NEIGHBOUR_DISCOVERY = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept"
CLUSTER_LINKS = f"{CLUSTER}links"
LINK_LOCAL = f"ip6 saddr {{ ::, fe80::/10 }} iif @{CLUSTER_LINKS} drop"
"""Rules find a pod by its source address. From these it would reach its node unchecked, so a pod with an egress Deny may not use them"""
EXEMPT = {"forward": (REPLY, RELATED), "output": (TUNNEL, REPLY, RELATED), "input": (TUNNEL, REPLY, RELATED, NEIGHBOUR_DISCOVERY)}
"""By hook, the most frequent first"""
HOOKS = {"forward": -5, "output": -5, "input": 150}
"""The input chain follows IP virtual servers, which take packets for a Service away from that hook"""
CHAIN_OF = {"in": "enter", "out": "leave"}


def sets() -> dict[str, SetSpec]:
    """Return every set and map by name."""
    found: dict[str, SetSpec] = {}

    def add(name: str, length: int, data: int = 0, *, interval: bool = False, bounds: bool = False) -> None:
        found[name] = SetSpec(INET, TABLE, name, length, "map" if data else "set", data, interval, bounds)

    def add_verdicts(name: str, length: int, *, interval: bool = False) -> None:
        found[name] = SetSpec(INET, TABLE, name, length, "verdicts", interval=interval)

    add(CLUSTER_LINKS, 4)
    for version, (_, _, a) in FAMILIES.items():
        add(f"self{version}", 2 * a)
        add(f"gateways{version}", a)
        add(f"served{version}", a + 4)
        for prefix in ("", CLUSTER):
            add(f"{prefix}listener{version}", a + 4, 4)
            add(f"{prefix}peer{version}", a, 4)
            add(f"{prefix}block{version}", a, 4, bounds=True)
        add(f"{CLUSTER}resolved{version}", 2 * a, 4)
        add(f"{CLUSTER}connected{version}", 2 * a, 4)
        for side in DIRECTIONS:
            add(f"{side}{version}", a)
            add(f"{side}_all{version}", a + 4)
            add(f"{side}_port{version}", a + 12)
            add(f"{side}_range{version}", a + 12, interval=True)
            add(f"{side}_drop{version}", a)
            add(f"{CLUSTER}{side}{version}", a)
            add(f"{CLUSTER}{side}_self{version}", 2 * a)
            add_verdicts(f"{CLUSTER}{side}_all{version}", a + 4)
            add_verdicts(f"{CLUSTER}{side}_port{version}", a + 12)
            add_verdicts(f"{CLUSTER}{side}_range{version}", a + 12, interval=True)
    return found


def text(*, report: bool = True, filled: Collection[str] | None = None) -> str:
    """Return the table as nft text: safe to run over itself, one transaction, elements stay.

    report: drops go to the flow log. filled: the sets that may have elements; by default all.
    """
    filled = sets() if filled is None else filled
    chains = {"done": [f"meta priority set {JUDGED}"], PASS_STAMPED: [], STAMP: [], **flow_rules.denied_chains(report=report)}
    lines = [f"add table inet {TABLE}", *(flow_rules.declarations(TABLE) if report else ())]
    lines.append(f"add set inet {TABLE} {CLUSTER_LINKS} {{ type iface_index; }}")
    for version, (_, kind, _) in FAMILIES.items():
        lines += _declarations(SETS + CLUSTER_SETS.lstrip(), {"V": str(version), "ADDR": kind})
    for version, side, names in _sides():
        lines += _declarations(SIDE_SETS + CLUSTER_SIDE_SETS.lstrip(), names)
        for name, templates in _side_chains(side).items():
            rules = (rule for template in templates for rule in _for_protocols(_filled(template, names), version))
            chains[f"{name}{version}"] = _pruned(rules, filled)
    lines += [f"{verb} chain inet {TABLE} {name}" for verb in ("add", "flush") for name in chains]
    lines += [f"add rule inet {TABLE} {name} {rule}" for name in chains for rule in chains[name]]
    for hook, priority in HOOKS.items():
        entries = entry_rules(hook, filled)
        lines += base_chain(TABLE, hook, priority, _hook_rules(hook, entries) if entries else [])
    return "\n".join(lines)


def _hook_rules(hook: str, entries: Sequence[str]) -> list[str]:
    """Only forwarding has stamps: other hooks judge by fewer rules, and IP virtual servers may change a connection's endpoint."""
    if hook != "forward":
        return [*EXEMPT[hook], *entries]
    return [REPLY, f"jump {PASS_STAMPED}", RELATED, *entries, f"meta priority {JUDGED} goto {STAMP}"]


def entry_rules(hook: str, filled: Collection[str], *, has_ipvs: bool = True) -> list[str]:
    """Return the rules that pick the packets to be judged at a hook."""
    rules = [_filled(rule, names) for _, side, names in _sides() for rule in _entries(side, has_ipvs).get(hook, ())]
    return _pruned([LINK_LOCAL, *rules] if hook == "input" else rules, filled)


def base_chain(table: str, hook: str, priority: int, rules: Sequence[str]) -> list[str]:
    """Return the commands that give a hook these rules. Without rules its chain is deleted, since an empty one costs time too."""
    chain = f"inet {table} {hook}"
    lines = [f"add chain {chain} {{ type filter hook {hook} priority {priority}; policy accept; }}", f"flush chain {chain}"]
    return lines + ([f"add rule {chain} {rule}" for rule in rules] or [f"delete chain {chain}"])


def _sides() -> Iterator[tuple[int, str, dict[str, str]]]:
    """Yield each family and side with the values of the templates' variables."""
    for version, (ip, kind, _) in FAMILIES.items():
        for side in ("out", "in"):
            mine, other = DIRECTIONS[side]
            names = {"V": str(version), "ADDR": kind, "IP": ip, "MINE": mine, "OTHER": other, "D": side, "CHAIN": CHAIN_OF[side]}
            yield version, side, names


def _pruned(rules: Iterable[str], filled: Collection[str]) -> list[str]:
    """Return rules that do the same while all other sets are empty: a lookup that finds nothing ends its rule."""
    possible = (rule for rule in rules if all(name in filled for name in LOOKUP.findall(rule)))
    return [EXCLUSION.sub(lambda match: match[0] if match[1] in filled else "", rule) for rule in possible]


def _side_chains(side: str) -> dict[str, tuple[str, ...]]:
    names = CLUSTER_NAMES if side == "out" else ()
    to_own_gateway = (f"$IP saddr @out$V {TO_OWN_GATEWAY} goto leave$V",) if side == "out" else ()
    return {
        CHAIN_OF[side]: (*_classification(side, ""), *SIDE_RULES),
        f"{CLUSTER}{CHAIN_OF[side]}": (*_classification(side, CLUSTER), *names, *CLUSTER_VERDICT),
        f"{CLUSTER}pass_{side}": (*CLUSTER_PASS, *to_own_gateway),
        f"{CLUSTER}deny_{side}": CLUSTER_DENY,
    }


def _classification(side: str, prefix: str) -> tuple[str, ...]:
    """Return the rules that put the class of the packet's other end into its priority."""
    by_pod = ("meta priority set 0", f"meta priority set $IP $OTHER map @{prefix}peer$V")
    by_listener = f"meta priority none {TCP_OR_UDP} meta priority set $IP daddr . th dport map @{prefix}listener$V"
    by_block = f"meta priority none meta priority set $IP $OTHER map @{prefix}block$V"
    if side == "out":
        return TO_GATEWAY_SOURCE, *by_pod, by_listener, by_block
    return *by_pod, by_block


def _entries(side: str, has_ipvs: bool) -> dict[str, tuple[str, ...]]:
    def only(condition: str) -> tuple[str, ...]:
        return tuple(rule.replace("$ONLY", condition) for rule in ENTRY)

    if side == "out":
        return {"forward": only(""), "output": only("") if has_ipvs else (), "input": (only("")[0], only(TO_OWN_GATEWAY)[1])}
    from_ipvs = only("fib saddr type != local") if has_ipvs else ()
    return {"forward": only(""), "output": (*from_ipvs, *only("$IP saddr @gateways$V"))}


def _for_protocols(rule: str, version: int) -> list[str]:
    return [rule.replace("$PROTOCOL", each) for each in PROTOCOLS[version]] if "$PROTOCOL" in rule else [rule]


def _declarations(template: str, names: dict[str, str]) -> list[str]:
    return [f"add {kind} inet {TABLE} {rest}" for kind, _, rest in (_filled(line, names).partition(" ") for line in _lines(template))]


def _lines(template: str) -> list[str]:
    return [line.strip() for line in template.strip().splitlines()]


def _filled(line: str, names: dict[str, str]) -> str:
    for name in sorted(names, key=len, reverse=True):
        line = line.replace(f"${name}", names[name])
    return line


def address(text_: str) -> tuple[int, bytes]:
    """Return (4 or 6, the address as it stands in keys)."""
    ip = ip_address(text_)
    return ip.version, ip.packed


def class_key(number: int, *, interval: bool = False) -> bytes:
    """Return a class as it stands in keys and data: the packet's priority, in host order.

    In a key that is an interval every part is in network order, and nft makes the rule turn the priority round.
    """
    return struct.pack(">I" if interval else "=I", number)


def link_key(index: int) -> bytes:
    """Return an interface index as it stands in keys."""
    return struct.pack("=I", index)


def port_key(protocol: int, port: int) -> bytes:
    """Return protocol . port as it stands in keys."""
    return struct.pack(">B3xH2x", protocol, port)


def is_whole(name: str) -> bool:
    """Whether a set is written as a whole: intervals that take each other's place would overlap in between."""
    return name.removeprefix(CLUSTER).startswith("block")


def rewrite(changes: Changes, name: str, now: Mapping[bytes, bytes], before: Iterable[bytes]) -> None:
    """Let a set be written as a whole."""
    changes.delete[name], changes.add[name] = sorted(before), dict(now)
