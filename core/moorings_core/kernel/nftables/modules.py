"""The kernel's modules behind nftables' statements, to say which one is missing when a rule is refused with ENOENT or EOPNOTSUPP.

Source: the kernel's net/netfilter/Kconfig and Makefile, and those of net/ipv4/netfilter and net/ipv6/netfilter.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

NAT_HOOK = "type nat hook postrouting priority 100;"
REMEDY = "load it with modprobe (outside of a container), or use a kernel that has it; on WSL 2, run `wsl --update`"


class Probe(NamedTuple):
    """The smallest chain that needs a module. word: what a rule's text has if it needs that module."""

    word: str
    module: str
    chain: str
    family: str = "inet"

    @property
    def text(self) -> str:
        """The chain in a table of its own."""
        return f"table {self.family} moorings_probe {{ chain probe {{ {self.chain}; }}; }}"


PROBES = (
    Probe("table inet", "nf_tables with CONFIG_NF_TABLES_INET", "accept"),
    Probe("table arp", "nf_tables with CONFIG_NF_TABLES_ARP", "accept", "arp"),
    Probe("nat|chain", "nft_chain_nat", f"{NAT_HOOK} accept", "ip"),
    Probe("fib", "nft_fib_ipv4", "fib daddr type local", "ip"),
    Probe("fib", "nft_fib_ipv6", "fib daddr type local", "ip6"),
    Probe("fib", "nft_fib_inet", "fib daddr type local"),
    Probe("reject", "nft_reject_ipv4", "reject", "ip"),
    Probe("reject", "nft_reject_ipv6", "reject", "ip6"),
    Probe("reject", "nft_reject_inet", "reject"),
    Probe("ct|notrack", "nft_ct", "ct state new"),
    Probe("masquerade", "nft_masq", "masquerade"),
    Probe("[ds]nat", "nft_nat", "dnat to 127.0.0.1", "ip"),
    Probe("numgen", "nft_numgen", "numgen random mod 2 == 0"),
    Probe("jhash|symhash", "nft_hash", "symhash mod 2 == 0"),
    Probe("counter", "nft_counter", "counter"),
    Probe("limit", "nft_limit", "limit rate 1/second"),
    Probe("log", "nft_log or nfnetlink_log", "log group 1"),
    Probe("queue", "nft_queue", "queue"),
)
EXPRESSIONS = {"numgen": "nft_numgen", "hash": "nft_hash", "nat": "nft_nat", "masq": "nft_masq", "ct": "nft_ct"}
"""Modules by the names that expressions have in netlink messages"""


def probes_for(refusal: str) -> Iterator[Probe]:
    """Yield the probes of the modules that the rules quoted in a message may need."""
    return (probe for probe in PROBES if re.search(rf"\b({probe.word})\b", refusal))


def advice(module: str) -> str:
    """Return a sentence about a module that the kernel has been shown to lack."""
    return f"this kernel lacks the module {module}: {REMEDY}"


def guess(rule: bytes) -> str:
    """Return a sentence about the modules that an encoded rule needs, or ""."""
    needed = [module for name, module in EXPRESSIONS.items() if b"\x01\x00%s\0" % name.encode() in rule]
    return f"(this kernel may lack the module {' or '.join(needed)}: {REMEDY})" if needed else ""
