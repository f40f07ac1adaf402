"""Warnings about valid IP addresses and CIDRs that are not in canonical form. Source: apimachinery util/validation/ip.go."""

import ipaddress

from moorings_core.base.addresses import strip_leading_zeros
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.validation import legacy_ips


def address(path: Path, text: str) -> list[str]:
    """Return the warnings about an address that passes validation."""
    plain = strip_leading_zeros(text)
    try:
        found = ipaddress.ip_address(plain)
    except ValueError:
        return []
    mapped = found.ipv4_mapped if isinstance(found, ipaddress.IPv6Address) else None
    if plain != text or mapped is not None:
        return [f'{path}: non-standard IP address "{text}" is invalid: use "{mapped or found}"']
    if str(found) != text:
        return [f'{path}: IPv6 address "{text}" should be in RFC 5952 canonical format ("{found}")']
    return []


def cidr(path: Path, text: str) -> list[str]:
    """Return the warnings about a range that passes validation."""
    network, plain = legacy_ips.network(text), strip_leading_zeros(text)
    if network is None:
        return []
    start = ipaddress.ip_interface(plain).ip
    shown, mapped = _shown(start, network)
    said = []
    if start != network.network_address:
        single = f"{getattr(start, 'ipv4_mapped', None) or start}/{32 if mapped else start.max_prefixlen}"
        said.append(f'{path}: CIDR value "{text}" is ambiguous in this context (should be "{shown}" or "{single}"?)')
    if plain != text or mapped:
        said.append(f'{path}: non-standard CIDR value "{text}" is invalid: use "{shown}"')
    if not said and shown != text:
        said.append(f'{path}: IPv6 CIDR value "{text}" should be in RFC 5952 canonical format ("{shown}")')
    return said


def _shown(start: ipaddress.IPv4Address | ipaddress.IPv6Address, network: legacy_ips.Network) -> tuple[str, bool]:
    """Return a range as Go writes it, and whether it is an IPv4-mapped one."""
    if isinstance(start, ipaddress.IPv6Address) and start.ipv4_mapped is not None and network.prefixlen >= 96:
        return str(ipaddress.ip_network(f"{start.ipv4_mapped}/{network.prefixlen - 96}", strict=False)), True
    return str(network), False
