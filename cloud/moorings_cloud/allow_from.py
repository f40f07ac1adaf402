"""Whether `machines.allowFrom` can admit anybody. The user's public address is unknown, because only a third party could tell it."""

import os
from collections.abc import Sequence
from ipaddress import IPv4Network

from moorings_core.ports.findings import Finding, Verdict

REHEARSAL = "MOORINGS_REHEARSAL"
"""A variable that is 1 on the client of a lab, whose address is in `allowFrom` whatever that says"""
DOCUMENTATION = (IPv4Network("192.0.2.0/24"), IPv4Network("198.51.100.0/24"), IPv4Network("203.0.113.0/24"))
"""RFC 5737"""
TOPIC = "machines.allowFrom"


def judge_allow_from(allow_from: Sequence[str], *, has_external_addresses: bool) -> Finding:
    """Judge the IPv4 ranges, because machines have no other addresses."""
    ranges = [IPv4Network(cidr, strict=False) for cidr in allow_from if ":" not in cidr]
    names = ", ".join(map(str, ranges))
    if all(map(_is_placeholder, ranges)):
        if os.environ.get(REHEARSAL) == "1":
            return Finding(TOPIC, f"{names} is a placeholder that works only in a lab", verdict=Verdict.WARNING)
        return Finding.failed(TOPIC, f"{names} is a placeholder that admits nobody: write your own address, as ADDRESS/32")
    if any(cidr.prefixlen == 0 for cidr in ranges):
        return Finding(TOPIC, "every address may reach SSH and the API", verdict=Verdict.WARNING)
    if has_external_addresses and not any(cidr.is_global for cidr in ranges):
        return Finding(TOPIC, f"{names} is private, but the machines will see your public address: add that", verdict=Verdict.WARNING)
    return Finding(TOPIC, f"if you connect from {names}")


def _is_placeholder(cidr: IPv4Network) -> bool:
    return any(cidr.subnet_of(reserved) for reserved in DOCUMENTATION)
