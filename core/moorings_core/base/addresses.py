"""IP addresses and CIDR ranges in API objects, parsed as Kubernetes parses them. Pure.

Numbers of an IPv4 address are decimal whatever zeros they begin with, an IPv4-mapped address is the IPv4 address, and a zone
("%eth0") belongs to no address: Python's `ipaddress` takes any text behind the percent sign, which would become part of a rule.
Source: k8s.io/utils net/parse.go (ParseIPSloppy, ParseCIDRSloppy).
"""

import ipaddress
import re
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Any

from moorings_core.base.bounded_cache import memoize

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network
MAPPED_BITS = 96
REMEMBERED = 1 << 14
"""Texts whose meaning is kept: the same Nodes are read again at each change of one."""
_ZEROS = re.compile(r"\b0+(?=\d)")


def url_host(host: str) -> str:
    """Return a host name or IP address for a URL: IPv6 in brackets (RFC 3986, 3.2.2)."""
    return f"[{host}]" if ":" in host else host


@memoize(REMEMBERED)
def parse_address(text: str) -> Address | None:
    """Parse an IP address; None for an invalid one."""
    if "%" in text:
        return None
    try:
        found = ip_address(strip_leading_zeros(text))
    except ValueError:
        return None
    return getattr(found, "ipv4_mapped", None) or found


@memoize(REMEMBERED)
def parse_network(text: str) -> Network | None:
    """Parse a CIDR range, without bits beyond its prefix length; None for an invalid one."""
    length = text.partition("/")[2]
    if "%" in text or not (length.isascii() and length.isdecimal()):
        return None
    try:
        found = ip_network(strip_leading_zeros(text), strict=False)
    except ValueError:
        return None
    mapped = getattr(found.network_address, "ipv4_mapped", None)
    return ip_network((mapped, found.prefixlen - MAPPED_BITS)) if mapped and found.prefixlen >= MAPPED_BITS else found


def strip_leading_zeros(text: str) -> str:
    """Return an IP address or CIDR range without leading zeros in its numbers."""
    start, slash, length = text.partition("/")
    return (_ZEROS.sub("", start) if ":" not in start or "." in start else start) + slash + _ZEROS.sub("", length)


def is_ip(text: Any) -> bool:
    """Whether a text is an address; one with a zone is none."""
    try:
        found = ipaddress.ip_address(text)
    except ValueError:
        return False
    return getattr(found, "scope_id", None) is None


def family_of(address: str) -> str:
    """Return "IPv4" or "IPv6"."""
    return "IPv6" if ":" in address else "IPv4"
