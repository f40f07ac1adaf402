"""Validation of IP addresses and CIDRs in legacy fields, which are older than upstream's strict rules: any unambiguous spelling is valid.

Source: apimachinery's util/validation/ip.go (IsValidIPForLegacyField, IsValidCIDRForLegacyField).
"""

import ipaddress
import re
from collections.abc import Callable

from moorings_core.base.addresses import strip_leading_zeros
from moorings_core.base.scheme.field_errors import FieldError, Path, invalid

IP_WORDS = "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
CIDR_WORDS = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"
ZEROS = "must not have leading 0s"
MAPPED = "must not be an IPv4-mapped IPv6 address"
ZEROS_IN_RANGE = f"{ZEROS} in IP or prefix length"
MAPPED_RANGE = "must not have an IPv4-mapped IPv6 address"
BITS = "must not have bits set beyond the prefix length"
STRICT = (ZEROS, MAPPED, ZEROS_IN_RANGE, MAPPED_RANGE, BITS)
"""Rules that are younger than the fields: what is stored may break them"""
_PLAIN_IPV4 = re.compile(r"\.".join(["(?:25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"] * 4))
Network = ipaddress.IPv4Network | ipaddress.IPv6Network


def is_plain_ipv4(text: str) -> bool:
    """Whether a text is an IPv4 address in its usual form, as nearly all are: quicker than parsing it."""
    return _PLAIN_IPV4.fullmatch(text) is not None


def address(text: str, path: Path) -> list[FieldError]:
    """Validate an address."""
    if is_plain_ipv4(text):
        return []
    sloppy = strip_leading_zeros(text)
    try:
        parsed = ipaddress.ip_address(sloppy)
    except ValueError:
        return [invalid(path, text, IP_WORDS)]
    if "%" in text:
        return [invalid(path, text, IP_WORDS)]
    if sloppy != text:
        return [invalid(path, text, ZEROS)]
    mapped = isinstance(parsed, ipaddress.IPv6Address) and parsed.ipv4_mapped is not None
    return [invalid(path, text, MAPPED)] if mapped else []


def cidr(text: str, path: Path) -> list[FieldError]:
    """Validate a range of addresses."""
    parsed, sloppy = network(text), strip_leading_zeros(text)
    if parsed is None:
        return [invalid(path, text, CIDR_WORDS)]
    start = ipaddress.ip_interface(sloppy).ip
    if sloppy != text:
        return [invalid(path, text, ZEROS_IN_RANGE)]
    if isinstance(start, ipaddress.IPv6Address) and start.ipv4_mapped is not None:
        return [invalid(path, text, MAPPED_RANGE)]
    return [] if start == parsed.network_address else [invalid(path, text, BITS)]


def network(text: str) -> Network | None:
    """Parse a CIDR range in any spelling; None for an invalid one."""
    start, slash, length = text.rpartition("/")
    if not slash or not length.isdecimal() or not length.isascii() or "%" in start:
        return None
    try:
        return ipaddress.ip_network(strip_leading_zeros(text), strict=False)
    except ValueError:
        return None


def is_like(text: str) -> bool:
    """Whether a text is an IP address in any spelling."""
    return not address(strip_leading_zeros(text), Path("")) or any(error.message.endswith(MAPPED) for error in address(text, Path("")))


def tolerated(found: list[FieldError], before: Callable[[], list[FieldError]]) -> list[FieldError]:
    """Return the errors of an object, except for ambiguous addresses that the old object has, too."""
    if not any(error.message.endswith(STRICT) for error in found):
        return found
    known = {error.message for error in before() if error.message.endswith(STRICT)}
    return [error for error in found if error.message not in known]


LOOPBACK = "may not be in the loopback range (127.0.0.0/8, ::1/128)"


LINK_LOCAL_MULTICAST = (ipaddress.ip_network("224.0.0.0/24"), ipaddress.ip_network("ff02::/16"))


def reachable(text: str, path: Path) -> list[FieldError]:
    """Validate that an address is reachable by others."""
    address = ipaddress.ip_address(strip_leading_zeros(text))
    kinds = (
        (address.is_unspecified, f"may not be unspecified ({text})"),
        (address.is_loopback, LOOPBACK),
        (address.is_link_local, "may not be in the link-local range (169.254.0.0/16, fe80::/10)"),
        (any(address in n for n in LINK_LOCAL_MULTICAST), "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"),
    )
    return [invalid(path, text, words) for wrong, words in kinds if wrong]
