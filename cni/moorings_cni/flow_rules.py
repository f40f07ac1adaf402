"""nftables rules that report new connections and dropped packets to an NFLOG group, within rate limits. Pure.

The limits apply from the narrowest to the widest, so a busy conversation does not hide a pod's other ones, and a busy pod does not hide
the node's other pods. What exceeds a limit is counted by pod address. Source: nft(8), "SET STATEMENT" and "LOG STATEMENT".
"""

import struct
from collections.abc import Iterator, Sequence

from moorings_core.kernel.nftables import SetSpec

TABLE = "moorings_flows"
INET = 1
GROUP = 28015
PER_CONVERSATION = 10
"""Reports per second for one source address, destination address, protocol and destination port"""
PER_POD = 50
PER_NODE = 250
BURST_SECONDS = 2
FAMILIES = {4: ("ip", "ipv4_addr", 4), 6: ("ip6", "ipv6_addr", 16)}
POD_ADDRESS = {"in": "daddr", "out": "saddr"}
PEER_ADDRESS = {"in": "saddr", "out": "daddr"}
Chains = dict[str, list[str]]


def left_out_sets(table: str) -> Iterator[tuple[str, SetSpec]]:
    """Yield the side ("in" or "out") and the set of each counter by pod address."""
    for version, (_, _, length) in FAMILIES.items():
        for side in POD_ADDRESS:
            yield side, SetSpec(INET, table, f"left_out_{side}{version}", length, "set", 0)


def translation_sets(table: str) -> Iterator[tuple[struct.Struct, SetSpec]]:
    """Yield the layout and the set of the translations of reported packets: source, destination, source port, original address and port.

    NFLOG can attach conntrack's entry only with CONFIG_NETFILTER_NETLINK_GLUE_CT, and a dropped flow never gets into conntrack's table.
    """
    for version, (_, _, length) in FAMILIES.items():
        layout = struct.Struct(f"!{length}s{length}sH2x{length}sH2x")
        yield layout, SetSpec(INET, table, f"translated{version}", layout.size, "set", 0)


def declarations(table: str) -> list[str]:
    """Return the commands that add what `report_chains` refer to."""
    lines = [f"add limit inet {table} per_node {{ {_rate(PER_NODE)}; }}"]
    for version, (_, address, _) in FAMILIES.items():
        sets = [("translated", f"{address} . {address} . inet_service . {address} . inet_service", 3)]
        for side in POD_ADDRESS:
            sets.append((f"per_conversation_{side}", f"{address} . {address} . inet_proto . inet_service", 5))
            sets.append((f"per_pod_{side}", address, 5))
            sets.append((f"left_out_{side}", address, 60))
        for name, key, seconds in sets:
            lines.append(f"add set inet {table} {name}{version} {{ type {key}; size 4096; flags dynamic, timeout; timeout {seconds}s; }}")
    return lines


def report_chains(verdict: str) -> Chains:
    """Return the chains report_in and report_out, which log with the prefix "VERDICT SIDE" and return.

    The prefix ends with " node" where the other end is the node itself, to which most policies do not apply.
    """
    chains: Chains = {"note_translation": []}
    for version, (ip, _, _) in FAMILIES.items():
        for protocol in ("tcp", "udp", "sctp"):
            key = f"{ip} saddr . {ip} daddr . th sport . ct original {ip} daddr . ct original proto-dst"
            chains["note_translation"].append(f"meta l4proto {protocol} update @translated{version} {{ {key} }}")
    for side, pod in POD_ADDRESS.items():
        left_out = f"left_out_{side}"
        chains[left_out] = [f"update @{left_out}{version} {{ {ip} {pod} counter }} return" for version, (ip, _, _) in FAMILIES.items()]
        rules = []
        for version, (ip, _, _) in FAMILIES.items():
            conversation = f"{ip} saddr . {ip} daddr . meta l4proto . th dport"
            rules.append(f"update @per_conversation_{side}{version} {{ {conversation} limit {_rate(PER_CONVERSATION)} }} goto {left_out}")
            rules.append(f"update @per_pod_{side}{version} {{ {ip} {pod} limit {_rate(PER_POD)} }} goto {left_out}")
        rules += [f'limit name "per_node" goto {left_out}', "ct status dnat jump note_translation"]
        if verdict == "allowed":
            rules.append(f'fib {PEER_ADDRESS[side]} type local log group {GROUP} prefix "{verdict} {side} node" return')
        chains[f"report_{side}"] = [*rules, f'log group {GROUP} prefix "{verdict} {side}"']
    return chains


def denied_chains(*, report: bool) -> Chains:
    """Return the chains denied_in and denied_out of the policies' table, which always drop, and those that they call."""
    chains = report_chains("dropped") if report else {}
    return chains | {f"denied_{side}": [f"jump report_{side}", "drop"] if report else ["drop"] for side in POD_ADDRESS}


def connections_table(pod_ranges: Sequence[str]) -> str:
    """Return the table that reports the first packet of each connection. The kernel deletes it when its socket closes.

    Both hooks come after the policies and destination NAT, and before conntrack confirms the flow. On input, IPVS has by then
    taken the packets of its Services, which pass postrouting later.
    """
    chains = report_chains("allowed")
    chains["first_packet"] = [
        f"{'ip6' if ':' in cidr else 'ip'} {POD_ADDRESS[side]} {cidr} jump report_{side}" for side in ("out", "in") for cidr in pod_ranges
    ]
    lines = [f"add table inet {TABLE} {{ flags owner; }}", *declarations(TABLE)]
    lines += [f"add chain inet {TABLE} {name}" for name in chains]
    for hook, priority in (("postrouting", 90), ("input", 200)):
        lines.append(f"add chain inet {TABLE} {hook} {{ type filter hook {hook} priority {priority}; policy accept; }}")
        chains[hook] = ["ct status & confirmed == 0 ct direction original jump first_packet"]  # a reject answers an unconfirmed flow
    return "\n".join(lines + [f"add rule inet {TABLE} {name} {rule}" for name, rules in chains.items() for rule in rules])


def _rate(per_second: int) -> str:
    return f"rate over {per_second}/second burst {per_second * BURST_SECONDS} packets"
