"""Reports a host firewall that drops the pod network's packets.

Rules of other programs can't be judged by reading them, and an accept of ours can't overrule them. So packets are counted before and
after the priorities at which firewalls work. A kind of traffic is blocked when some of it was seen and none came through. Hosts without a
firewall get no table. Source: nft(8), "Chains" (priorities) and "Overall evaluation of the ruleset".
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables, proc_files

from .nat_rules import INET

log = get_logger(__name__)
TABLE = "moorings_watch"
COMPONENT = "firewall"
# Priorities: after NetworkPolicies and the tunnel's guard, which drop on purpose; and after firewalld (10) and SELinux (50)
BEFORE = -4
AFTER = 1000

PERIOD = 5.0
LEAST_LOST = 2
FORGET_SECONDS = 600.0
"""A report ends when a packet passes, or when none was lost for this long"""
LEGACY_TABLES = {"iptables-legacy": "/proc/thread-self/net/ip_tables_names", "ip6tables-legacy": "/proc/thread-self/net/ip6_tables_names"}
FIREWALL_TABLES = ("filter", "firewalld")
"""These often have the policy accept, and a last rule that rejects"""


@dataclass(frozen=True, slots=True)
class Traffic:
    """Packets that have to pass a hook. matches: in nft's words, any of which counts; description: for the report."""

    hook: str
    matches: tuple[str, ...]
    description: str


def needed_traffic(own: Sequence[str], cluster: Sequence[str], tunnel_ports: Collection[int]) -> tuple[Traffic, ...]:
    """Return what a node's firewall has to let through. own: the node's pod ranges; cluster: all. Pure."""
    if not own:
        return ()
    families = [(ip, _set(own, ip), _set(cluster, ip)) for ip in ("ip", "ip6") if _set(own, ip) and _set(cluster, ip)]
    ranges = ", ".join(cluster)

    def of_pods(hook: str, match: str, description: str) -> Traffic:
        return Traffic(hook, tuple(match.format(ip=ip, own=mine, all=every) for ip, mine, every in families), description)

    tunnels = [(hook, port) for port in sorted(tunnel_ports) for hook in ("input", "output")]
    return (
        of_pods("forward", "{ip} saddr {own} {ip} daddr {all} {ip} daddr != {own} ct state new", f"forwarding from {ranges}"),
        of_pods("forward", "{ip} daddr {own} {ip} saddr {all} {ip} saddr != {own} ct state new", f"forwarding to {ranges}"),
        of_pods("input", "{ip} saddr {own} udp dport 53", f"DNS (port 53) from {ranges}"),
        *(Traffic(hook, (f"udp dport {port}",), f"{hook} of UDP {port} between nodes") for hook, port in tunnels),
    )


def _set(cidrs: Sequence[str], ip: str) -> str:
    members = [cidr for cidr in cidrs if (":" in cidr) == (ip == "ip6")]
    return f"{{ {', '.join(members)} }}" if members else ""


def firewall_chains(listing: str) -> Iterator[tuple[str, str]]:
    """Yield the hook and name of each chain in the output of `nft list chains` that may be a firewall's. Pure."""
    for family, table, body in re.findall(r"^table (ip|ip6|inet) (\S+) \{\n(.*?)^\}", listing, re.MULTILINE | re.DOTALL):
        for chain, hook, policy in re.findall(r"chain (\S+) \{[^}]*?type filter hook (\w+) [^;]*; policy (\w+);", body):
            if hook in ("input", "forward", "output") and (policy == "drop" or table in FIREWALL_TABLES):
                yield hook, f"{family} {table} {chain}"


def table_text(traffic: Sequence[Traffic]) -> str:
    """Return the commands that replace the table. Pure."""
    lines = [f"add table inet {TABLE}", f"delete table inet {TABLE}", f"add table inet {TABLE}"]
    for side, priority in (("before", BEFORE), ("after", AFTER)):
        for hook in sorted({kind.hook for kind in traffic}):
            lines.append(f"add chain inet {TABLE} {hook}_{side} {{ type filter hook {hook} priority {priority}; }}")
        for number, kind in enumerate(traffic):
            lines.append(f"add counter inet {TABLE} {side}{number}")
            lines += [f"add rule inet {TABLE} {kind.hook}_{side} {match} counter name {side}{number}" for match in kind.matches]
    return "\n".join(lines)


class FirewallWatch:
    """Keeps the counters while the host has a firewall, and reports what they show."""

    def __init__(self, traffic: Callable[[], tuple[Traffic, ...]]) -> None:
        self._traffic = traffic
        self._generation = -1
        self._chains: list[tuple[str, str]] = []
        self._counted: tuple[Traffic, ...] = ()
        self._counts: Mapping[str, int] = {}
        self._lost: dict[Traffic, tuple[int, float]] = {}
        """Packets that were lost since the last one passed, and when the last of them was"""

    async def run(self, period: float = PERIOD) -> None:
        """Watch until cancelled. The pod network does not depend on it."""
        try:
            with closing(nftables.connect()) as connection:
                while True:
                    try:
                        problems.report(COMPONENT, await asyncio.to_thread(self._look, connection, self._traffic()))
                    except (nftables.NftablesError, OSError) as error:
                        log.debug("watching the host's firewall failed", error=str(error))
                        self._counted, self._generation = (), -1
                    await asyncio.sleep(period)
        finally:
            problems.clear(COMPONENT)

    def _look(self, connection: nftables.Connection, traffic: tuple[Traffic, ...]) -> str:
        if (generation := connection.generation()) != self._generation:
            self._chains = list(firewall_chains(nftables.run_sync("list chains")))
            self._generation = generation
        legacy = [name for name, file in LEGACY_TABLES.items() if b"filter" in proc_files.read(file).split()]
        wanted = tuple(kind for kind in traffic if legacy or any(hook == kind.hook for hook, _ in self._chains))
        if (wanted, bool(wanted)) != (self._counted, TABLE in connection.tables(INET)):
            nftables.run_sync(table_text(wanted) if wanted else f"add table inet {TABLE}\ndelete table inet {TABLE}")
            self._counted, self._counts, self._lost = wanted, {}, {}
        blocked = self._blocked() if wanted else []
        if not blocked:
            return ""
        places = [name for hook, name in self._chains if hook in {kind.hook for kind in blocked}]
        needed = "; ".join(kind.description for kind in blocked)
        return f"the host's firewall drops pods' packets. Allow {needed} (look at {', '.join([*places, *legacy])})"

    def _blocked(self) -> list[Traffic]:
        listing = nftables.run_sync(f"list counters table inet {TABLE}")
        counts = {name: int(packets) for name, packets in re.findall(r"counter (\w+) \{\s*packets (\d+)", listing)}
        now = time.monotonic()
        for number, kind in enumerate(self._counted):
            seen, passed = (counts.get(name, 0) - self._counts.get(name, 0) for name in (f"before{number}", f"after{number}"))
            lost, last = self._lost.pop(kind, (0, now))
            if not passed and (seen or (lost and now - last < FORGET_SECONDS)):
                self._lost[kind] = (lost + seen, now if seen else last)
        self._counts = counts
        return [kind for kind, (lost, _) in self._lost.items() if lost >= LEAST_LOST]
