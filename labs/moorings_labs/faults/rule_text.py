"""The nftables text of a fault's table. Source: nft(8).

at_HOOK            sends the fault's packets to `leaving` or `arriving`
leaving, arriving  draw the percentage, count, and act
application        counts the packets that are not the cluster's own
relay_leaving, ..  hold only the rule for the relay's queue, which has no text
"""

from collections.abc import Collection, Iterable, Iterator, Sequence

from moorings_cni import egress_rules, tunnel_device, wireguard_links

from .records import FaultRecord
from .rule import Rule, other_addresses

CHANCES = 1_000_000
ARP = "meta protocol arp"
NDP = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }"
DIRECTIONS = {True: "leaving", False: "arriving"}
PRIORITIES = {("bridge", "forward"): -200}
"""On Linux 6.1, br_netfilter skips a bridge's forward chains of priority 0. Source: br_netfilter_hooks.c, br_nf_hook_thresh"""
COPY_MARK = 0x0040_0000
SLOTS = [slot for slot in range(16) if not (3 << 2 * slot) & COPY_MARK]
TUNNEL_PORTS = f"{{ {tunnel_device.PORT}, {wireguard_links.PORT}, {egress_rules.PORT} }}"
REFUSALS = ("tcp flags & rst != 0", "icmp type destination-unreachable", "icmpv6 type destination-unreachable")
SPARED = {
    "reject": (*REFUSALS, f"udp dport {TUNNEL_PORTS}", "icmpv6 type 130-143"),
    "reset": ("meta l4proto != tcp", "tcp flags & psh == 0"),
}
"""A fault's own answers have to pass, and a tunnel's packets are judged by their content"""
CHATTER = (ARP, "meta l4proto igmp", "icmpv6 type 130-143")
"""Neighbour discovery and multicast listeners"""


def probes(gateway_addresses: Collection[str]) -> Iterator[str]:
    """Yield the matches of a node's connections straight to its own pods, except those of its gateway."""
    for direction, field in (("original", "saddr"), ("reply", "daddr")):
        for match in other_addresses(field, gateway_addresses):
            yield f"{match} meta l4proto tcp ct status & dnat == 0 ct direction {direction} fib {field} type local"


def table_name(fault: FaultRecord) -> str:
    """Return the name of a fault's tables."""
    return f"fault_{fault.id}"


def relay_chain(is_leaving: bool) -> str:
    """Return the name of the chain that hands a direction to the relay."""
    return f"relay_{DIRECTIONS[is_leaving]}"


def relay_mark(fault: FaultRecord, is_leaving: bool) -> int:
    """Return the bit by which a bridge's rule chooses a packet for the relay."""
    return 1 << (2 * (fault.slot or 0) + is_leaving)


def render(fault: FaultRecord, family: str, rules: Sequence[Rule], background: Iterable[str] = (), *, is_relayed: bool = False) -> str:
    """Return the commands that fill a table whose chains are absent or empty. background: matches of the cluster's own packets."""
    table = f"{family} {table_name(fault)}"
    lines = [f"add table {table}", f"add counter {table} hits", f"add counter {table} application"]
    if family == "netdev":
        return "\n".join([*lines, *_copying(table, rules)])
    lines += _chain(table, "application", [*(f"{match} return" for match in (*CHATTER, *background)), "counter name application"])
    for is_leaving, name in DIRECTIONS.items():
        statements = [*_choosing(fault), "jump application", "counter name hits"]
        if is_relayed and family == "bridge":
            statements = [f"meta mark set meta mark | {relay_mark(fault, is_leaving):#x}"]
        elif is_relayed:
            lines += _chain(table, relay_chain(is_leaving), [])
            statements.append(f"goto {relay_chain(is_leaving)}")
        lines += _chain(table, name, [*statements, *(f'{action} comment "fault {fault.id}"' for action in _actions(fault))])
    discovery = (ARP, NDP) if family == "bridge" else (NDP,)  # only bridges see ARP
    for hook in dict.fromkeys(rule.hook for rule in rules):
        priority = PRIORITIES.get((family, hook), 0)
        lines += _chain(
            table, f"at_{hook}", [f"{match} accept" for match in discovery], f"{{ type filter hook {hook} priority {priority}; }}"
        )
    for rule in rules:
        lines.append(f"{'insert' if rule.is_claim else 'add'} rule {table} at_{rule.hook} {rule.match} goto {DIRECTIONS[rule.is_leaving]}")
    return "\n".join(lines)


def _choosing(fault: FaultRecord) -> Iterator[str]:
    yield from (f"{match} accept" for match in SPARED.get(fault.kind, ()))
    if fault.kind == "black-hole":  # the relay decides on the rest, because one packet here may be many small segments
        yield f"meta length <= {fault.options.mtu} accept"
    share = round((fault.options.percent or 100) * CHANCES / 100)
    if share < CHANCES and fault.kind != "corrupt":  # the relay draws for each segment
        yield f"numgen random mod {CHANCES} >= {share} accept"


def _actions(fault: FaultRecord) -> list[str]:
    match fault.kind:
        case "partition" | "loss":
            return ["drop"]
        case "reject" | "reset":
            return ["meta l4proto tcp reject with tcp reset", "reject"]
        case "duplicate":
            return [f"meta mark set meta mark | {COPY_MARK:#x}"]
    return []


def _copying(table: str, rules: Sequence[Rule]) -> Iterator[str]:
    """Copy marked packets as they leave an interface, which is the rule's match. An earlier copy would miss its address translation."""
    for rule in rules:
        statement = f'meta mark & {COPY_MARK:#x} != 0 meta mark set meta mark ^ {COPY_MARK:#x} dup to "{rule.match}"'
        hook = f'{{ type filter hook egress device "{rule.match}" priority 0; }}'
        yield from _chain(table, f"to_{rule.match.encode().hex()}", [statement], hook)


def _chain(table: str, name: str, statements: Iterable[str], hook: str = "") -> list[str]:
    return [f"add chain {table} {name} {hook}", *(f"add rule {table} {name} {statement}" for statement in statements)]
